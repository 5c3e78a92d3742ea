import type { Revision } from "../../base/ids.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import type { Logger } from "../../ports/logger.ts";
import type { Leadership } from "../../consensus/leadership.ts";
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
}

/**
 * Implements automatic compaction: the leader periodically proposes a compaction that retains a configured duration, or
 * number of revisions, of history.
 */
export class AutoCompactor {
  readonly #options: AutoCompactorOptions;
  readonly #timer: Timer;
  /** The revisions at earlier sampling times, oldest first. */
  readonly #samples: Revision[] = [];
  #lastCompactionMs: number;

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
    const { propose, logger, leadership, replica } = this.#options;
    // A follower only records samples, because it may be the leader when the next compaction is due.
    if (!leadership.isConfirmedLeader) return;
    // A client such as kube-apiserver may have compacted further.
    if (revision <= Math.max(1, replica.machine.mvcc.compactRevision)) return;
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
