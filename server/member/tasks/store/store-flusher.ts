import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { AppliedPosition } from "../../../storage/backend/write-buffer.ts";
import type { Clock, Timer } from "../../../lib/ports/clock.ts";
import { nextIteration } from "../../../lib/ports/pause.ts";
import type { RecordTotals } from "../../../storage/snapshot/reserved-layout.ts";
import { NodeStats } from "../node-stats.ts";
import { DEFAULT_FLUSH_LIMITS, type FlushLimits } from "./flush-limits.ts";
import type { Replica } from "../../data-dir/replica.ts";

/**
 * Flushes the write buffer to the store in the background. Each flush is one atomic batch that holds the effects of all
 * entries up to some log index, together with that index. After a crash, the member replays the later entries from the
 * WAL.
 *
 * Every batch is synced. In a power failure, LevelDB may lose an earlier unsynced batch and keep a later one, which
 * would leave a gap below the stored index.
 *
 * A batch waits until the WAL has synced its entries, so that the store is never ahead of the log. Every other use of
 * applied state on disk, such as a saved index or a snapshot marker, follows a flush.
 */
export class StoreFlusher {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #onFailure: (error: unknown) => void;
  readonly #stats: NodeStats;
  readonly #limits: FlushLimits;
  readonly #prepare: () => Promise<unknown> | undefined;
  #timer: Timer | undefined;
  #running: Promise<unknown> | undefined;
  #isStopped = false;
  #outlivesFailure = false;
  #failure: { readonly error: unknown } | undefined;
  #flushedRevision: Revision;
  #flushedPosition: AppliedPosition | undefined;
  #flushedTotals: RecordTotals = { rows: 0, bytes: 0 };

  constructor(
    replica: Replica,
    clock: Clock,
    onFailure: (error: unknown) => void,
    stats = new NodeStats(),
    limits = DEFAULT_FLUSH_LIMITS,
    prepare = (): Promise<unknown> | undefined => undefined,
  ) {
    this.#replica = replica;
    this.#clock = clock;
    this.#onFailure = onFailure;
    this.#stats = stats;
    this.#limits = limits;
    this.#prepare = prepare;
    this.#flushedRevision = replica.machine.mvcc.currentRevision;
  }

  /** Schedules a flush. Call it after applying entries. */
  onApplied(): void {
    if (this.#isStopped) return;
    if (this.#isFull) {
      if (!this.#running) this.#flushInBackground();
      return;
    }
    this.#timer ??= this.#clock.after(this.#limits.intervalMs, () => {
      this.#timer = undefined;
      if (!this.#running) this.#flushInBackground();
    });
  }

  /** The store holds all revisions up to this one. Beyond it, it may hold pieces of the next. */
  get flushedRevision(): Revision {
    return this.#flushedRevision;
  }

  /** The position that the last flush has reached. Undefined before the first. */
  get flushedPosition(): AppliedPosition | undefined {
    return this.#flushedPosition;
  }

  /** The number and total size of the records and leases that the store held after the last flush. */
  get flushedTotals(): RecordTotals {
    return this.#flushedTotals;
  }

  /** Whether the member is shutting down and its store is about to close. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether the write buffer is so large that writers must wait for a flush. */
  get isOverfull(): boolean {
    return this.#replica.machine.buffer.bytes >= this.#limits.maxBufferedBytes;
  }

  /**
   * Flushes everything that was applied before this call, and resolves with the position that the store has reached.
   */
  flush(): Promise<AppliedPosition> {
    return this.#flushAndRun((position) => position);
  }

  /**
   * Flushes a change that the Raft log does not record, so that the change is durable before it is reported to a
   * client. Rejects with the fault "stopped" if the store is about to close.
   */
  async flushForRequest(): Promise<void> {
    if (this.#isStopped) throw new DomainError("stopped");
    await this.flush();
  }

  /**
   * Like `flush`, but calls `onFlushed` before another flush can start. A scan that the callback opens therefore sees
   * the store at exactly the flushed position.
   */
  async flushAndRun<T>(onFlushed: (position: AppliedPosition) => T): Promise<T> {
    try {
      return await this.#flushAndRun(onFlushed);
    } catch (error) {
      if (!this.#outlivesFailure || !this.#flushedPosition) throw error;
      return onFlushed(this.#flushedPosition);
    }
  }

  /**
   * Call it if the store's files are lost. After a failed flush, `flushAndRun` then uses the last position that the store
   * has reached, so that a snapshot can still save everything up to there.
   */
  outliveFailure(): void {
    this.#outlivesFailure = true;
  }

  async #flushAndRun<T>(onFlushed: (position: AppliedPosition) => T): Promise<T> {
    while (this.#running) await this.#running;
    if (this.#failure) throw this.#failure.error;
    const writing = this.#write().then(onFlushed);
    this.#running = writing;
    try {
      return await writing;
    } catch (error) {
      // A failed flush is fatal, even if a client's request triggered it.
      this.#failure = { error };
      this.#onFailure(error);
      throw error;
    } finally {
      this.#running = undefined;
    }
  }

  /** Waits for the running flush, then runs a task during which no flush can start. It may replace the replica. */
  async runWithoutFlushing(task: () => Promise<void>): Promise<void> {
    while (this.#running) await this.#running;
    const { machine } = this.#replica;
    const running = task();
    this.#running = running;
    try {
      await running;
      if (this.#replica.machine !== machine) this.#flushedRevision = this.#replica.machine.mvcc.currentRevision;
    } finally {
      this.#running = undefined;
    }
  }

  /** Flushes one last time and schedules no further flushes. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.flush();
  }

  get #isFull(): boolean {
    const { buffer } = this.#replica.machine;
    return buffer.bytes >= this.#limits.bytes || buffer.activeRows >= this.#limits.rows;
  }

  #flushInBackground(): void {
    this.flush().then(
      () => {
        if (this.#isFull) this.onApplied();
      },
      () => undefined,
    );
  }

  async #write(): Promise<AppliedPosition> {
    const { machine, store, confState } = this.#replica;
    const position = { index: machine.consistentIndex, term: machine.term, confState };
    const revision = machine.mvcc.currentRevision;
    const { rows, bytes } = machine.sizes;
    const { disk } = this.#stats;
    const stop = this.#stats.start(disk.commitSeconds);
    const prepared = this.#prepare();
    const sealing = machine.seal(position);
    let step = sealing.next();
    for (; step.done !== true; step = sealing.next()) await nextIteration(this.#clock);
    const operations = step.value;
    if (prepared) await prepared;
    await this.#stats.timed(disk.commitWriteSeconds, () => store.write(operations, { sync: true }));
    machine.buffer.onFlushed();
    stop();
    this.#flushedRevision = revision;
    this.#flushedPosition = position;
    this.#flushedTotals = { rows, bytes };
    return position;
  }
}
