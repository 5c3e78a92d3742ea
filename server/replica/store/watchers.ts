import { assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import { runToCompletion } from "../../base/slices.ts";
import { bucketRange } from "../../backend/buckets.ts";
import { retryAbortedScan, ScanAbortedError } from "../../backend/scan-aborted-error.ts";
import { HistoryEvents } from "../../mvcc/history-events.ts";
import { encodeRevision } from "../../backend/revision.ts";
import type { Watcher as HubWatcher } from "../../mvcc/watch-hub.ts";
import type { WatchTarget } from "../../mvcc/watch-target.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import { damageOf, isUnreadable } from "../../ports/damage-error.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import type { Pins, Unpin } from "../../base/pins.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { StoreFlusher } from "./store-flusher.ts";
import type { WorkQueue } from "../../scheduling/work-queue.ts";
import { indexedHistory } from "./indexed-history.ts";
import type { RecordSource } from "./record-source.ts";

/** The maximum number of watchers that catch up in one pass through the history (etcd's maxWatchersPerSync). */
const WATCHERS_PER_PASS = 512;
/** The bytes of history that are read before yielding to the event loop. */
const SLICE_BYTES = 256 * 1024;
/**
 * The maximum number of rows from the write buffer that are delivered in the last step of catching up, which runs in a
 * single event-loop iteration.
 */
const MAX_BUFFERED_ROWS = 5000;
/** The delay before a watcher whose client was too slow is checked again. */
const RETRY_MS = 100;
/** The revisions after an unreadable record that a pass reads through the key index. */
const INDEXED_REVISIONS = 10_000;

/** A watcher that is fewer than this many revisions behind can catch up quickly. */
const NEAR_REVISIONS = 1000;

/**
 * How far a watcher is behind the current revision. Each distance has its own catch-up loop, so that watchers that are
 * slightly behind do not wait for those that start far in the past.
 */
type Distance = "near" | "far";

/** The receiver of a watcher's events. */
export interface WatchSink {
  /**
   * Delivers all matching events of one revision, in order. For live events, `headerRevision` is the revision of the
   * events. For events from history, it is the store's current revision. Returns false to pause delivery. The watcher
   * then reads the remaining events from history.
   */
  deliver(events: readonly Event[], revision: Revision, headerRevision: Revision): boolean;
  /** Called when the watcher becomes unsynced and must read history. */
  onBehind?(): void;
  /** Called when a pass through the history begins and when it ends. The events of one pass may be sent together. */
  onCatchUpPass?(state: "begun" | "ended"): void;
  /** Called when the history that the watcher needs has been compacted. The watcher has been removed. */
  onCompacted(compactRevision: Revision): void;
  /** Called when the record of an event is unreadable, and no peer has it. The watcher has been removed. */
  onUnreadable(): void;
  /** Whether the sink accepts events again after it has stopped delivery. */
  isReady(): boolean;
}

/** A handle to a registered watcher. Its owner removes it when its stream ends. */
export interface WatchHandle {
  /** Whether the watcher has seen every event up to the store's revision, and is not waiting for a future revision. */
  readonly isSynced: boolean;
  remove(): void;
}

/**
 * One watcher. While it is synced, it is registered with the watch hub, which delivers events as they are applied. A
 * put may go to thousands of watchers, so each watcher uses as few objects as possible.
 */
class Watcher implements WatchHandle, HubWatcher {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  /** The first revision that the watcher has not seen. */
  minRevision: Revision;
  readonly sink: WatchSink;
  readonly #owner: Watchers;
  state: "synced" | "behind" | "removed" = "behind";
  /**
   * Releases the pin that protects the watcher's unread history from compaction. The pin is taken when a synced watcher
   * defers reading a large revision, and is held only while the client keeps up.
   */
  historyPin: Unpin | undefined;

  constructor(owner: Watchers, target: WatchTarget, sink: WatchSink) {
    this.#owner = owner;
    this.key = target.key;
    this.rangeEnd = target.rangeEnd;
    this.noPut = target.noPut;
    this.noDelete = target.noDelete;
    this.minRevision = target.minRevision;
    this.sink = sink;
  }

  deliver(events: readonly Event[], revision: Revision): void {
    this.minRevision = revision + 1;
    if (!this.sink.deliver(events, revision, revision)) this.#owner.markUnsynced(this);
  }

  deferToHistory(revision: Revision): void {
    this.minRevision = revision;
    this.#owner.markUnsynced(this, { keepsHistory: true });
  }

  get isSynced(): boolean {
    const hasAllEvents = this.state === "synced" && !this.#owner.isNotifying;
    return hasAllEvents && this.minRevision <= this.#owner.currentRevision + 1;
  }

  remove(): void {
    this.#owner.remove(this);
  }

  releaseHistory(): void {
    this.historyPin?.();
    this.historyPin = undefined;
  }
}

/**
 * Manages all watchers of this member. Each watcher gets every event exactly once and in order. A synced watcher gets
 * events from the watch hub as they are applied. An unsynced watcher reads history until it has caught up. A watcher
 * whose client reads too slowly becomes unsynced.
 */
export class Watchers {
  readonly #replica: Replica;
  readonly #flusher: StoreFlusher;
  readonly #pins: Pins;
  readonly #workQueue: WorkQueue;
  readonly #records: RecordSource;
  readonly #clock: Clock;
  readonly #onFailure: (error: unknown) => void;
  readonly #all = new Set<Watcher>();
  readonly #unsynced = new Set<Watcher>();
  /** The watchers whose history is currently being read. */
  readonly #readingHistory = new Set<Watcher>();
  readonly #catchUpLoops: Readonly<Record<Distance, { isRunning: boolean; retry?: Timer | undefined }>> = {
    near: { isRunning: false },
    far: { isRunning: false },
  };
  /** Incremented when the replica is replaced, which ends any pass through the old replica's history. */
  #generation = 0;

  constructor(options: {
    readonly replica: Replica;
    readonly flusher: StoreFlusher;
    readonly pins: Pins;
    readonly workQueue: WorkQueue;
    readonly records: RecordSource;
    readonly clock: Clock;
    readonly onFailure: (error: unknown) => void;
  }) {
    this.#replica = options.replica;
    this.#flusher = options.flusher;
    this.#pins = options.pins;
    this.#workQueue = options.workQueue;
    this.#records = options.records;
    this.#clock = options.clock;
    this.#onFailure = options.onFailure;
  }

  get currentRevision(): Revision {
    return this.#replica.machine.mvcc.currentRevision;
  }

  /**
   * Whether the watch hub is still delivering the current revision, which takes several time slices for a large
   * revision.
   */
  get isNotifying(): boolean {
    return this.#replica.machine.watchHub.isNotifying;
  }

  get watcherCount(): number {
    return this.#all.size;
  }

  get behindCount(): number {
    return this.#unsynced.size;
  }

  /**
   * Adds a watcher that starts at a revision, where 0 means the next one. Delivery starts in the next event-loop
   * iteration.
   */
  add(target: Omit<WatchTarget, "minRevision">, startRevision: Revision, sink: WatchSink): WatchHandle {
    const minRevision = startRevision > 0 ? startRevision : this.currentRevision + 1;
    const watcher = new Watcher(this, { ...target, minRevision }, sink);
    this.#all.add(watcher);
    if (minRevision > this.currentRevision) this.#addSynced(watcher);
    else this.#addUnsynced(watcher);
    return watcher;
  }

  remove(watcher: Watcher): void {
    if (watcher.state === "synced") this.#replica.machine.watchHub.remove(watcher);
    this.#unsynced.delete(watcher);
    this.#all.delete(watcher);
    watcher.releaseHistory();
    watcher.state = "removed";
  }

  /**
   * Called when a snapshot has replaced the replica. Each watcher continues from its position in the new replica's
   * history.
   */
  onReplicaReplaced(previousRevision: Revision): void {
    this.#generation++;
    for (const watcher of this.#all) {
      watcher.releaseHistory();
      if (watcher.state !== "synced") continue;
      // The watcher has seen all of the old replica's history, even if no event matched. A compaction within that
      // history must not cancel it.
      watcher.minRevision = Math.max(watcher.minRevision, previousRevision + 1);
      if (watcher.minRevision > this.currentRevision) this.#addSynced(watcher);
      else this.#addUnsynced(watcher);
    }
  }

  /** Removes a synced watcher from the hub, so that it continues from history. */
  markUnsynced(watcher: Watcher, { keepsHistory = false } = {}): void {
    assert(watcher.state === "synced", "only a synced watcher is in the hub");
    if (keepsHistory) watcher.historyPin = this.#pins.pin();
    this.#replica.machine.watchHub.remove(watcher);
    this.#addUnsynced(watcher);
  }

  #addSynced(watcher: Watcher): void {
    watcher.releaseHistory();
    watcher.state = "synced";
    this.#unsynced.delete(watcher);
    this.#replica.machine.watchHub.add(watcher);
  }

  #addUnsynced(watcher: Watcher): void {
    watcher.state = "behind";
    this.#unsynced.add(watcher);
    watcher.sink.onBehind?.();
    this.#startCatchUp(this.#distanceOf(watcher), 0);
  }

  #distanceOf({ minRevision }: Watcher): Distance {
    return this.currentRevision - minRevision < NEAR_REVISIONS ? "near" : "far";
  }

  /** Schedules further passes for the watchers that are still behind after a pass. */
  #scheduleNextPasses(): void {
    const delays = new Map<Distance, number>();
    for (const watcher of this.#unsynced) {
      if (this.#readingHistory.has(watcher)) continue;
      const distance = this.#distanceOf(watcher);
      if (delays.get(distance) !== 0) delays.set(distance, watcher.sink.isReady() ? 0 : RETRY_MS);
      if (delays.size === 2 && delays.get("near") === 0 && delays.get("far") === 0) break;
    }
    for (const [distance, delayMs] of delays) this.#startCatchUp(distance, delayMs);
  }

  #startCatchUp(distance: Distance, delayMs: number): void {
    const loop = this.#catchUpLoops[distance];
    // A watcher that can read now does not wait for the retry of one that cannot.
    if (loop.isRunning && (delayMs > 0 || !loop.retry)) return;
    loop.retry?.cancel();
    loop.retry = undefined;
    loop.isRunning = true;
    const run = (): void => {
      loop.retry = undefined;
      this.#catchUp(distance).then(
        () => {
          loop.isRunning = false;
          this.#scheduleNextPasses();
        },
        (error: unknown) => {
          this.#onFailure(error);
        },
      );
    };
    if (delayMs === 0) this.#clock.nextIteration(run);
    else loop.retry = this.#clock.after(delayMs, run);
  }

  /**
   * Runs one catch-up pass for a batch of unsynced watchers. The pass delivers the history in the store, and then the
   * history in the write buffer. It waits for a flush only if the buffer holds too much, so that a slow or stalled disk
   * does not keep a watcher behind until its history is compacted.
   */
  async #catchUp(distance: Distance): Promise<void> {
    const batch = this.#dropCompacted(this.#nextBatch(distance));
    if (batch.length === 0) return;
    for (const watcher of batch) this.#readingHistory.add(watcher);
    const unpin = this.#pins.pin();
    for (const { sink } of batch) sink.onCatchUpPass?.("begun");
    try {
      await this.#deliverHistory(batch, this.currentRevision);
    } catch (error) {
      // The next pass continues from the position that each watcher has reached.
      if (!(error instanceof ScanAbortedError)) throw error;
    } finally {
      for (const watcher of batch) {
        this.#readingHistory.delete(watcher);
        watcher.sink.onCatchUpPass?.("ended");
      }
      unpin();
    }
  }

  /**
   * Delivers the stored and the buffered history. If a flush moves rows up to `lastRevision` out of the buffer during the
   * scan, the same pass reads them from the store. Like etcd, the member can then send them in one response.
   */
  async #deliverHistory(batch: readonly Watcher[], lastRevision: Revision): Promise<void> {
    const generation = this.#generation;
    // The scan's view holds all revisions up to this one, and may hold later ones if the scan is retried. The rest are
    // in the buffer or in a later flush.
    const scannedRevision = this.#flusher.flushedRevision;
    const completed = await retryAbortedScan(() => this.#readHistory(batch, generation)).catch((error: unknown) => {
      if (!isUnreadable(error)) throw error;
      return this.#readAroundDamage(batch, generation, damageOf(error)?.revision ?? 0, scannedRevision);
    });
    if (generation !== this.#generation || completed.length === 0) return;
    for (const watcher of completed) watcher.minRevision = Math.max(watcher.minRevision, scannedRevision + 1);
    if (this.#flusher.flushedRevision === scannedRevision) {
      if (!this.#trySyncFromBuffer(completed)) await this.#flusher.flush();
    } else if (scannedRevision < lastRevision) await this.#deliverHistory(completed, lastRevision);
  }

  /**
   * Delivers the store's history, and returns the watchers that received all of it. A watcher that stops delivery
   * leaves the pass, even if it becomes ready again before the pass ends.
   */
  async #readHistory(batch: readonly Watcher[], generation: number): Promise<readonly Watcher[]> {
    const from = Math.min(...batch.map((watcher) => watcher.minRevision));
    const scan = this.#replica.store.scan(bucketRange("key", encodeRevision(from, 0, false)));
    const reading = new Set(batch);
    const events = this.#createHistoryEvents(reading);
    try {
      for (;;) {
        const rows = await scan.next(SLICE_BYTES);
        if (generation !== this.#generation) return [];
        removeBusyWatchers(reading);
        // Stop if no watcher is left to receive the remaining history. The next pass would have to read it again
        // anyway.
        if (reading.size === 0) return [];
        if (rows.length === 0) {
          events.finish();
          return [...reading];
        }
        for (const _ of events.addRows(rows)) {
          await this.#workQueue.next();
          if (generation !== this.#generation) return [];
        }
      }
    } finally {
      await scan.close();
    }
  }

  /**
   * Takes each watcher past an unreadable record, or removes it if it needs that record and no peer has it.
   * Returns the watchers that have received everything up to `scannedRevision`.
   */
  async #readAroundDamage(
    batch: readonly Watcher[],
    generation: number,
    damagedRevision: Revision,
    scannedRevision: Revision,
  ): Promise<readonly Watcher[]> {
    const completed: Watcher[] = [];
    for (const watcher of batch) {
      if (watcher.state !== "behind" || !watcher.sink.isReady()) continue;
      const last = Math.min(Math.max(watcher.minRevision, damagedRevision) + INDEXED_REVISIONS, scannedRevision);
      const reading = new Set([watcher]);
      const events = this.#createHistoryEvents(reading);
      try {
        for await (const rows of indexedHistory(this.#replica, this.#workQueue, this.#records, watcher, last)) {
          if (generation !== this.#generation) return [];
          removeBusyWatchers(reading);
          if (reading.size === 0) break;
          runToCompletion(events.addRows(rows));
        }
        if (generation !== this.#generation) return [];
        events.finish();
      } catch (error) {
        if (generation !== this.#generation) return [];
        if (!isUnreadable(error)) throw error;
        this.remove(watcher);
        watcher.sink.onUnreadable();
        continue;
      }
      if (reading.size === 0) continue;
      watcher.minRevision = Math.max(watcher.minRevision, last + 1);
      if (last === scannedRevision) completed.push(watcher);
    }
    return completed;
  }

  /**
   * Delivers the buffered rows and registers the watchers with the hub, all in one event-loop iteration. Returns false
   * if the buffer holds too many rows for that. The next pass must then read them from the store.
   */
  #trySyncFromBuffer(batch: readonly Watcher[]): boolean {
    const from = Math.min(...batch.map((watcher) => watcher.minRevision));
    const rows = this.#replica.machine.buffer.revisionRowsFrom(from, MAX_BUFFERED_ROWS + 1);
    if (rows.length > MAX_BUFFERED_ROWS) return false;
    const reading = new Set(batch);
    removeBusyWatchers(reading);
    const events = this.#createHistoryEvents(reading);
    runToCompletion(events.addRows(rows));
    events.finish();
    for (const watcher of reading) {
      if (!this.#unsynced.has(watcher)) continue;
      watcher.minRevision = Math.max(watcher.minRevision, this.currentRevision + 1);
      this.#addSynced(watcher);
    }
    return true;
  }

  /**
   * Creates the event source that delivers history to each watcher from its own position. A watcher that stops delivery
   * is removed from the set.
   */
  #createHistoryEvents(reading: Set<Watcher>): HistoryEvents<Watcher> {
    const deliver = (watcher: Watcher, events: readonly Event[], revision: Revision): void => {
      if (!reading.has(watcher) || watcher.state !== "behind" || revision < watcher.minRevision) return;
      watcher.minRevision = revision + 1;
      if (!watcher.sink.deliver(events, revision, this.currentRevision)) reading.delete(watcher);
    };
    return new HistoryEvents([...reading], deliver, (watcher) => reading.delete(watcher));
  }

  #nextBatch(distance: Distance): Watcher[] {
    const batch: Watcher[] = [];
    for (const watcher of this.#unsynced) {
      if (this.#readingHistory.has(watcher)) continue;
      if (!watcher.sink.isReady()) watcher.releaseHistory();
      else if (batch.length < WATCHERS_PER_PASS && this.#distanceOf(watcher) === distance) batch.push(watcher);
    }
    return batch;
  }

  #dropCompacted(batch: readonly Watcher[]): Watcher[] {
    const { compactRevision } = this.#replica.machine.mvcc;
    return batch.filter((watcher) => {
      if (watcher.minRevision >= compactRevision || watcher.historyPin) return true;
      this.remove(watcher);
      watcher.sink.onCompacted(compactRevision);
      return false;
    });
  }
}

/** Removes the watchers whose clients have not consumed the events that were already delivered. */
function removeBusyWatchers(reading: Set<Watcher>): void {
  for (const watcher of reading) if (!watcher.sink.isReady()) reading.delete(watcher);
}
