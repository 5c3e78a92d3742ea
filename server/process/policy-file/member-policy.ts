import { registerTenantMetrics } from "../../api/services/policy/tenant-metrics.ts";
import { ExplainedError } from "../../lib/base/explained-error.ts";
import { runToCompletion } from "../../lib/base/slices.ts";
import type { Config } from "../config/config.ts";
import type { Node } from "../../member/assembly/node.ts";
import { ActivePolicy } from "../../state/policy/active-policy.ts";
import { committedBytes } from "../../state/policy/committed-bytes.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Metrics } from "../../lib/ports/metrics.ts";
import { after } from "../../lib/timers/after.ts";
import { FileStability, type FileState } from "./file-stability.ts";
import { MemberAudit } from "./member-audit.ts";
import { PolicyWarnings } from "./policy-warnings.ts";
import { fileState, readPolicyFile, type PolicyFile } from "./read-policy-file.ts";

const POLL_INTERVAL_MS = 500;
/** The number of polls between two reviews. A review drops unused tenants, and reads a rejected file again. */
const POLLS_PER_REVIEW = 120;

/** The state of a member's policy file. */
export interface PolicyStatus {
  /** The SHA-256 of the file that is in force, in hexadecimal. */
  readonly checksum: string;
  /** The reason why the current file was rejected, if it was. */
  readonly error: string | undefined;
  /** The sum of the byte quotas at the last review or change of the policy. Computing it visits every tenant. */
  readonly committedBytes: number;
  /** Whether the policy had quotas at that time, although nothing compacts the history. */
  readonly lacksCompaction: boolean;
}

/** Loads the file that --policy-file names, and keeps the member's policy up to date with it. */
export class MemberPolicy {
  readonly active = new ActivePolicy();
  readonly audit: MemberAudit;
  readonly #path: string;
  readonly #logger: Logger;
  /** The newest valid file. It comes into force when its usage has been counted. */
  #file: PolicyFile;
  #checksumInForce: string;
  #error: string | undefined;
  #committedBytes = 0;
  #lacksCompaction = false;
  /** The version of the file that was last read. */
  #readVersion: string | undefined;
  readonly #stability: FileStability;

  private constructor(path: string, logger: Logger, file: PolicyFile, state: FileState, audit: MemberAudit) {
    this.audit = audit;
    this.#path = path;
    this.#logger = logger;
    this.#file = file;
    this.#checksumInForce = file.checksum;
    this.#readVersion = state.version;
    this.#stability = new FileStability(state);
  }

  /** Resolves with undefined if the member has no policy file. Rejects if the file is invalid. */
  static async load(
    config: Pick<Config, "policyFile" | "auditLogFile" | "name">,
    logger: Logger,
  ): Promise<MemberPolicy | undefined> {
    const path = config.policyFile;
    if (path === undefined) return undefined;
    const state = await fileState(path);
    const file = await readPolicyFile(path);
    if (!file.ok) throw new ExplainedError(`cannot use --policy-file ${path}: ${file.reason}`);
    return new MemberPolicy(path, logger, file.value, state, await MemberAudit.open(config, logger));
  }

  get status(): PolicyStatus {
    return {
      checksum: this.#checksumInForce,
      error: this.#error,
      committedBytes: this.#committedBytes,
      lacksCompaction: this.#lacksCompaction,
    };
  }

  /** Resolves once the policy is in force. From then on, it follows changes of the file and of the member's store. */
  async start(node: Node, metrics: Metrics, onFatal: (error: unknown) => void): Promise<void> {
    const warnings = new PolicyWarnings(node, this.#logger);
    // Leases can expire while the usage is being counted, so the audit rules come into force first.
    runToCompletion(this.active.adopt({ ...this.#file.policy, limits: [] }, node.machine.mvcc));
    this.audit.start(node, this.active);
    await this.#adopt(node, warnings);
    this.#registerMetrics(metrics);
    const schedule = (count: number): void => {
      const poll = async (): Promise<void> => {
        if (count % POLLS_PER_REVIEW === 0) this.#review(warnings);
        await this.#reloadIfChanged();
        if (!this.active.isCurrent(this.#file.policy, node.machine.mvcc)) await this.#adopt(node, warnings);
        schedule(count + 1);
      };
      after(POLL_INTERVAL_MS, () => void poll().catch(onFatal), { isRough: true });
    };
    schedule(1);
  }

  #review(warnings: PolicyWarnings): void {
    this.active.accounts.dropUnusedTenants();
    this.#checkQuotas(warnings);
    // The cause may have been temporary, such as a lack of file descriptors.
    if (this.#error !== undefined) this.#readVersion = undefined;
  }

  /** Reads a changed file once it is stable, so that a half-written file does not apply. */
  async #reloadIfChanged(): Promise<void> {
    const state = await fileState(this.#path);
    const { version } = state;
    if (!this.#stability.poll(state) || version === this.#readVersion) return;
    const file = await readPolicyFile(this.#path);
    if ((await fileState(this.#path)).version !== version) return;
    this.#readVersion = version;
    if (file.ok) this.#stability.accept(state);
    if (!file.ok && file.reason !== this.#error) {
      const fields = { path: this.#path, error: file.reason };
      this.#logger.error("rejected the policy file; the previous policy stays in force", fields);
    }
    this.#error = file.ok ? undefined : file.reason;
    if (file.ok && file.value.checksum !== this.#file.checksum) this.#file = file.value;
  }

  async #adopt(node: Node, warnings: PolicyWarnings): Promise<void> {
    const { policy, checksum } = this.#file;
    const isNew = policy !== this.active.policy;
    const { mvcc, lessor } = node.machine;
    await node.read(this.active.leaseOwners.follow(lessor));
    await node.read(this.active.adopt(policy, mvcc));
    this.#checksumInForce = checksum;
    const counts = { limits: policy.limits.length, "audit-rules": policy.auditRules.length };
    if (isNew) this.#logger.info("loaded the policy file", { path: this.#path, checksum, ...counts });
    if (isNew) warnings.checkPrefixes(policy);
    this.#checkQuotas(warnings);
  }

  #checkQuotas(warnings: PolicyWarnings): void {
    this.#committedBytes = committedBytes(this.active.accounts);
    warnings.check(this.active.accounts, this.#committedBytes);
    this.#lacksCompaction = warnings.checkCompaction(this.active.policy);
  }

  #registerMetrics(metrics: Metrics): void {
    registerTenantMetrics(this.active, metrics);
    this.audit.registerMetrics(metrics);
    metrics.gaugeFunc("kvorum_policy_info", "Carries the SHA-256 of the policy file that is in force.", () => [
      { labels: { checksum: this.#checksumInForce }, value: 1 },
    ]);
    metrics.gaugeFunc("kvorum_policy_error", "1 while the policy file is rejected. The label has the reason.", () => [
      { labels: { error: this.#error ?? "" }, value: Number(this.#error !== undefined) },
    ]);
  }
}
