import { DEFAULT_QUOTA_BYTES } from "../../member/assembly/node-options.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { AccountTable } from "../../state/policy/account-table.ts";
import { QUOTA_NAMES, type Policy } from "../../state/policy/policy.ts";
import type { Logger } from "../../lib/ports/logger.ts";

/** A client counts as compacting the history for this long after a compaction, or after the member's start. */
const MAX_COMPACTION_GAP_MS = 3_600_000;

type WarningSources = Pick<Node, "config" | "clock" | "machine">;

/** Logs a warning when a valid policy begins to protect its tenants less than it appears to. */
export class PolicyWarnings {
  readonly #node: WarningSources;
  readonly #quotaBytes: number;
  readonly #logger: Logger;
  #isOvercommitted = false;
  #hasOverflowed = false;
  #lacksCompaction = false;
  #lastCompaction = { revision: 0, seenAtMs: -Infinity };

  constructor(node: WarningSources, logger: Logger) {
    const { quotaBytes } = node.config;
    // As in the flag, 0 is the default, and a negative number is no limit.
    this.#quotaBytes = quotaBytes < 0 ? Infinity : quotaBytes || DEFAULT_QUOTA_BYTES;
    this.#node = node;
    this.#logger = logger;
  }

  check(accounts: AccountTable, committedBytes: number): void {
    const isOvercommitted = committedBytes > this.#quotaBytes;
    if (isOvercommitted && !this.#isOvercommitted) {
      this.#logger.warn(
        "the tenants' quotas add up to more than the cluster's, so the tenants can still fill the cluster together; " +
          "lower their quotas, or raise --quota-backend-bytes",
        { "tenant-quota-bytes": committedBytes, "quota-backend-bytes": this.#quotaBytes },
      );
    }
    if (accounts.hasOverflowed && !this.#hasOverflowed) {
      this.#logger.warn(
        "there are too many tenants, so the others share one set of limits; check the policy's eachUnder entries",
      );
    }
    this.#isOvercommitted = isOvercommitted;
    this.#hasOverflowed = accounts.hasOverflowed;
  }

  /** Returns whether the policy has quotas while neither this member nor a client compacts the history. */
  checkCompaction({ limits }: Policy): boolean {
    const { config, clock, machine } = this.#node;
    const [revision, nowMs] = [machine.mvcc.compactRevision, clock.monotonicMs()];
    if (revision > this.#lastCompaction.revision) this.#lastCompaction = { revision, seenAtMs: nowMs };
    const lacksCompaction =
      config.autoCompaction === undefined &&
      nowMs - this.#lastCompaction.seenAtMs > MAX_COMPACTION_GAP_MS &&
      limits.some((entry) => QUOTA_NAMES.some((name) => name in entry.limits));
    if (lacksCompaction && !this.#lacksCompaction) {
      this.#logger.warn(
        "the policy has quotas, but nothing compacts the history, so one tenant's old revisions can fill the cluster; " +
          "set --auto-compaction-retention",
      );
    }
    return (this.#lacksCompaction = lacksCompaction);
  }

  /** Reports the prefixes that look like the escaped keys in the metrics and the audit log. */
  checkPrefixes({ limits, auditRules }: Policy): void {
    const entries = [
      ...limits.flatMap((entry, index) =>
        entry.kind !== "user" && entry.prefix.includes("\\") ? `limits[${String(index)}]` : [],
      ),
      ...auditRules.flatMap(({ prefix }, index) => (prefix?.includes("\\") ? `audit.rules[${String(index)}]` : [])),
    ];
    if (entries.length === 0) return;
    this.#logger.warn(
      "a backslash in a prefix is taken literally, and starts no escape; end the prefix before the key's binary part",
      { entries },
    );
  }
}
