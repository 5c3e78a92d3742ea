import type { Revision } from "../../../lib/base/ids.ts";
import type { Clock, Timer } from "../../../lib/ports/clock.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { AlarmType } from "../../../lib/proto/gen/rpc_pb.js";
import type { Leadership } from "../../../consensus/driver/leadership.ts";
import type { RequestContext } from "../proposals.ts";
import type { Command } from "../command.ts";
import type { Replica } from "../../data-dir/replica.ts";

/** The check interval in revision mode (etcd's revInterval). */
const REVISION_CHECK_MS = 5 * 60 * 1000;
/**
 * Periodic mode compacts once per retention period, or once per hour if that is shorter. It samples the current
 * revision this many times in each such interval (etcd's retryDivisor).
 */
const SAMPLES_PER_INTERVAL = 10;
const HOUR_MS = 60 * 60 * 1000;
/** A compaction waits for the archive only while the store and the key index are below this share of their limits. */
const MAX_WAITING_SHARE = 1 / 2;
/** How often a waiting compaction checks the archive and the space. The other half must outlast this interval. */
const DEFERRAL_CHECK_MS = 1000;
/** The time after which a deferred compaction that has had no effect is proposed again. */
const DEFERRAL_RETRY_MS = 10_000;

/**
 * The values of `--auto-compaction-mode` and `--auto-compaction-retention`. The retention is in milliseconds or in
 * revisions.
 */
export type AutoCompaction =
  | { readonly mode: "periodic"; readonly retentionMs: number }
  | { readonly mode: "revision"; readonly retention: number };

export interface AutoCompactorOptions {
  readonly policy: AutoCompaction;
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly propose: (command: Command, caller?: undefined, context?: RequestContext) => Promise<unknown>;
  /** Returns the last revision that every archive of the cluster has, or undefined if there is no archive. */
  readonly archivedRevision: () => Revision | undefined;
}

/**
 * Implements automatic compaction: the leader periodically proposes a compaction that retains a configured duration, or
 * number of revisions, of history.
 *
 * An archiver reads the history, so a compaction stops at the archived revision. The rest is deferred until the archive
 * has caught up, or until the member needs the space.
 */
export class AutoCompactor {
  readonly #options: AutoCompactorOptions;
  readonly #timer: Timer;
  /** The revisions at earlier sampling times, oldest first. */
  readonly #samples: Revision[] = [];
  #lastCompactionMs: number;
  /** The newest revision whose compaction was due, but had to wait. */
  #deferredRevision: Revision = 0;
  /** It runs until the history is compacted up to that revision. */
  #deferralTimer: Timer | undefined;
  #lastProposal: { readonly revision: Revision; readonly atMs: number } | undefined;

  constructor(options: AutoCompactorOptions) {
    this.#options = options;
    const { policy, clock } = options;
    this.#lastCompactionMs = clock.monotonicMs();
    const stepMs =
      policy.mode === "revision" ? REVISION_CHECK_MS : Math.min(policy.retentionMs, HOUR_MS) / SAMPLES_PER_INTERVAL;
    this.#timer = clock.every(stepMs, () => {
      if (policy.mode === "revision") this.#compactByRevision(policy.retention);
      else this.#compactByTime(policy.retentionMs, stepMs);
    });
  }

  stop(): void {
    this.#timer.cancel();
    this.#deferralTimer?.cancel();
  }

  #compactByRevision(retention: number): void {
    this.#compact(this.#options.replica.machine.mvcc.currentRevision - retention);
  }

  #compactByTime(retentionMs: number, stepMs: number): void {
    const { replica, clock } = this.#options;
    this.#samples.push(replica.machine.mvcc.currentRevision);
    if (this.#samples.length > Math.ceil(retentionMs / stepMs) + 1) this.#samples.splice(0, 1);
    const isDue = clock.monotonicMs() - this.#lastCompactionMs >= SAMPLES_PER_INTERVAL * stepMs;
    const [oldest] = this.#samples;
    if (!isDue || oldest === undefined || this.#samples.length <= Math.ceil(retentionMs / stepMs)) return;
    this.#lastCompactionMs = clock.monotonicMs();
    this.#compact(oldest);
  }

  #compact(revision: Revision): void {
    const archived = this.#revisionToWaitAt();
    if (archived === undefined || archived >= revision) return this.#propose(revision);
    const { clock, logger } = this.#options;
    if (this.#canCompact(revision))
      logger.info("auto compaction waits for the archive", { revision, "archived-revision": archived });
    // A follower also waits, because it may become the leader long before its next compaction is due.
    this.#deferredRevision = revision;
    this.#deferralTimer ??= clock.every(DEFERRAL_CHECK_MS, () => this.#continueDeferred());
  }

  /** Compacts as far toward the deferred revision as the archive and the space allow. */
  #continueDeferred(): void {
    const { replica, clock } = this.#options;
    if (this.#deferredRevision <= replica.machine.mvcc.compactRevision) {
      this.#deferralTimer?.cancel();
      this.#deferralTimer = undefined;
      return;
    }
    const revision = Math.min(this.#deferredRevision, this.#revisionToWaitAt() ?? Infinity);
    const last = this.#lastProposal;
    if (last?.revision !== revision || clock.monotonicMs() - last.atMs >= DEFERRAL_RETRY_MS) this.#propose(revision);
  }

  /** Returns the archived revision, unless there is no archive or the member needs the space. */
  #revisionToWaitAt(): Revision | undefined {
    const archived = this.#options.archivedRevision();
    if (archived === undefined) return undefined;
    const { quota, alarms } = this.#options.replica.machine;
    // Another member may have lower limits than this one.
    return quota.occupiedShare < MAX_WAITING_SHARE && !alarms.has(AlarmType.NOSPACE) ? archived : undefined;
  }

  #canCompact(revision: Revision): boolean {
    const { leadership, replica } = this.#options;
    // A follower only records samples, because it may be the leader when the next compaction is due.
    if (!leadership.isConfirmedLeader) return false;
    // A client such as kube-apiserver may have compacted further.
    return revision > Math.max(1, replica.machine.mvcc.compactRevision);
  }

  #propose(revision: Revision): void {
    if (!this.#canCompact(revision)) return;
    const { propose, logger, leadership, clock, archivedRevision } = this.#options;
    const archived = archivedRevision() ?? Infinity;
    if (revision > archived) {
      const fields = { revision, "archived-revision": archived };
      logger.warn("auto compaction cannot wait for the archive, because the member needs the space", fields);
    }
    this.#lastProposal = { revision, atMs: clock.monotonicMs() };
    propose({ compaction: { revision: BigInt(revision) } }, undefined, leadership.context).then(
      () => {
        logger.info("completed auto compaction", { revision });
      },
      (error: unknown) => {
        logger.warn("failed auto compaction", { revision, error: String(error) });
      },
    );
  }
}
