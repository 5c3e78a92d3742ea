import type { RequestKeyRange } from "../../../state/auth/permission-ranges.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { CountedWatch } from "../../../state/policy/rates/counted-watch.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import type { WatchCreateRequest } from "../../../lib/proto/gen/rpc_pb.js";
import type { StoredRevision } from "../../../member/tasks/store/stored-revision.ts";
import type { WatchSink } from "../../../member/tasks/store/watch-sink.ts";
import type { WatchHandle } from "../../../member/tasks/store/watchers.ts";
import { totalEventBytes } from "./watch-bytes.ts";
import type { WatchQueue } from "./watch-queue.ts";
import { createWatcherQueueState, type WatcherQueueState } from "./watcher-queue-state.ts";

/** The callbacks through which a watcher notifies its stream. */
export interface WatcherOwner {
  /** Called when the watcher may have fallen behind. */
  onBehind(watcher: Watcher): void;
  /** Called when a compaction has canceled the watcher, just before its client is notified. */
  onCompacted(watcher: Watcher): void;
  /** Called when the watcher cannot get its events, because a record is unreadable. */
  onUnreadable(watcher: Watcher): void;
  /** Returns the size of the previous values that the stream would add to these events. */
  previousValueBytes(events: readonly Event[]): number;
}

interface WatcherOptions {
  readonly id: bigint;
  readonly request: WatchCreateRequest;
  readonly keys: RequestKeyRange;
  readonly currentRevision: Revision;
  readonly bytes: number;
  readonly counted: CountedWatch | undefined;
}

/** One watcher of a stream. It receives events from the watch hub and puts them in the stream's queue. */
export class Watcher implements WatchSink {
  readonly queueState: WatcherQueueState;
  readonly #queue: WatchQueue;
  /** Whether the watcher is new or has received events since the last progress notification was due. */
  hasRecentResponse = true;
  /** The memory that this watcher uses. */
  readonly bytes: number;
  /** The revision from which the client would resume, or an earlier one if the client has requested progress. */
  resumeRevision: Revision = 0;
  handle: WatchHandle | undefined;
  readonly #owner: WatcherOwner;
  readonly #wantsProgress: boolean;
  readonly #wantsPreviousValues: boolean;
  /** The watcher's place in the accounts of the policy, if it has one. */
  #counted: CountedWatch | undefined;

  constructor(
    queue: WatchQueue,
    owner: WatcherOwner,
    { id, request, keys, currentRevision, bytes, counted }: WatcherOptions,
  ) {
    this.queueState = createWatcherQueueState(id, request, keys, currentRevision);
    this.#queue = queue;
    this.bytes = bytes;
    this.#wantsProgress = request.progressNotify;
    this.#owner = owner;
    this.#wantsPreviousValues = request.prevKv;
    this.#counted = counted;
  }

  get isDueForProgress(): boolean {
    return this.#wantsProgress && !this.hasRecentResponse;
  }

  hasMemoryFor(events: readonly Event[], revision: Revision): boolean {
    return this.#queue.accepts(events, revision);
  }

  deliver(events: readonly Event[], revision: Revision, headerRevision: Revision): boolean {
    this.resumeRevision = revision + 1;
    this.hasRecentResponse = true;
    this.#queue.pushEvents(this.queueState, events, headerRevision);
    if (!this.#counted) return this.#queue.hasCapacity;
    const source = this.queueState.historyBatch ? "history" : "live";
    const previousBytes =
      source === "history" && this.#wantsPreviousValues ? this.#owner.previousValueBytes(events) : 0;
    this.#counted.countEvents(totalEventBytes(events) + previousBytes, source);
    return this.#queue.hasCapacity && (source === "live" || this.#counted.mayReadHistory);
  }

  deliverStored(events: StoredRevision, revision: Revision, headerRevision: Revision): void {
    this.resumeRevision = revision + 1;
    this.hasRecentResponse = true;
    this.#queue.pushStored(this.queueState, events, headerRevision);
    this.#counted?.countEvents(events.bytes, "history");
  }

  /** Stops counting this watcher against the policy's limits. */
  releaseLimits(): void {
    this.#counted?.release();
    this.#counted = undefined;
  }

  onDeferred(): void {
    this.#queue.onDeferred(this.queueState);
  }

  onBehind(): void {
    this.#owner.onBehind(this);
  }

  onCatchUpPass(state: "begun" | "ended"): void {
    this.#queue.endHistoryScan(this.queueState);
    if (state === "begun") this.#queue.beginHistoryScan(this.queueState);
  }

  onCompacted(compactRevision: Revision): void {
    this.#owner.onCompacted(this);
    this.#queue.push({ watchId: this.queueState.id, canceled: true, compactRevision: BigInt(compactRevision) }, 0);
  }

  onUnreadable(): void {
    this.#queue.endHistoryScan(this.queueState);
    this.#owner.onUnreadable(this);
  }

  isReady(): boolean {
    return this.#queue.isReadyForHistory && this.#counted?.mayReadHistory !== false;
  }
}
