import { DomainError } from "../../lib/base/domain-error.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { pause } from "../../lib/ports/pause.ts";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from "../../lib/proto/gen/rpc_pb.js";
import type { Replica } from "../data-dir/replica.ts";
import type { Command } from "./command.ts";
import type { Compactor } from "./store/compactor.ts";
import type { StoreFlusher } from "./store/store-flusher.ts";

/** The maximum time for which a member that is over a limit defers the alarm. */
const MAX_DEFERRAL_MS = 60_000;
/** A member that has caught up may grow by this fraction of a limit while it waits for its compactions. */
const MAX_GROWTH_FRACTION = 1 / 2;
const POLL_MS = 20;

export interface SpaceAlarmOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly compactor: Pick<Compactor, "isWaitingForScan">;
  readonly flusher: Pick<StoreFlusher, "flushForRequest">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly requestTimeoutMs: number;
  readonly propose: (command: Command) => Promise<unknown>;
  /** Resolves once this member has applied everything that the cluster had committed. */
  readonly catchUp: () => Promise<void>;
}

/**
 * Decides when this member raises NOSPACE. There are two limits: the storage quota, and the memory limit of the key
 * index. A write "fits" if it stays within the quota and the index has not reached its limit.
 *
 * The alarm stops every writer of the cluster, so an outdated size must not cause it. A member that is replaying its
 * log or catching up may be over a limit merely because it has not applied a later deletion yet, or has not finished a
 * compaction. The member therefore catches up and finishes its compactions first, and then checks again. The other
 * members keep accepting writes in the meantime, so both the duration of that wait and the growth during it are
 * limited.
 */
export class SpaceAlarm {
  readonly #options: SpaceAlarmOptions;
  /** The check in progress. All writes that do not fit share one check. */
  #check: Promise<void> | undefined;
  /** The estimated size of the largest write that is waiting for the check. */
  #largestWriteBytes = 0;
  /** The number of applied writes that did not fit and have triggered or joined a check. */
  #deferredWrites = 0;
  #isStopped = false;

  constructor(options: SpaceAlarmOptions) {
    this.#options = options;
  }

  /**
   * Handles a new write that does not currently fit. `costBytes` is its estimated size. Resolves if the write fits
   * after another check. If it still does not fit, raises the alarm and rejects with no-space. Also rejects if the
   * check fails or times out.
   */
  async admit(costBytes: number): Promise<void> {
    const { requestTimeoutMs, replica } = this.#options;
    if (!(await this.#completesWithin(requestTimeoutMs, this.#joinCheck(costBytes)))) throw new DomainError("timeout");
    if (replica.machine.quota.fits(costBytes)) return;
    this.#raiseAlarm();
    throw new DomainError("no-space");
  }

  /**
   * Handles an applied write that did not fit. `isSizeCurrent` is true if the member's size is known to be up to date.
   */
  onExceeded(costBytes: number, isSizeCurrent: boolean): void {
    if (this.#isStandby) return;
    if (isSizeCurrent) return this.#raiseAlarm();
    this.#deferredWrites++;
    void this.#joinCheck(costBytes);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** A standby that is too small must not stop the primary's writers, so it refuses only its own. */
  get #isStandby(): boolean {
    return this.#options.replica.machine.membership.isStandby(this.#options.selfId);
  }

  #joinCheck(costBytes: number): Promise<void> {
    this.#largestWriteBytes = Math.max(this.#largestWriteBytes, costBytes);
    if (!this.#check) {
      this.#check = this.#checkAgain();
      // A failed check is only logged, because the next write that does not fit starts another check.
      this.#check.catch(this.#warn);
    }
    return this.#check;
  }

  async #checkAgain(): Promise<void> {
    const { clock, replica } = this.#options;
    const deadlineMs = clock.monotonicMs() + MAX_DEFERRAL_MS;
    try {
      await this.#catchUp(deadlineMs);
      const maxUsedFraction = Math.max(1, replica.machine.quota.usedShare) + MAX_GROWTH_FRACTION;
      while (clock.monotonicMs() < deadlineMs && this.#shouldWaitForCompaction(maxUsedFraction))
        await pause(clock, POLL_MS);
      if (this.#isStopped) throw new DomainError("stopped");
      if (!replica.machine.quota.fits(this.#largestWriteBytes)) this.#raiseAlarm();
    } finally {
      this.#check = undefined;
      this.#largestWriteBytes = 0;
    }
  }

  /**
   * Waits until this member has caught up with the cluster, but not beyond the deadline. A failed attempt is retried
   * only if more writes that did not fit were applied during it.
   */
  async #catchUp(deadlineMs: number): Promise<void> {
    const { clock, catchUp } = this.#options;
    while (clock.monotonicMs() < deadlineMs) {
      const writes = this.#deferredWrites;
      try {
        await this.#completesWithin(deadlineMs - clock.monotonicMs(), catchUp());
        return;
      } catch (error) {
        if (writes === this.#deferredWrites) throw error;
      }
    }
  }

  #shouldWaitForCompaction(maxUsedFraction: number): boolean {
    const { replica, compactor } = this.#options;
    const { mvcc, alarms, quota } = replica.machine;
    if (this.#isStopped || mvcc.compactionJobs.length === 0 || compactor.isWaitingForScan) return false;
    // While an alarm is active, the write fails regardless of how much space a compaction frees.
    return !alarms.has(AlarmType.NOSPACE) && !quota.fits(this.#largestWriteBytes) && quota.usedShare < maxUsedFraction;
  }

  #completesWithin(timeoutMs: number, work: Promise<void>): Promise<boolean> {
    let timer: Timer | undefined;
    const timeout = new Promise<boolean>((resolve) => {
      timer = this.#options.clock.after(timeoutMs, () => resolve(false));
    });
    return Promise.race([work.then(() => true), timeout]).finally(() => timer?.cancel());
  }

  #raiseAlarm(): void {
    const { selfId, replica, flusher, logger, propose } = this.#options;
    const { indexMemory, alarms, mvcc, lessor } = replica.machine;
    if (this.#isStandby) return;
    // An active alarm ends the wait for compactions early. This member's size is then not final, so it must not raise
    // an alarm of its own.
    if (mvcc.compactionJobs.length > 0 && alarms.has(AlarmType.NOSPACE)) return;
    if (indexMemory.isFull && !indexMemory.hasCausedNoSpaceAlarm) {
      indexMemory.setCausedNoSpaceAlarm(true);
      // The cause of the alarm is not in the Raft log, so it survives a crash only if it is flushed to the store.
      flusher.flushForRequest().catch(this.#warn);
      logger.warn("the key index has reached its memory limit; raising NOSPACE", {
        "index-memory-bytes": indexMemory.usedBytes,
        "index-memory-limit-bytes": indexMemory.limitBytes,
        keys: mvcc.keyCount,
        leases: lessor.leaseCount,
        "lease-memory-bytes": lessor.memory.bytes,
        remedy:
          "raise the member's memory limit, revoke leases, or delete keys and compact; then run etcdctl alarm disarm",
      });
    }
    if (alarms.isRaisedBy(selfId, AlarmType.NOSPACE)) return;
    propose({ alarm: { action: AlarmAction.ACTIVATE, memberID: selfId, alarm: AlarmType.NOSPACE } }).catch(this.#warn);
  }

  readonly #warn = (error: unknown): void => {
    this.#options.logger.warn("failed to raise alarm", { alarm: "NOSPACE", error: String(error) });
  };
}
