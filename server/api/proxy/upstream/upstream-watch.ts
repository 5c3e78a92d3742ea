import { create } from "@bufbuild/protobuf";
import { messageOf } from "../../../lib/base/message-of.ts";
import {
  Watch,
  WatchRequestSchema,
  WatchResponseSchema,
  type WatchRequest,
  type WatchResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { faultStatus } from "../../../lib/rpc/fault-status.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { pause } from "../../../lib/timers/pause.ts";
import type { KeyInterval, KeyNamespace } from "../keys/key-namespace.ts";
import { originWith, type Origin, type Upstream, type UpstreamStream } from "./upstream.ts";
import type { WatchSource } from "../watch/watch-broadcast.ts";
import type { OpenWatch, WatchSink } from "../watch/watch-ranges.ts";

/** The delay before a watch whose member failed is resumed on another member. */
const RESUME_PAUSE_MS = 100;
/** Other calls also advance the round-robin, so a watch needs several rounds to be sure that it has tried each endpoint. */
const ATTEMPTS_PER_ENDPOINT = 10;

/**
 * Returns a function that opens watches on the cluster. If its member fails, a watch resumes on another member from
 * where it stopped.
 *
 * If `requirement` is "a leader", a watch also moves away from a member that has no leader, because it would receive no
 * events there. With "no leader", the watch does not require a leader.
 */
export function upstreamWatches(
  upstream: Upstream,
  namespace: KeyNamespace | undefined,
  requirement: "a leader" | "no leader" = "no leader",
): OpenWatch {
  return (keys, token, sink) => {
    const origin = originWith({ token, hasleader: requirement === "a leader" ? "true" : undefined });
    const watch = new UpstreamWatch(upstream, namespace, origin, sink);
    void watch.run(namespace?.interval(keys) ?? keys);
    return watch;
  };
}

class UpstreamWatch implements WatchSource {
  readonly #upstream: Upstream;
  readonly #namespace: KeyNamespace | undefined;
  readonly #origin: Origin;
  readonly #sink: WatchSink;
  #isClosed = false;
  #isCreated = false;
  /** How often a member with damaged data has canceled the watch since its last event. */
  #damagedMembers = 0;
  #stream: UpstreamStream<WatchRequest, WatchResponse> | undefined;

  constructor(upstream: Upstream, namespace: KeyNamespace | undefined, origin: Origin, sink: WatchSink) {
    this.#upstream = upstream;
    this.#namespace = namespace;
    this.#origin = origin;
    this.#sink = sink;
  }

  close(): void {
    this.#isClosed = true;
    this.#stream?.cancel();
  }

  requestProgress(): void {
    this.#stream?.send(create(WatchRequestSchema, { requestUnion: { case: "progressRequest", value: {} } }));
  }

  async run(keys: KeyInterval): Promise<void> {
    // Yield first, so that the caller has the watch object before any response is delivered.
    await Promise.resolve();
    while (!this.#isClosed) {
      try {
        await this.#watchOnce(keys);
      } catch (error) {
        if (this.#isClosed) return;
        if (!isTransient(error)) {
          this.#fail(error);
          return;
        }
      }
      this.#stream = undefined;
      await pause(RESUME_PAUSE_MS);
    }
  }

  /** Delivers the responses of one upstream stream until that stream ends or the watch is closed. */
  async #watchOnce({ key, rangeEnd }: KeyInterval): Promise<void> {
    if (this.#isClosed) return;
    const stream = this.#upstream.duplex(Watch.method.watch, this.#origin);
    this.#stream = stream;
    const startRevision = this.#sink.nextRevision;
    const createRequest = { key, rangeEnd, startRevision, progressNotify: true, prevKv: true };
    stream.send(create(WatchRequestSchema, { requestUnion: { case: "createRequest", value: createRequest } }));
    for await (const response of stream) {
      if (this.#isClosed) return;
      const isDamaged = response.canceled && response.cancelReason === faultStatus.damaged[1];
      if (isDamaged && ++this.#damagedMembers < this.#upstream.endpoints.length * ATTEMPTS_PER_ENDPOINT) return;
      if (response.events.length > 0) this.#damagedMembers = 0;
      this.#deliver(response);
    }
  }

  #deliver(response: WatchResponse): void {
    // The clients of a resumed watch have already received its "created" response.
    if (response.created && !response.canceled && this.#isCreated) return;
    this.#isCreated ||= response.created;
    this.#namespace?.stripEvents(response.events);
    this.#sink.deliver(response);
  }

  #fail(error: unknown): void {
    const cancelReason = messageOf(error);
    // A revocation has the form of a refused creation, because the member would refuse a new watch too.
    const created = !this.#isCreated || (error instanceof RpcError && error.code === Code.PERMISSION_DENIED);
    this.#sink.deliver(create(WatchResponseSchema, { created, canceled: true, cancelReason }));
  }
}

/** Checks whether a retry may help, because the member is unreachable or has no leader. */
function isTransient(error: unknown): boolean {
  return error instanceof RpcError && (error.code === Code.UNAVAILABLE || error.code === Code.INTERNAL);
}
