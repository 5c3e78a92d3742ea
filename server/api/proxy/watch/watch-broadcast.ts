import { FROM_NOW_ON, nextRevisionAfter } from "../../../client/watch-position.ts";
import type { ResponseHeader, WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";
import type { WatchReceiver } from "./watch-receiver.ts";

/** A handle to an upstream watch. */
export interface WatchSource {
  /** Closes the upstream watch. No more responses are delivered. */
  close(): void;
  /** Asks the member for a progress notification. It sends none for a watch that is behind. */
  requestProgress(): void;
}

/** One upstream watch and the watchers that share it. Its current revision determines which watchers may join. */
export class WatchBroadcast {
  readonly receivers = new Set<WatchReceiver>();
  readonly #source: WatchSource;
  #nextRevision: bigint;
  #responseCount = 0;
  #lastHeader: ResponseHeader | undefined;

  constructor(firstReceiver: WatchReceiver, open: (broadcast: WatchBroadcast) => WatchSource) {
    this.#nextRevision = firstReceiver.nextRevision;
    this.receivers.add(firstReceiver);
    this.#source = open(this);
  }

  /**
   * The next revision that the watch will deliver. For a watch without a start revision, this is the placeholder
   * `FROM_NOW_ON` until its first response.
   */
  get nextRevision(): bigint {
    return this.#nextRevision;
  }

  get hasReceivedResponse(): boolean {
    return this.#responseCount > 0;
  }

  /** Delivers an upstream response to all receivers. */
  deliver(response: WatchResponse): void {
    this.#nextRevision = nextRevisionAfter(response, this.#nextRevision);
    this.#responseCount++;
    this.#lastHeader = response.header ?? this.#lastHeader;
    for (const receiver of this.receivers) receiver.receive(response);
  }

  /**
   * Adds a watcher, unless the watcher may need events from before the broadcast's next revision. Returns whether it
   * was added.
   */
  admit(receiver: WatchReceiver, createdResponse: (header: ResponseHeader | undefined) => WatchResponse): boolean {
    const { nextRevision } = receiver;
    // A broadcast that starts at the current revision may miss events for a watcher with an explicit start revision.
    const startsAtCurrentRevision = this.#nextRevision === FROM_NOW_ON;
    const mayMissEvents =
      this.#nextRevision > nextRevision || (startsAtCurrentRevision && nextRevision !== FROM_NOW_ON);
    if (mayMissEvents) return false;
    this.receivers.add(receiver);
    // The cluster has already sent its "created" response, so a late watcher gets one from the proxy.
    if (this.hasReceivedResponse) receiver.receive(createdResponse(this.#lastHeader));
    return true;
  }

  /**
   * Moves the receivers of another broadcast to this one, and returns whether it did. This broadcast must have received
   * a response, and both must be at the same revision. Receivers that joined a broadcast that is still reading history
   * would have to wait, and a compaction could cancel them.
   */
  absorb(other: WatchBroadcast): boolean {
    if (!this.hasReceivedResponse || other.nextRevision !== this.#nextRevision) return false;
    for (const receiver of other.receivers) this.receivers.add(receiver);
    other.receivers.clear();
    return true;
  }

  requestProgress(): void {
    this.#source.requestProgress();
  }

  close(): void {
    this.#source.close();
  }
}
