import { DomainError } from "../base/domain-error.ts";
import type { NodeId } from "../base/ids.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Logger } from "../ports/logger.ts";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from "../proto/gen/rpc_pb.js";
import type { Replica } from "../volume/replica.ts";
import type { Command } from "./command.ts";
import type { Compactor } from "./store/compactor.ts";
import type { StoreFlusher } from "./store/store-flusher.ts";

export interface SpaceAlarmOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly compactor: Pick<Compactor, "finished">;
  readonly flusher: Pick<StoreFlusher, "flushForRequest">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly requestTimeoutMs: number;
  readonly propose: (command: Command) => Promise<unknown>;
  /** Resolves once this member has applied everything that the cluster had committed. */
  readonly catchUp: () => Promise<void>;
}

/**
 * Decides when this member raises NOSPACE. The alarm stops every writer of the cluster, so an outdated size must not cause
 * it. A member that replays its log or catches up can be over a limit only because it has not reached a later deletion,
 * or has not finished a compaction. It therefore catches up and finishes its compactions first, and then checks again.
 */
export class SpaceAlarm {
  readonly #options: SpaceAlarmOptions;
  /** The largest applied write that did not fit and has not been checked again; 0 if there is none. */
  #uncheckedBytes = 0;

  constructor(options: SpaceAlarmOptions) {
    this.#options = options;
  }

  /** Call it for a write that does not fit now. Resolves if it fits after all. Otherwise raises the alarm and rejects. */
  async admit(costBytes: number): Promise<void> {
    const { clock, requestTimeoutMs, replica } = this.#options;
    let timer: Timer | undefined;
    const timeout = new Promise<never>((_, reject) => {
      timer = clock.after(requestTimeoutMs, () => reject(new DomainError("timeout")));
    });
    await Promise.race([this.#settle(), timeout]).finally(() => timer?.cancel());
    if (replica.machine.quota.fits(costBytes)) return;
    this.#raise();
    throw new DomainError("no-space");
  }

  /** Call it for an applied write that did not fit. `isCurrent` means that the member's size is known to be up to date. */
  onExceeded(costBytes: number, isCurrent: boolean): void {
    if (isCurrent) return this.#raise();
    const isChecking = this.#uncheckedBytes > 0;
    this.#uncheckedBytes = Math.max(this.#uncheckedBytes, costBytes);
    if (!isChecking) void this.#checkAgain();
  }

  async #checkAgain(): Promise<void> {
    try {
      await this.#settle();
      if (!this.#options.replica.machine.quota.fits(this.#uncheckedBytes)) this.#raise();
    } catch (error) {
      // The next write that does not fit starts another check.
      this.#warn(error);
    } finally {
      this.#uncheckedBytes = 0;
    }
  }

  async #settle(): Promise<void> {
    const { replica, compactor, catchUp } = this.#options;
    await catchUp();
    // While an alarm is active, the write fails whatever a compaction frees.
    while (replica.machine.mvcc.compactionJobs.length > 0 && !replica.machine.alarms.has(AlarmType.NOSPACE))
      await compactor.finished(replica.machine.mvcc.compactRevision);
  }

  #raise(): void {
    const { selfId, replica, flusher, logger, propose } = this.#options;
    const { indexMemory, alarms, mvcc } = replica.machine;
    // Another member's alarm cut the wait for a compaction short, so this member's size is not final.
    if (mvcc.compactionJobs.length > 0) return;
    if (indexMemory.isFull && !indexMemory.hasCausedAlarm) {
      indexMemory.setCausedAlarm(true);
      // The log does not hold the cause, so only the store can keep it through a crash.
      flusher.flushForRequest().catch(this.#warn);
      logger.warn("the key index has reached its memory limit; raising NOSPACE", {
        "index-memory-bytes": indexMemory.bytes,
        "index-memory-limit-bytes": indexMemory.limitBytes,
        remedy: "raise the member's memory limit, or delete keys and compact; then run etcdctl alarm disarm",
      });
    }
    if (alarms.isRaisedBy(selfId, AlarmType.NOSPACE)) return;
    propose({ alarm: { action: AlarmAction.ACTIVATE, memberID: selfId, alarm: AlarmType.NOSPACE } }).catch(this.#warn);
  }

  readonly #warn = (error: unknown): void => {
    this.#options.logger.warn("failed to raise alarm", { alarm: "NOSPACE", error: String(error) });
  };
}
