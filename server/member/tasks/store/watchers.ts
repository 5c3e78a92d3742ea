import { assert } from "../../../lib/base/assert.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { Unpin } from "../../../lib/base/pins.ts";
import type { Watcher as HubWatcher } from "../../../state/mvcc/watch-hub.ts";
import type { WatchTarget } from "../../../state/mvcc/watch-target.ts";
import type { Timer } from "../../../lib/ports/clock.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import { CatchUpPass, type HistorySources, type PassOwner } from "./catch-up-pass.ts";
import type { StoredRevision } from "./stored-revision.ts";
import type { WatchSink } from "./watch-sink.ts";

/** The maximum number of watchers that catch up in one pass through the history. A pass sorts them in one step. */
const WATCHERS_PER_PASS = 16_384;
/** The delay before a watcher whose client was too slow is checked again. */
const RETRY_MS = 100;

/** A watcher that is fewer than this many revisions behind can catch up quickly. */
const NEAR_REVISIONS = 1000;

/**
 * How far a watcher is behind the current revision. Each distance has its own catch-up loop, so that watchers that are
 * slightly behind do not wait for those that start far in the past.
 */
type Distance = "near" | "far";

interface CatchUpLoop {
  isRunning: boolean;
  retry?: Timer | undefined;
  pass?: CatchUpPass<Watcher> | undefined;
}

interface WatchersOptions extends HistorySources {
  readonly onFailure: (error: unknown) => void;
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
  stored: StoredRevision | undefined;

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
    const isAccepted = this.sink.hasMemoryFor?.(events, revision) !== false;
    this.minRevision = isAccepted ? revision + 1 : revision;
    if (!isAccepted || !this.sink.deliver(events, revision, revision)) this.#owner.markUnsynced(this);
  }

  deferToHistory(revision: Revision): void {
    this.minRevision = revision;
    this.sink.onDeferred?.();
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
    this.historyPin = this.stored = undefined;
  }
}

/**
 * Manages all watchers of this member. Each watcher gets every event exactly once and in order. A synced watcher gets
 * events from the watch hub as they are applied. An unsynced watcher reads history until it has caught up. A watcher
 * whose client reads too slowly becomes unsynced.
 */
export class Watchers {
  readonly #options: WatchersOptions;
  readonly #all = new Set<Watcher>();
  /** The unsynced watchers that are not in a pass. */
  readonly #waiting = new Set<Watcher>();
  readonly #catchUpLoops: Readonly<Record<Distance, CatchUpLoop>> = {
    near: { isRunning: false },
    far: { isRunning: false },
  };
  readonly #passOwner: PassOwner<Watcher> = {
    onSynced: (watcher) => this.#addSynced(watcher),
    onLeft: (watcher) => this.#waiting.add(watcher),
  };

  constructor(options: WatchersOptions) {
    this.#options = options;
  }

  get currentRevision(): Revision {
    return this.#options.replica.machine.mvcc.currentRevision;
  }

  /**
   * Whether the watch hub is still delivering the current revision, which takes several time slices for a large
   * revision.
   */
  get isNotifying(): boolean {
    return this.#options.replica.machine.watchHub.isNotifying;
  }

  get watcherCount(): number {
    return this.#all.size;
  }

  get behindCount(): number {
    return this.#all.size - this.#options.replica.machine.watchHub.watcherCount;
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
    if (watcher.state === "synced") this.#options.replica.machine.watchHub.remove(watcher);
    else if (!this.#waiting.delete(watcher))
      for (const { pass } of Object.values(this.#catchUpLoops)) pass?.remove(watcher);
    this.#all.delete(watcher);
    watcher.releaseHistory();
    watcher.state = "removed";
  }

  /**
   * Called when a snapshot has replaced the replica. Each watcher continues from its position in the new replica's
   * history.
   */
  onReplicaReplaced(previousRevision: Revision): void {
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
    if (keepsHistory) watcher.historyPin = this.#options.pins.pin();
    this.#options.replica.machine.watchHub.remove(watcher);
    this.#addUnsynced(watcher);
  }

  #addSynced(watcher: Watcher): void {
    watcher.releaseHistory();
    watcher.state = "synced";
    this.#options.replica.machine.watchHub.add(watcher);
  }

  #addUnsynced(watcher: Watcher): void {
    watcher.state = "behind";
    this.#waiting.add(watcher);
    watcher.sink.onBehind?.();
    this.#startCatchUp(this.#distanceOf(watcher), 0);
  }

  #distanceOf({ minRevision }: Watcher): Distance {
    return this.currentRevision - minRevision < NEAR_REVISIONS ? "near" : "far";
  }

  /** Schedules further passes for the watchers that are still behind after a pass. */
  #scheduleNextPasses(): void {
    const delays = new Map<Distance, number>();
    for (const watcher of this.#waiting) {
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
          this.#options.onFailure(error);
        },
      );
    };
    if (delayMs === 0) this.#options.clock.nextIteration(run);
    else loop.retry = this.#options.clock.after(delayMs, run);
  }

  async #catchUp(distance: Distance): Promise<void> {
    const batch = this.#takeBatch(distance);
    if (batch.length === 0) return;
    const loop = this.#catchUpLoops[distance];
    loop.pass = new CatchUpPass(this.#options, this.#passOwner, batch);
    await loop.pass.run();
    loop.pass = undefined;
  }

  #takeBatch(distance: Distance): Watcher[] {
    const batch: Watcher[] = [];
    for (const watcher of this.#waiting) {
      if (!watcher.sink.isReady()) {
        if (!watcher.stored?.isBeingRead) watcher.releaseHistory();
      } else if (batch.length < WATCHERS_PER_PASS && this.#distanceOf(watcher) === distance) batch.push(watcher);
    }
    for (const watcher of batch) this.#waiting.delete(watcher);
    return batch;
  }
}
