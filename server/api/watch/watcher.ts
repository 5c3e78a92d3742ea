import type { Revision } from "../../base/ids.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import type { WatchCreateRequest } from "../../proto/gen/rpc_pb.js";
import type { WatchHandle, WatchSink } from "../../replica/store/watchers.ts";
import { makeVoice, type WatchQueue, type WatchVoice } from "./watch-queue.ts";

/** What a stream wants to know of its watchers. */
export interface WatchKeeper {
  /** It may not have seen everything. */
  onBehind(watch: Watcher): void;
  /** It is no more, which its client is told next. */
  onCompacted(watch: Watcher): void;
}

/** One watcher of a stream. It receives events from the watch hub and puts them in the stream's queue. */
export class Watcher implements WatchSink {
  readonly voice: WatchVoice;
  readonly #queue: WatchQueue;
  /** Something was sent since the last progress notification was due. */
  isFresh = true;
  /** The memory that it takes. */
  readonly bytes: number;
  readonly wantsProgress: boolean;
  handle: WatchHandle | undefined;
  readonly #keeper: WatchKeeper;

  constructor(
    queue: WatchQueue,
    keeper: WatchKeeper,
    { id, request, bytes }: { readonly id: bigint; readonly request: WatchCreateRequest; readonly bytes: number },
  ) {
    this.voice = makeVoice(id, request);
    this.#queue = queue;
    this.bytes = bytes;
    this.wantsProgress = request.progressNotify;
    this.#keeper = keeper;
  }

  deliver(events: readonly Event[], _revision: Revision, headerRevision: Revision): boolean {
    this.isFresh = true;
    this.#queue.pushEvents(this.voice, events, headerRevision);
    return this.#queue.takesEvents;
  }

  onBehind(): void {
    this.#keeper.onBehind(this);
  }

  onPass(state: "begun" | "ended"): void {
    this.#queue.endPass(this.voice);
    if (state === "begun") this.#queue.beginPass(this.voice);
  }

  onCompacted(compactRevision: Revision): void {
    this.#keeper.onCompacted(this);
    this.#queue.push({ watchId: this.voice.id, canceled: true, compactRevision: BigInt(compactRevision) }, 0);
  }

  isReady(): boolean {
    return this.#queue.hasMuchRoom;
  }
}
