import type { CompactionJob } from "../../../state/mvcc/mvcc.ts";
import { recordBytes } from "../../../state/mvcc/key-version.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { Hashing } from "../integrity/hashing.ts";
import { NodeStats } from "../node-stats.ts";
import { nextIteration, pause } from "../../../lib/ports/pause.ts";
import { ScanBudget } from "../../../storage/backend/scan-budget.ts";
import type { Pins } from "../../../lib/base/pins.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { IndexSaver } from "./index-saver.ts";
import type { StoreFlusher } from "./store-flusher.ts";
import { paceBesideRequests } from "./pace-beside-requests.ts";
import type { WorkQueue } from "../../../lib/scheduling/work-queue.ts";

/** A compaction waits for a flush once this many rows are buffered, because each deletion may rewrite a pointer row. */
const MAX_BUFFERED_ROWS = 4096;

export interface CompactorOptions {
  readonly replica: Replica;
  readonly flusher: StoreFlusher;
  /**
   * Tracks reads in progress. Each read holds a pin, and a compaction waits for the existing pins before it deletes
   * rows.
   */
  readonly pins: Pins;
  /**
   * Tracks the snapshots and hashes that are scanning the store. Rows that are deleted during such a scan stay in
   * memory.
   */
  readonly scanPins: Pins;
  readonly hashing: Hashing;
  readonly indexSaver: Pick<IndexSaver, "saveBeforeCompaction">;
  readonly workQueue: WorkQueue;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * The number of rows deleted per batch, and the pause after each batch (`--compaction-batch-limit`,
   * `--compaction-sleep-interval`).
   */
  readonly batchLimit: number;
  readonly pauseMs: number;
  readonly onFailure: (error: unknown) => void;
  readonly stats?: NodeStats | undefined;
}

/**
 * Deletes the revisions that a compaction has made obsolete. It runs scheduled compactions one at a time, in small
 * batches, so that other requests are not blocked.
 */
export class Compactor {
  readonly #options: CompactorOptions;
  readonly #scanBudget: ScanBudget;
  readonly #stats: NodeStats;
  #isRunning = false;
  #waiters: { readonly revision: Revision; readonly resolve: () => void }[] = [];

  constructor(options: CompactorOptions) {
    this.#options = options;
    this.#scanBudget = new ScanBudget(options.scanPins);
    this.#stats = options.stats ?? new NodeStats();
  }

  /** Whether a compaction is waiting for a snapshot or a hash to finish its scan, which can take arbitrarily long. */
  get isWaitingForScan(): boolean {
    return this.#options.scanPins.hasWaiters;
  }

  /** Starts running the scheduled compactions, including any that were scheduled before a restart. */
  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#run().catch(this.#options.onFailure);
  }

  /** Resolves when the compaction to this revision has deleted its rows. */
  async waitUntilFinished(revision: Revision): Promise<void> {
    const { mvcc } = this.#options.replica.machine;
    if (!mvcc.compactionJobs.some((job) => job.revision <= revision)) return;
    await new Promise<void>((resolve) => {
      this.#waiters.push({ revision, resolve });
    });
  }

  /** Like `waitUntilFinished`, but also waits until the deletions have been flushed to the store. */
  async waitUntilFlushed(revision: Revision): Promise<void> {
    await this.waitUntilFinished(revision);
    await this.#options.flusher.flushForRequest();
  }

  async #run(): Promise<void> {
    const { replica, hashing } = this.#options;
    for (;;) {
      const [job] = replica.machine.mvcc.compactionJobs;
      // This also releases the waiters after a snapshot has replaced the state, because the new state lacks the
      // compactions that were pending.
      hashing.onCompactionHashed();
      this.#notifyFinished(job?.revision ?? Infinity);
      if (!job) break;
      await this.#compact(job);
    }
    this.#isRunning = false;
  }

  #notifyFinished(nextRevision: Revision): void {
    for (const waiter of this.#waiters.splice(0)) {
      if (waiter.revision < nextRevision) waiter.resolve();
      else this.#waiters.push(waiter);
    }
  }

  /** A compaction is urgent if a caller waits for it, or if it has fallen so far behind that the next one is queued. */
  readonly #isUrgent = (): boolean =>
    this.#waiters.length > 0 ||
    this.#options.hashing.hasWaiters ||
    this.#options.replica.machine.mvcc.compactionJobs.length > 1;

  async #compact(job: CompactionJob): Promise<void> {
    const { replica, flusher, pins, workQueue, clock, logger, batchLimit, pauseMs } = this.#options;
    const startMs = clock.monotonicMs();
    const { machine } = replica;
    // Reads that began before the compaction may still refer to rows that it deletes. The responses to the entries just
    // before the compaction start their reads in this iteration, so yield first to let them take their pins.
    await nextIteration(clock);
    await Promise.all([pins.waitForExistingPins(), this.#options.indexSaver.saveBeforeCompaction(this.#isUrgent)]);
    if (replica.machine !== machine) return;
    // Once this hash is stored, HashKV at exactly this revision returns it. The hash is computed with the previous
    // compaction's revision.
    const point = { revision: job.revision, compactRevision: job.previousRevision };
    const pace = paceBesideRequests(this.#options, this.#isUrgent);
    const hash = job.isResumed ? undefined : await this.#options.hashing.compactionHash(point, pace);
    if (replica.machine === machine && hash) machine.mvcc.storeCompactionHash(hash);
    this.#options.hashing.onCompactionHashed();
    let deletedRows = 0;
    let rowsSincePause = 0;
    const { compaction } = this.#stats;
    let sliceStartMs = clock.monotonicMs();
    for (const rows of machine.mvcc.compactionSlices(job, pace.nextRows)) {
      compaction.indexPauseMs.observe(clock.monotonicMs() - sliceStartMs);
      const scansEnded = this.#scanBudget.charge(recordBytes(rows));
      if (scansEnded) await scansEnded;
      if (replica.machine !== machine) return;
      const indexedMs = clock.monotonicMs();
      machine.mvcc.deleteRows(rows);
      compaction.rowsPauseMs.observe(clock.monotonicMs() - indexedMs);
      deletedRows += rows.length;
      rowsSincePause += rows.length;
      flusher.onApplied();
      if (rows.length > 0 && (machine.buffer.activeRows >= MAX_BUFFERED_ROWS || flusher.isOverfull))
        await flusher.flush();
      if (rowsSincePause < batchLimit) {
        await workQueue.nextAtPace(pace);
        sliceStartMs = clock.monotonicMs();
        continue;
      }
      rowsSincePause = 0;
      await pause(clock, pauseMs);
      sliceStartMs = clock.monotonicMs();
    }
    if (replica.machine !== machine) return;
    machine.mvcc.finishCompaction(job);
    flusher.onApplied();
    compaction.deletedRows += deletedRows;
    compaction.lastUnixSeconds = clock.unixMs() / 1000;
    compaction.totalMs.observe(clock.monotonicMs() - startMs);
    logger.info("finished scheduled compaction", {
      "compact-revision": job.revision,
      took: `${(clock.monotonicMs() - startMs).toFixed(1)}ms`,
      "number-of-keys-compacted": deletedRows,
      hash: hash?.hash,
      "current-db-size-bytes": machine.sizes.dbSize,
      "current-db-size-in-use-bytes": machine.sizes.dbSizeInUse,
    });
  }
}
