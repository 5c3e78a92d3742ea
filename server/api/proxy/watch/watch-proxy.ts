import { create } from "@bufbuild/protobuf";
import {
  RangeRequestSchema,
  ResponseHeaderSchema,
  WatchCreateRequest_FilterType as FilterType,
  type Watch,
  type WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import type { Logger } from "../../../lib/ports/logger.ts";
import { followsRedirects } from "../../../lib/rpc/follows-redirects.ts";
import type { Implementation, StreamCall } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { tokenOf } from "../../../lib/rpc/token-of.ts";
import { byteString } from "../../../lib/base/byte-string.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { Fifo } from "../../../lib/base/fifo.ts";
import { IdMap } from "../../../lib/base/id-map.ts";
import { pause } from "../../../lib/timers/pause.ts";
import { isOpenEnded } from "../keys/key-namespace.ts";
import type { LeaderWatch } from "../upstream/leader-watch.ts";
import { originWith } from "../upstream/upstream.ts";
import type { UpstreamKv } from "../upstream/upstream-kv.ts";
import type { WatchRanges } from "./watch-ranges.ts";
import { WatchReceiver, type WatchNotification } from "./watch-receiver.ts";

/**
 * The maximum number of responses that are queued for a client that is not reading them. Beyond this limit, the proxy
 * closes the stream, and the client resumes from its last revision.
 */
const MAX_QUEUED_RESPONSES = 8192;
/**
 * The corresponding limit in bytes. A queued event keeps its whole upstream message in memory, so the size of that
 * message counts toward the limit.
 */
const MAX_QUEUED_BYTES = 64 * 1024 * 1024;
/** How long a stream that must be opened again waits for the progress of its watchers. */
const PROGRESS_TIMEOUT_MS = 1000;
/** The watch ID in responses that belong to no watcher. */
const NO_WATCH_ID = -1n;

/** The dependencies of the proxy's Watch service. */
export interface WatchProxyDependencies {
  readonly ranges: WatchRanges;
  /** Used to check a new watcher's token, which may have expired since it opened the watch that the watcher joins. */
  readonly kv: UpstreamKv;
  readonly leader: LeaderWatch;
  readonly logger: Logger;
}

/** Creates the proxy's Watch service, which shares upstream watches among clients. */
export function watchProxy(dependencies: WatchProxyDependencies): Implementation<typeof Watch> {
  return {
    async watch(call) {
      const stream = new ProxyWatchStream(dependencies, call);
      const guard = dependencies.leader.guard(call);
      try {
        await Promise.race([stream.serve(), stream.ended, ...(guard ? [guard.lost] : [])]);
      } finally {
        guard?.stop();
        stream.close();
      }
    },
  };
}

type Call = StreamCall<WatchRequest, WatchResponse>;

/** The watchers of one client stream, and the queue of their responses. */
class ProxyWatchStream {
  /** Resolves when the client cancels the stream. Rejects if the proxy must close it. */
  readonly ended: Promise<void>;
  readonly #dependencies: WatchProxyDependencies;
  readonly #call: Call;
  #receivers = new IdMap<WatchReceiver>();
  readonly #endResolvers: PromiseWithResolvers<void>;
  readonly #queue = new Fifo<{ readonly response: WatchResponse; readonly bytes: number }>();
  #queuedBytes = 0;
  /**
   * The buffers of the upstream messages that have been counted toward `MAX_QUEUED_BYTES`. Many watchers on a stream
   * may reference the same message, which is counted only once.
   */
  readonly #countedBuffers = new WeakSet<ArrayBufferLike>();
  #isSending = false;
  #sending: Promise<void> | undefined;
  #isEnding = false;
  #isClosed = false;
  #nextId = 0n;

  constructor(dependencies: WatchProxyDependencies, call: Call) {
    this.#dependencies = dependencies;
    this.#call = call;
    this.#endResolvers = Promise.withResolvers<void>();
    this.ended = this.#endResolvers.promise;
    // Avoid an unhandled rejection if the caller has stopped waiting.
    this.ended.catch(() => undefined);
    call.onCancelled(() => {
      this.#endResolvers.resolve();
    });
  }

  /** Handles requests until the client stops sending. Its watchers keep running until the stream ends. */
  async serve(): Promise<void> {
    for await (const { requestUnion } of this.#call.requests) {
      switch (requestUnion.case) {
        case "createRequest":
          await this.#create(requestUnion.value);
          break;
        case "cancelRequest":
          this.#cancel(requestUnion.value.watchId);
          break;
        case "progressRequest":
        case undefined:
          this.#dependencies.logger.error("not supported request type by gRPC proxy", {
            request: requestUnion.case ?? "unknown",
          });
          break;
      }
    }
    await this.ended;
  }

  close(): void {
    this.#isClosed = true;
    for (const receiver of this.#receivers.values()) this.#dependencies.ranges.remove(receiver);
    this.#receivers = new IdMap();
    this.#queue.clear();
  }

  async #create(request: WatchCreateRequest): Promise<void> {
    const refusal = this.#validateRequest(request) ?? (await this.#checkPermission(request));
    if (this.#isClosed) return;
    if (refusal !== undefined) {
      const header = create(ResponseHeaderSchema);
      this.#push(NO_WATCH_ID, { header, created: true, canceled: true, cancelReason: refusal });
      return;
    }
    const id = request.watchId === 0n ? this.#allocateId() : request.watchId;
    const options = {
      startRevision: request.startRevision,
      progressNotify: request.progressNotify,
      includePrevKv: request.prevKv,
      noPut: request.filters.includes(FilterType.NOPUT),
      noDelete: request.filters.includes(FilterType.NODELETE),
    };
    const receiver = new WatchReceiver(options, (notification) => {
      if (notification.isRevoked && followsRedirects(this.#call)) {
        if (!this.#isEnding) this.#endForResume(receiver).catch(this.#endResolvers.reject);
        return;
      }
      if (notification.canceled) this.#receivers.delete(id);
      this.#push(id, notification);
    });
    this.#receivers.set(id, receiver);
    this.#dependencies.ranges.add(request, receiver, tokenOf(this.#call));
  }

  /**
   * Ends the stream, so that its client logs in and creates each watcher again. etcd's Go client reports a refused
   * creation, but drops the reason for a cancellation. Each watcher first gets a recent revision to resume from.
   */
  async #endForResume(revoked: WatchReceiver): Promise<void> {
    this.#isEnding = true;
    const others = [...this.#receivers.values()].filter((receiver) => receiver !== revoked);
    const progress = Promise.all(others.map((receiver) => receiver.nextProgress()));
    for (const receiver of others) this.#dependencies.ranges.requestProgress(receiver);
    await Promise.race([progress, pause(PROGRESS_TIMEOUT_MS)]);
    for (const receiver of this.#receivers.values()) {
      this.#dependencies.ranges.remove(receiver);
      receiver.notifyPosition();
    }
    await this.#sending;
    throw new DomainError("watch-revoked");
  }

  #cancel(id: bigint): void {
    const receiver = this.#receivers.get(id);
    if (!receiver) return;
    this.#receivers.delete(id);
    this.#dependencies.ranges.remove(receiver);
    const header = receiver.lastHeader ?? create(ResponseHeaderSchema);
    this.#push(id, { header, canceled: true });
  }

  #validateRequest({ key, rangeEnd, startRevision, watchId }: WatchCreateRequest): string | undefined {
    if (startRevision < 0n) return "etcdserver: mvcc: required revision has been compacted";
    const isEmpty = rangeEnd.length > 0 && !isOpenEnded(rangeEnd) && byteString(rangeEnd) <= byteString(key);
    if (isEmpty) return "mvcc: watcher range is empty";
    if (watchId !== 0n && this.#receivers.has(watchId)) {
      return "mvcc: duplicate watch ID provided on the WatchStream";
    }
    return undefined;
  }

  /**
   * Checks permission by reading the same keys. Returns the cluster's error message, or undefined if the read is
   * allowed.
   */
  async #checkPermission({ key, rangeEnd }: WatchCreateRequest): Promise<string | undefined> {
    // An empty key means all keys for a watch, but is invalid for a read.
    const keys = key.length === 0 ? { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) } : { key, rangeEnd };
    const rangeRequest = create(RangeRequestSchema, { ...keys, serializable: true, countOnly: true, limit: 1n });
    try {
      // Do not pass the stream's own call as the call context. A stream may create any number of watches, and each
      // check would leave a cancellation callback on that call.
      await this.#dependencies.kv.range(rangeRequest, originWith({ token: tokenOf(this.#call) }));
      return undefined;
    } catch (error) {
      if (error instanceof RpcError) return error.message;
      throw error;
    }
  }

  #allocateId(): bigint {
    while (this.#receivers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #push(
    watchId: bigint,
    {
      header,
      created = false,
      canceled = false,
      compactRevision = 0n,
      cancelReason = "",
      events = [],
    }: WatchNotification,
  ): void {
    if (this.#isClosed) return;
    const response: WatchResponse = {
      $typeName: "etcdserverpb.WatchResponse",
      header,
      watchId,
      created,
      canceled,
      compactRevision,
      cancelReason,
      fragment: false,
      events,
    };
    const isFull = this.#queue.length >= MAX_QUEUED_RESPONSES || this.#queuedBytes > MAX_QUEUED_BYTES;
    const bytes = this.#countNewBytes(response);
    this.#queue.push({ response, bytes });
    this.#queuedBytes += bytes;
    if (isFull) {
      this.#dependencies.logger.error("closed a watch stream because its client does not read its responses", {
        queued: this.#queue.length,
      });
      this.#endResolvers.reject(
        new RpcError(Code.UNAVAILABLE, "grpc proxy: the client does not read its watch responses"),
      );
      return;
    }
    if (!this.#isSending) this.#sending = this.#send().catch((error: unknown) => this.#endResolvers.reject(error));
  }

  #countNewBytes({ events }: WatchResponse): number {
    let bytes = 0;
    for (const { kv } of events) {
      const buffer = kv?.key.buffer;
      if (!buffer || this.#countedBuffers.has(buffer)) continue;
      this.#countedBuffers.add(buffer);
      bytes += buffer.byteLength;
    }
    return bytes;
  }

  async #send(): Promise<void> {
    this.#isSending = true;
    for (let next = this.#queue.take(); next !== undefined; next = this.#queue.take()) {
      this.#queuedBytes -= next.bytes;
      if (!this.#call.send(next.response)) await this.#call.drained();
    }
    this.#isSending = false;
  }
}
