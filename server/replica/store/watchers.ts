import { assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import { runToCompletion } from "../../base/slices.ts";
import { bucketRange } from "../../backend/buckets.ts";
import { retryAbortedScan, ScanAbortedError } from "../../backend/scan-aborted-error.ts";
import { HistoryEvents } from "../../mvcc/history-events.ts";
import { encodeRevision } from "../../backend/revision.ts";
import type { Watcher as HubWatcher } from "../../mvcc/watch-hub.ts";
import type { WatchTarget } from "../../mvcc/watch-target.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import type { Pins, Unpin } from "./pins.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { StoreFlusher } from "./store-flusher.ts";
import type { WorkQueue } from "../../scheduling/work-queue.ts";

/** Watchers that catch up in one pass over the history (etcd's maxWatchersPerSync). */
const WATCHERS_PER_PASS = 512;
/** Bytes of history read before others get a turn. */
const SLICE_BYTES = 256 * 1024;
/** Rows of the buffer that are delivered in the turn in which watchers become synced. */
const MAX_BUFFERED_ROWS = 5000;
/** How long to wait before a watcher whose reader was too slow is looked at again. */
const RETRY_MS = 100;

/** Revisions that are soon read. */
const NEAR_REVISIONS = 1000;

/** How much history a watcher has to read. Who has little does not wait for those who begin years ago. */
type Distance = "near" | "far";

/** Where a watcher's events go. */
export interface WatchSink {
  /**
   * All events of one revision that match, in order. The header's revision is that of the events while they happen, and the
   * store's present one where they are history. False means: no more for now, the rest will be read from history.
   */
  deliver(events: readonly Event[], revision: Revision, headerRevision: Revision): boolean;
  /** The watcher was synced and has to read history from now on. */
  onBehind?(): void;
  /** A pass over history begins, and has ended: what it brings may go out together. */
  onPass?(state: "begun" | "ended"): void;
  /** History from the wanted revision on is gone; the watcher is no more. */
  onCompacted(compactRevision: Revision): void;
  /** Whether it would take events again after having refused. */
  isReady(): boolean;
}

/** A watcher's place in history. Its owner removes it when its stream ends. */
export interface WatchHandle {
  /** Has seen every event up to the store's revision, and is not waiting for a future one. */
  readonly isSynced: boolean;
  remove(): void;
}

/** It is in the hub while it is synced. A put may go to thousands, so each is as few objects as can be. */
class Watcher implements WatchHandle, HubWatcher {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  /** The first revision that it has not seen. */
  minRevision: Revision;
  readonly sink: WatchSink;
  readonly #owner: Watchers;
  state: "synced" | "behind" | "removed" = "behind";
  /**
   * Keeps the history that it has yet to read, whatever is compacted meanwhile: it was synced, and a large revision is read later.
   * Only for as long as its reader keeps pace.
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

  readLater(revision: Revision): void {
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
 * All watchers of this member. Each gets every event exactly once and in order. A synced watcher gets events from the
 * watch hub as they are applied. An unsynced watcher reads history until it has caught up. A watcher whose client reads
 * too slowly becomes unsynced.
 */
export class Watchers {
  readonly #replica: Replica;
  readonly #flusher: StoreFlusher;
  readonly #pins: Pins;
  readonly #workQueue: WorkQueue;
  readonly #clock: Clock;
  readonly #onFailure: (error: unknown) => void;
  readonly #all = new Set<Watcher>();
  readonly #behind = new Set<Watcher>();
  /** Those whose history is just being read. */
  readonly #reading = new Set<Watcher>();
  readonly #lanes: Readonly<Record<Distance, { isRunning: boolean }>> = {
    near: { isRunning: false },
    far: { isRunning: false },
  };
  /** Grows when the replica is replaced: a pass over the old one's history ends. */
  #generation = 0;

  constructor(options: {
    readonly replica: Replica;
    readonly flusher: StoreFlusher;
    readonly pins: Pins;
    readonly workQueue: WorkQueue;
    readonly clock: Clock;
    readonly onFailure: (error: unknown) => void;
  }) {
    this.#replica = options.replica;
    this.#flusher = options.flusher;
    this.#pins = options.pins;
    this.#workQueue = options.workQueue;
    this.#clock = options.clock;
    this.#onFailure = options.onFailure;
  }

  get currentRevision(): Revision {
    return this.#replica.machine.mvcc.currentRevision;
  }

  /** The present revision is a large one, of which not everybody knows yet. */
  get isNotifying(): boolean {
    return this.#replica.machine.watchHub.isNotifying;
  }

  get watcherCount(): number {
    return this.#all.size;
  }

  get behindCount(): number {
    return this.#behind.size;
  }

  /** Adds a watcher from a revision on (0: from now). Events are delivered from the next turn of the event loop on. */
  add(target: Omit<WatchTarget, "minRevision">, startRevision: Revision, sink: WatchSink): WatchHandle {
    const minRevision = startRevision > 0 ? startRevision : this.currentRevision + 1;
    const watcher = new Watcher(this, { ...target, minRevision }, sink);
    this.#all.add(watcher);
    if (minRevision > this.currentRevision) this.#attach(watcher);
    else this.#fallBehind(watcher);
    return watcher;
  }

  remove(watcher: Watcher): void {
    if (watcher.state === "synced") this.#replica.machine.watchHub.remove(watcher);
    this.#behind.delete(watcher);
    this.#all.delete(watcher);
    watcher.releaseHistory();
    watcher.state = "removed";
  }

  /** The replica has been replaced by a snapshot: everybody reads the new one's history from where they were. */
  onReplicaReplaced(previousRevision: Revision): void {
    this.#generation++;
    for (const watcher of this.#all) {
      watcher.releaseHistory();
      if (watcher.state !== "synced") continue;
      // It has seen all of the old one, even if nothing was for it: it must not be told of a compaction there.
      watcher.minRevision = Math.max(watcher.minRevision, previousRevision + 1);
      if (watcher.minRevision > this.currentRevision) this.#attach(watcher);
      else this.#fallBehind(watcher);
    }
  }

  /** A synced watcher takes nothing from the hub any more. */
  markUnsynced(watcher: Watcher, { keepsHistory = false } = {}): void {
    assert(watcher.state === "synced", "only a synced watcher is in the hub");
    if (keepsHistory) watcher.historyPin = this.#pins.pin();
    this.#replica.machine.watchHub.remove(watcher);
    this.#fallBehind(watcher);
  }

  #attach(watcher: Watcher): void {
    watcher.releaseHistory();
    watcher.state = "synced";
    this.#behind.delete(watcher);
    this.#replica.machine.watchHub.add(watcher);
  }

  #fallBehind(watcher: Watcher): void {
    watcher.state = "behind";
    this.#behind.add(watcher);
    watcher.sink.onBehind?.();
    this.#startCatchUp(this.#distanceOf(watcher), 0);
  }

  #distanceOf({ minRevision }: Watcher): Distance {
    return this.currentRevision - minRevision < NEAR_REVISIONS ? "near" : "far";
  }

  /** Goes on with those who are behind, after a pass. */
  #scheduleNextPasses(): void {
    const delays = new Map<Distance, number>();
    for (const watcher of this.#behind) {
      if (this.#reading.has(watcher)) continue;
      const distance = this.#distanceOf(watcher);
      if (delays.get(distance) !== 0) delays.set(distance, watcher.sink.isReady() ? 0 : RETRY_MS);
      if (delays.size === 2 && delays.get("near") === 0 && delays.get("far") === 0) break;
    }
    for (const [distance, delayMs] of delays) this.#startCatchUp(distance, delayMs);
  }

  #startCatchUp(distance: Distance, delayMs: number): void {
    const lane = this.#lanes[distance];
    if (lane.isRunning) return;
    lane.isRunning = true;
    const run = (): void => {
      this.#catchUp(distance).then(
        () => {
          lane.isRunning = false;
          this.#scheduleNextPasses();
        },
        (error: unknown) => {
          this.#onFailure(error);
        },
      );
    };
    if (delayMs === 0) this.#clock.nextIteration(run);
    else this.#clock.after(delayMs, run);
  }

  /** One pass: takes some watchers that are behind through the store's history and then through the buffer's. */
  async #catchUp(distance: Distance): Promise<void> {
    const batch = this.#dropCompacted(this.#nextBatch(distance));
    if (batch.length === 0) return;
    for (const watcher of batch) this.#reading.add(watcher);
    const generation = this.#generation;
    const unpin = this.#pins.pin();
    for (const { sink } of batch) sink.onPass?.("begun");
    try {
      await this.#flusher.flush();
      if (generation !== this.#generation) return;
      // The view that the scan opens holds exactly the revisions up to here; later ones are in the buffer or in a later flush.
      const scannedTo = this.#flusher.flushedRevision;
      const completed = await retryAbortedScan(() => this.#readHistory(batch, generation));
      if (generation !== this.#generation) return;
      for (const watcher of completed) watcher.minRevision = Math.max(watcher.minRevision, scannedTo + 1);
      if (this.#flusher.flushedRevision === scannedTo) this.#attachFromBuffer(completed);
    } catch (error) {
      // The next pass goes on from where everybody is by now.
      if (!(error instanceof ScanAbortedError)) throw error;
    } finally {
      for (const watcher of batch) {
        this.#reading.delete(watcher);
        watcher.sink.onPass?.("ended");
      }
      unpin();
    }
  }

  /** Says who has come through it all. One that refuses leaves the pass, even if it would take events again before the end. */
  async #readHistory(batch: readonly Watcher[], generation: number): Promise<readonly Watcher[]> {
    const from = Math.min(...batch.map((watcher) => watcher.minRevision));
    const scan = this.#replica.store.scan(bucketRange("key", encodeRevision(from, 0, false)));
    const reading = new Set(batch);
    const events = this.#eventsFor(reading);
    try {
      for (;;) {
        const rows = await scan.next(SLICE_BYTES);
        if (generation !== this.#generation) return [];
        removeBusyWatchers(reading);
        // The rest would be read for nobody, and again in the next pass.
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
   * All in one turn: what the buffer holds is delivered, and from then on the hub delivers. If it holds too much for that, the
   * next pass finds it in the store.
   */
  #attachFromBuffer(batch: readonly Watcher[]): void {
    const from = Math.min(...batch.map((watcher) => watcher.minRevision));
    const rows = this.#replica.machine.buffer.revisionRowsFrom(from, MAX_BUFFERED_ROWS + 1);
    if (rows.length > MAX_BUFFERED_ROWS) return;
    const reading = new Set(batch);
    removeBusyWatchers(reading);
    const events = this.#eventsFor(reading);
    runToCompletion(events.addRows(rows));
    events.finish();
    for (const watcher of reading) {
      if (!this.#behind.has(watcher)) continue;
      watcher.minRevision = Math.max(watcher.minRevision, this.currentRevision + 1);
      this.#attach(watcher);
    }
  }

  /** History for those who read it, each from its own place on. Who refuses is taken out of the set. */
  #eventsFor(reading: Set<Watcher>): HistoryEvents<Watcher> {
    const deliver = (watcher: Watcher, events: readonly Event[], revision: Revision): void => {
      if (!reading.has(watcher) || watcher.state !== "behind" || revision < watcher.minRevision) return;
      watcher.minRevision = revision + 1;
      if (!watcher.sink.deliver(events, revision, this.currentRevision)) reading.delete(watcher);
    };
    return new HistoryEvents([...reading], deliver, (watcher) => reading.delete(watcher));
  }

  #nextBatch(distance: Distance): Watcher[] {
    const batch: Watcher[] = [];
    for (const watcher of this.#behind) {
      if (this.#reading.has(watcher)) continue;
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

/** Takes out those whose readers have not taken what they were given. */
function removeBusyWatchers(reading: Set<Watcher>): void {
  for (const watcher of reading) if (!watcher.sink.isReady()) reading.delete(watcher);
}
