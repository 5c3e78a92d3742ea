import { recordRange } from "../../../storage/backend/revision.ts";
import { retryAbortedScan, ScanAbortedError } from "../../../storage/backend/scan-aborted-error.ts";
import type { StoreRow } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { Pace, RESPONSE_UNITS } from "../../../lib/base/pace.ts";
import type { Unpin } from "../../../lib/base/pins.ts";
import { runToCompletion, type Slices } from "../../../lib/base/slices.ts";
import type { Replica } from "../../data-dir/replica.ts";
import { HistoryEvents, type OversizedEvents } from "../../../state/mvcc/history-events.ts";
import type { KeyVersion } from "../../../state/mvcc/key-version.ts";
import type { WatchTarget } from "../../../state/mvcc/watch-target.ts";
import { damageOf, isUnreadable } from "../../../lib/ports/damage-error.ts";
import { DiskError } from "../../../lib/ports/disk-error.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import { HeldEvents } from "./held-events.ts";
import { findVersions, indexedRows } from "./indexed-history.ts";
import type { RecordSource } from "./record-source.ts";
import { StoredRevision, type StoredRevisionSources } from "./stored-revision.ts";
import type { WatchSink } from "./watch-sink.ts";

/** The bytes of history that are read before yielding to the event loop. */
const SLICE_BYTES = 256 * 1024;
/** The maximum number of rows that are taken from the write buffer at once. */
const MAX_BUFFERED_ROWS = 5000;
/** The maximum number of records that a pass finds through the key index instead of a scan. It sorts them in one step. */
const MAX_INDEXED_VERSIONS = 10_000;
/** The revisions after an unreadable record that a pass reads through the key index. */
const INDEXED_REVISIONS = 10_000;
/** The number of buffered revisions whose delivery to one watcher counts as a unit of `Pace`. */
const REVISIONS_PER_UNIT = 128;

export interface HistorySources extends StoredRevisionSources {
  readonly records: RecordSource;
  readonly heldEventBytes: number;
  /** The most memory for the events of one revision. */
  readonly revisionBytes?: number | undefined;
}

/** A watcher that is behind. The pass advances its `minRevision`. */
interface UnsyncedWatcher extends WatchTarget {
  minRevision: Revision;
  readonly sink: WatchSink;
  /** Set if the watcher may read history that has been compacted since. */
  readonly historyPin: Unpin | undefined;
  /** The last revision that the sink has had to read from the store. */
  stored: StoredRevision | undefined;
  remove(): void;
}

/** Takes back each watcher of a pass, unless the watcher has been removed. */
export interface PassOwner<Watcher> {
  /** The watcher has seen the current revision, and must get the next one from the watch hub. */
  onSynced(watcher: Watcher): void;
  /** The watcher is still behind, and needs another pass. */
  onLeft(watcher: Watcher): void;
}

/**
 * One pass through the history for a batch of unsynced watchers. It delivers the history in the store, and then the
 * history in the write buffer. It waits for a flush only if the buffer holds too much, so that a slow or stalled disk
 * does not keep a watcher behind until its history is compacted.
 *
 * A watcher that stops delivery leaves the pass, even if it becomes ready again before the pass ends.
 */
export class CatchUpPass<Watcher extends UnsyncedWatcher> {
  readonly #sources: HistorySources;
  readonly #owner: PassOwner<Watcher>;
  readonly #machine: Replica["machine"];
  readonly #reading: Set<Watcher>;
  readonly #held: HeldEvents<Watcher>;
  /** Whether a delivery has left a sink unready since the last check of the sinks. */
  #hasBusySink = false;

  constructor(sources: HistorySources, owner: PassOwner<Watcher>, watchers: readonly Watcher[]) {
    this.#sources = sources;
    this.#owner = owner;
    this.#machine = sources.replica.machine;
    this.#reading = new Set(watchers);
    this.#held = new HeldEvents(sources.heldEventBytes);
  }

  async run(): Promise<void> {
    const { pins, workQueue, flusher } = this.#sources;
    const unpin = pins.pin();
    try {
      await this.#runSlices(this.#begin());
      await this.#deliverHistory(this.#machine.mvcc.currentRevision);
    } catch (error) {
      const hasStoreClosed = error instanceof DiskError && (this.#isReplaced || flusher.isStopped);
      // The next pass continues from the position that each watcher has reached.
      if (!(error instanceof ScanAbortedError || hasStoreClosed)) throw error;
    } finally {
      unpin();
    }
    await workQueue.run(this.#held.release(this.#reading, (watcher) => this.#leave(watcher)));
  }

  /** Forgets a watcher that has been removed. */
  remove(watcher: Watcher): void {
    this.#reading.delete(watcher);
  }

  /** Whether a snapshot has replaced the state whose history this pass reads. */
  get #isReplaced(): boolean {
    return this.#sources.replica.machine !== this.#machine;
  }

  get #isOver(): boolean {
    return this.#reading.size === 0 || this.#isReplaced;
  }

  /** Cancels the watchers whose history is compacted. A later compaction waits for the pass's pin. */
  *#begin(): Slices<void> {
    const { compactRevision } = this.#machine.mvcc;
    const pace = new Pace();
    for (const watcher of this.#reading) {
      if (watcher.minRevision >= compactRevision || watcher.historyPin) {
        watcher.sink.onCatchUpPass?.("begun");
        continue;
      }
      watcher.remove();
      watcher.sink.onCompacted(compactRevision);
      if (pace.shouldYield(RESPONSE_UNITS)) yield;
    }
  }

  /**
   * If a flush moves rows up to `lastRevision` out of the buffer while the pass reads the store, the same pass reads them
   * from the store. Like etcd, the member can then send them in one response.
   */
  async #deliverHistory(lastRevision: Revision): Promise<void> {
    const { flusher } = this.#sources;
    while (!this.#isOver) {
      // A scan's view holds all revisions up to this one. The rest are in the buffer or in a later flush.
      const storedRevision = flusher.flushedRevision;
      await retryAbortedScan(() => this.#readStore(storedRevision)).catch((error: unknown) => {
        if (!isUnreadable(error)) throw error;
        return this.#readAroundDamage(damageOf(error)?.revision ?? 0, storedRevision);
      });
      if (this.#isOver) return;
      advance(this.#reading, storedRevision + 1);
      if (flusher.flushedRevision === storedRevision) return this.#syncFromBuffer();
      if (storedRevision >= lastRevision) return;
    }
  }

  /**
   * Reads only the watchers' own records if the key index finds them for less than a scan would cost. Watchers of few
   * keys then cause no scan, however often new ones arrive.
   */
  async #readStore(storedRevision: Revision): Promise<void> {
    const { index, compactRevision } = this.#machine.mvcc;
    const watchers = [...this.#reading];
    const from = firstRevision(watchers);
    if (from > storedRevision || this.#isOver) return;
    const limits = { maxCost: storedRevision - from + 1, maxVersions: MAX_INDEXED_VERSIONS };
    // A running compaction may drop versions up to its revision from the index.
    const versions =
      from > compactRevision ? await this.#runSlices(findVersions(index, watchers, storedRevision, limits)) : undefined;
    if (!this.#isOver)
      await this.#deliverRows(watchers, versions ? this.#lookUp(versions) : this.#scan(from, storedRevision));
  }

  async *#scan(from: Revision, last: Revision): AsyncGenerator<readonly StoreRow[]> {
    const scan = this.#sources.replica.store.scan(recordRange(from, last));
    try {
      for (let rows = await scan.next(SLICE_BYTES); rows.length > 0; rows = await scan.next(SLICE_BYTES)) yield rows;
    } finally {
      await scan.close();
    }
  }

  /** Yields the rows of these versions. A resuming watcher mostly needs recent ones, which the value cache has. */
  #lookUp(versions: readonly KeyVersion[]): AsyncGenerator<readonly StoreRow[]> {
    const { replica, records } = this.#sources;
    return indexedRows(versions, async (batch) => {
      const cached = batch.map((version) => this.#machine.mvcc.peek(version));
      const missing = batch.filter((_, index) => !cached[index]);
      const stored = missing.length > 0 ? await records.read(replica.store, missing) : [];
      let next = 0;
      return cached.map((record) => record ?? must(stored[next++]));
    });
  }

  /**
   * Takes each watcher past an unreadable record, or removes it if it needs that record and no peer has it. A watcher
   * stays in the pass only if it has received everything up to `storedRevision`.
   */
  async #readAroundDamage(damagedRevision: Revision, storedRevision: Revision): Promise<void> {
    for (const watcher of this.#reading) {
      await this.#sources.workQueue.next();
      const last = Math.min(Math.max(watcher.minRevision, damagedRevision) + INDEXED_REVISIONS, storedRevision);
      const versions = await this.#runSlices(findVersions(this.#machine.mvcc.index, [watcher], last));
      if (this.#isOver) return;
      try {
        await this.#deliverRows([watcher], this.#lookUp(must(versions)));
      } catch (error) {
        if (this.#isReplaced || !isUnreadable(error)) throw error;
        watcher.remove();
        watcher.sink.onUnreadable();
      }
      if (this.#isOver) return;
      if (!this.#reading.has(watcher)) continue;
      advance([watcher], last + 1);
      if (last < storedRevision) this.#leave(watcher);
    }
  }

  /**
   * Passes the watchers to the watch hub, one group in each event-loop iteration. The first group does not wait, so that
   * every pass syncs some watchers, however fast the buffer is flushed. The others then share one reading of the buffer,
   * which leaves few rows for each later group.
   */
  async #syncFromBuffer(): Promise<void> {
    const { flusher, workQueue } = this.#sources;
    if (!this.#trySyncGroup()) return void (await flusher.flush());
    const { currentRevision } = this.#machine.mvcc;
    const watchers = [...this.#reading];
    const rows = this.#bufferedRows(watchers);
    if (!rows) return;
    await this.#deliverRows(watchers, [rows]);
    if (this.#isOver) return;
    advance(this.#reading, currentRevision + 1);
    do await workQueue.next();
    while (!this.#isOver && this.#trySyncGroup() && !this.#isOver);
  }

  /**
   * Delivers the buffered rows to as many watchers as one time slice allows, and passes them to the watch hub. Returns
   * false if a later pass must read those rows from the store.
   */
  #trySyncGroup(): boolean {
    const nextRevision = this.#machine.mvcc.currentRevision + 1;
    const group: Watcher[] = [];
    const pace = new Pace();
    for (const watcher of this.#reading) {
      group.push(watcher);
      if (pace.shouldYield(this.#held.unitsOf(watcher) + (nextRevision - watcher.minRevision) / REVISIONS_PER_UNIT))
        break;
    }
    const rows = this.#bufferedRows(group);
    if (!rows) return false;
    const events = this.#createHistoryEvents(group);
    runToCompletion(events.addRows(rows));
    runToCompletion(events.finish());
    for (const watcher of group) {
      if (this.#reading.has(watcher)) watcher.sink.onCatchUpPass?.("ended");
      if (!this.#reading.delete(watcher)) continue;
      advance([watcher], nextRevision);
      this.#owner.onSynced(watcher);
    }
    return true;
  }

  /** Returns the rows that the watchers have not seen, or undefined if they are too many or have left the buffer. */
  #bufferedRows(watchers: readonly Watcher[]): readonly StoreRow[] | undefined {
    const from = firstRevision(watchers);
    const { currentRevision, piecedRevision } = this.#machine.mvcc;
    if (watchers.length === 0 || from <= this.#sources.flusher.flushedRevision) return undefined;
    if (from <= piecedRevision && piecedRevision <= currentRevision) return undefined;
    const rows = this.#machine.buffer.revisionRows(from, currentRevision, MAX_BUFFERED_ROWS + 1);
    return rows.length > MAX_BUFFERED_ROWS ? undefined : rows;
  }

  /** Delivers batches of rows, which together hold whole revisions. It stops reading once the watchers have left. */
  async #deliverRows(
    watchers: readonly Watcher[],
    batches: AsyncIterable<readonly StoreRow[]> | Iterable<readonly StoreRow[]>,
  ): Promise<void> {
    const events = this.#createHistoryEvents(watchers);
    for await (const rows of batches) {
      await this.#runSlices(this.#withinHeldLimit(events.addRows(rows)));
      if (this.#hasBusySink) await this.#runSlices(this.#dropBusy(watchers, events.revision));
      if (this.#isOver || !watchers.some((watcher) => this.#reading.has(watcher))) return;
    }
    await this.#runSlices(this.#withinHeldLimit(events.finish()));
  }

  #createHistoryEvents(watchers: readonly Watcher[]): HistoryEvents<Watcher> {
    const limit = { maxBytes: this.#sources.revisionBytes ?? Infinity, onOversized: this.#deliverStored };
    return new HistoryEvents(watchers, this.#deliver, (watcher) => this.#leave(watcher), limit);
  }

  readonly #deliverStored = (watcher: Watcher, events: OversizedEvents): void => {
    if (!this.#reading.has(watcher)) return;
    watcher.minRevision = events.revision + 1;
    this.#leave(watcher);
    watcher.stored = new StoredRevision(this.#sources, watcher, events);
    watcher.sink.deliverStored(watcher.stored, events.revision, this.#machine.mvcc.currentRevision);
  };

  readonly #deliver = (watcher: Watcher, events: readonly Event[], revision: Revision): void => {
    if (!this.#reading.has(watcher)) return;
    if (watcher.sink.hasMemoryFor?.(events, revision) === false) {
      advance([watcher], revision);
      return this.#leave(watcher);
    }
    watcher.minRevision = revision + 1;
    this.#held.add(watcher, events);
    if (!watcher.sink.deliver(events, revision, this.#machine.mvcc.currentRevision)) this.#leave(watcher);
    else this.#hasBusySink ||= !watcher.sink.isReady();
  };

  /** Runs a delivery. After each slice, the sinks send their events if together they hold too many. */
  *#withinHeldLimit(delivery: Slices<void>): Slices<void> {
    for (let isDone = false; !isDone;) {
      isDone = delivery.next().done === true;
      if (this.#held.isFull) yield* this.#held.releaseAll(this.#restartSink);
      if (!isDone) yield;
    }
  }

  /**
   * Drops the watchers whose sinks are not ready. They have seen everything before `revision`. A sink may be full only
   * of the events that it holds back, so it sends those first.
   */
  *#dropBusy(watchers: readonly Watcher[], revision: Revision): Slices<void> {
    this.#hasBusySink = false;
    const isBusy = (watcher: Watcher): boolean => this.#reading.has(watcher) && !watcher.sink.isReady();
    const busy = watchers.filter(isBusy);
    yield* this.#held.release(busy, this.#restartSink);
    for (const watcher of busy.filter(isBusy)) {
      advance([watcher], revision);
      this.#leave(watcher);
    }
  }

  readonly #restartSink = (watcher: Watcher): void => {
    if (!this.#reading.has(watcher)) return;
    watcher.sink.onCatchUpPass?.("ended");
    watcher.sink.onCatchUpPass?.("begun");
  };

  #leave(watcher: Watcher): void {
    if (!this.#reading.delete(watcher)) return;
    this.#owner.onLeft(watcher);
    watcher.sink.onCatchUpPass?.("ended");
  }

  /** Runs sliced work. Returns undefined without finishing it if the pass is over. */
  async #runSlices<T>(slices: Slices<T>): Promise<T | undefined> {
    while (!this.#isOver) {
      const step = slices.next();
      if (step.done === true) return step.value;
      await this.#sources.workQueue.next();
    }
    return undefined;
  }
}

function firstRevision(watchers: readonly UnsyncedWatcher[]): Revision {
  return watchers.reduce((first, { minRevision }) => Math.min(first, minRevision), Infinity);
}

/** Records that the watchers have seen everything before the revision. */
function advance(watchers: Iterable<UnsyncedWatcher>, revision: Revision): void {
  for (const watcher of watchers) watcher.minRevision = Math.max(watcher.minRevision, revision);
}
