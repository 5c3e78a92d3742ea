import { create } from "@bufbuild/protobuf";
import { byteString } from "../../../lib/base/byte-string.ts";
import { must } from "../../../lib/base/assert.ts";
import { LargeMap } from "../../../lib/base/large-map.ts";
import { WatchResponseSchema, type ResponseHeader, type WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";
import type { KeyInterval } from "../keys/key-namespace.ts";
import { WatchBroadcast, type WatchSource } from "./watch-broadcast.ts";
import type { WatchReceiver } from "./watch-receiver.ts";

/**
 * A broadcast is one upstream watch and the watchers (receivers) that share it. A broadcast with at least this many
 * receivers is not merged into another (etcd's maxCoalesceReceivers).
 */
const MAX_COALESCE_RECEIVERS = 5;

/** The receiver of an upstream watch's responses. */
export interface WatchSink {
  /** The revision to resume from if the watch must be reopened. */
  readonly nextRevision: bigint;
  deliver(response: WatchResponse): void;
}

/** Opens an upstream watch. */
export type OpenWatch = (keys: KeyInterval, token: string | undefined, sink: WatchSink) => WatchSource;

interface Subscription {
  readonly range: string;
  readonly keys: KeyInterval;
  readonly token: string | undefined;
  broadcast: WatchBroadcast;
}

/**
 * Groups the watchers of all clients by key range and token, and serves them with as few upstream watches as possible.
 * Only a watch that has a client's own token ends when that client loses its permission.
 */
export class WatchRanges {
  readonly #open: OpenWatch;
  readonly #broadcasts = new LargeMap<Set<WatchBroadcast>>();
  readonly #subscriptions = new Map<WatchReceiver, Subscription>();
  #coalescedEventCount = 0;

  constructor(open: OpenWatch) {
    this.#open = open;
  }

  /** The number of watchers that do not need their own upstream watch. */
  get coalescedWatchers(): number {
    let upstreamCount = 0;
    for (const broadcasts of this.#broadcasts.values()) upstreamCount += broadcasts.size;
    return this.#subscriptions.size - upstreamCount;
  }

  /** The number of responses that sharing has saved. An upstream response with n receivers adds n - 1. */
  get coalescedEvents(): number {
    return this.#coalescedEventCount;
  }

  add(keys: KeyInterval, receiver: WatchReceiver, token: string | undefined): void {
    const range = `${token ?? ""}\n${String(keys.key.length)}\n${byteString(keys.key)}${byteString(keys.rangeEnd)}`;
    const broadcasts = this.#broadcasts.get(range) ?? new Set<WatchBroadcast>();
    this.#broadcasts.set(range, broadcasts);
    for (const broadcast of broadcasts) {
      if (!broadcast.admit(receiver, createdResponse)) continue;
      this.#subscriptions.set(receiver, { range, keys, token, broadcast });
      return;
    }
    const newBroadcast = new WatchBroadcast(receiver, (broadcast) =>
      this.#open(keys, token, {
        get nextRevision() {
          return broadcast.nextRevision;
        },
        deliver: (response) => {
          this.#deliver(range, broadcast, response);
        },
      }),
    );
    broadcasts.add(newBroadcast);
    this.#subscriptions.set(receiver, { range, keys, token, broadcast: newBroadcast });
  }

  /** Removes a watcher. An unknown watcher is ignored. */
  remove(receiver: WatchReceiver): void {
    const subscription = this.#subscriptions.get(receiver);
    if (!subscription) return;
    this.#subscriptions.delete(receiver);
    subscription.broadcast.receivers.delete(receiver);
    if (subscription.broadcast.receivers.size === 0) this.#closeBroadcast(subscription.range, subscription.broadcast);
  }

  requestProgress(receiver: WatchReceiver): void {
    this.#subscriptions.get(receiver)?.broadcast.requestProgress();
  }

  #deliver(range: string, broadcast: WatchBroadcast, response: WatchResponse): void {
    this.#coalescedEventCount += Math.max(0, broadcast.receivers.size - 1);
    if (response.canceled) return this.#cancel(range, broadcast, response);
    broadcast.deliver(response);
    this.#coalesce(range, broadcast);
  }

  /**
   * Handles the cluster's cancellation of a watch. After a compaction, the watchers that need no compacted revision and
   * are ahead of the broadcast move to another one.
   */
  #cancel(range: string, broadcast: WatchBroadcast, response: WatchResponse): void {
    const { compactRevision } = response;
    const unaffected = new Map<WatchReceiver, Subscription>();
    for (const receiver of broadcast.receivers) {
      const subscription = must(this.#subscriptions.get(receiver));
      const isPastCompaction =
        receiver.nextRevision >= compactRevision && receiver.nextRevision > broadcast.nextRevision;
      if (compactRevision > 0n && isPastCompaction) {
        unaffected.set(receiver, subscription);
        broadcast.receivers.delete(receiver);
      }
      // Unregister the watchers before they are notified.
      this.#subscriptions.delete(receiver);
    }
    this.#closeBroadcast(range, broadcast);
    for (const [receiver, { keys, token }] of unaffected) this.add(keys, receiver, token);
    broadcast.deliver(response);
  }

  /** Moves the watchers of a broadcast to another one at the same revision, and closes the emptied broadcast. */
  #coalesce(range: string, broadcast: WatchBroadcast): void {
    const { size } = broadcast.receivers;
    if (size === 0 || size >= MAX_COALESCE_RECEIVERS) return;
    for (const other of must(this.#broadcasts.get(range))) {
      const moved = [...broadcast.receivers];
      if (other === broadcast || !other.absorb(broadcast)) continue;
      for (const receiver of moved) must(this.#subscriptions.get(receiver)).broadcast = other;
      this.#closeBroadcast(range, broadcast);
      return;
    }
  }

  #closeBroadcast(range: string, broadcast: WatchBroadcast): void {
    const broadcasts = this.#broadcasts.get(range);
    broadcasts?.delete(broadcast);
    if (broadcasts?.size === 0) this.#broadcasts.delete(range);
    broadcast.close();
  }
}

function createdResponse(header: ResponseHeader | undefined): WatchResponse {
  return create(WatchResponseSchema, { ...(header && { header }), created: true });
}
