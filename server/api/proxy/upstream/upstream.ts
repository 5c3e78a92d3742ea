import type { DescMessage, DescMethod, MessageShape } from "@bufbuild/protobuf";
import { Metadata } from "@grpc/grpc-js";
import { must } from "../../../lib/base/assert.ts";
import { iterateResponses, toRpcError } from "../../../client/iterate-responses.ts";
import { methodCodec } from "../../../client/calls.ts";
import { mayRetry } from "../../../client/retry.ts";
import type { CallContext } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { pause } from "../../../lib/timers/pause.ts";
import { UpstreamChannel, type ChannelSettings } from "./upstream-channel.ts";

/**
 * The client call on whose behalf the cluster is called. Its credentials are forwarded, and canceling it cancels the
 * upstream call.
 */
export type Origin = Pick<CallContext, "metadata" | "onCancelled">;

/** The responses of an upstream stream. Leaving the loop or calling `cancel` ends the call. */
export interface UpstreamResponses<Response> extends AsyncIterable<Response> {
  cancel(): void;
}

/** A bidirectional stream to the cluster. */
export interface UpstreamStream<Request, Response> extends UpstreamResponses<Response> {
  send(request: Request): void;
}

/** One method of a generated service, such as `KV.method.range`. */
export type Method<Kind extends DescMethod["methodKind"], I extends DescMessage, O extends DescMessage> = DescMethod & {
  readonly methodKind: Kind;
  readonly input: I;
  readonly output: O;
};

/**
 * The metadata that is forwarded to the cluster: the caller's credentials, and whether it requires a leader. The
 * maintenance mark is not forwarded, because the proxy's certificate may be root's.
 */
const FORWARDED_METADATA = ["token", "authorization", "hasleader"] as const;
/** The maximum number of attempts at a unary call. etcd's client has the same limit. */
const MAX_ATTEMPTS = 100;
/** The delay after each round of attempts on all endpoints (etcd's backoffWaitBetween). */
const ROUND_PAUSE_MS = 25;
/** How long to wait for any of several endpoints to connect, and how often to check. */
const CONNECT_TIMEOUT_MS = 1000;
const CONNECT_POLL_MS = 20;

/** The origin of the proxy's own calls. It has no credentials and is never canceled. */
export const NO_ORIGIN: Origin = { metadata: () => undefined, onCancelled: () => undefined };

/**
 * Creates an origin that has the given metadata and is never canceled. Use it for an upstream call that outlives a
 * client's call, or that several clients share.
 */
export function originWith(metadata: Readonly<Record<string, string | undefined>>): Origin {
  return { metadata: (key) => metadata[key], onCancelled: () => undefined };
}

/** A client for the cluster behind the proxy. Calls are distributed round-robin over the connected endpoints. */
export class Upstream {
  readonly #settings: ChannelSettings;
  #channels: readonly UpstreamChannel[];
  #nextIndex = 0;

  constructor(endpoints: readonly string[], settings: ChannelSettings) {
    this.#settings = settings;
    this.#channels = endpoints.map((endpoint) => new UpstreamChannel(endpoint, settings));
    for (const channel of this.#channels) void channel.isReady;
  }

  get endpoints(): readonly string[] {
    return this.#channels.map(({ endpoint }) => endpoint);
  }

  /** Uses these endpoints for new calls. Calls in flight on removed endpoints run to completion. */
  replaceEndpoints(endpoints: readonly string[]): void {
    const previous = new Map(this.#channels.map((channel) => [channel.endpoint, channel]));
    this.#channels = endpoints.map(
      (endpoint) => previous.get(endpoint) ?? new UpstreamChannel(endpoint, this.#settings),
    );
    const retained = new Set(this.#channels);
    for (const channel of previous.values()) if (!retained.has(channel)) channel.close();
  }

  /**
   * Makes a unary call with retries. A read is retried on each endpoint in turn. A write is retried only if it cannot
   * have taken effect: it was never sent, or a learner rejected it.
   */
  unary<I extends DescMessage, O extends DescMessage>(
    method: Method<"unary", I, O>,
    request: MessageShape<I>,
    origin: Origin = NO_ORIGIN,
  ): Promise<MessageShape<O>> {
    return this.call(methodCodec(method), request, origin);
  }

  /** Works like `unary`, with the caller's own codec. */
  async call<Request, Response>(
    codec: UnaryCodec<Request, Response>,
    request: Request,
    origin: Origin,
  ): Promise<Response> {
    const cancellation = trackCancellation(origin);
    for (let attempt = 1; ; attempt++) {
      const channel = await this.#pickChannel();
      try {
        return await callOnce(channel, codec, request, forwardedMetadata(origin), cancellation);
      } catch (error) {
        if (!(error instanceof RpcError) || attempt >= MAX_ATTEMPTS || cancellation.isCancelled) throw error;
        const hasTriedAllEndpoints = attempt >= this.#channels.length;
        // The deadline that expired was set by the caller or by the cluster, so there is no time left to retry.
        if (error.code === Code.DEADLINE_EXCEEDED || !mayRetry(codec.path, error, hasTriedAllEndpoints)) throw error;
        if (attempt % this.#channels.length === 0) await pause(ROUND_PAUSE_MS);
      }
    }
  }

  /** Opens a server stream on one endpoint. It is not retried: the caller handles failures. */
  serverStream<I extends DescMessage, O extends DescMessage>(
    method: Method<"server_streaming", I, O>,
    request: MessageShape<I>,
    origin: Origin = NO_ORIGIN,
  ): UpstreamResponses<MessageShape<O>> {
    const { path, encode, decode } = methodCodec(method);
    const call = this.#nextChannel().grpc.makeServerStreamRequest(
      path,
      encode,
      decode,
      request,
      forwardedMetadata(origin),
    );
    origin.onCancelled(() => {
      call.cancel();
    });
    return { cancel: () => call.cancel(), [Symbol.asyncIterator]: iterateResponses<MessageShape<O>>(call) };
  }

  /** Opens a bidirectional stream on one endpoint. It is not retried: the caller handles failures. */
  duplex<I extends DescMessage, O extends DescMessage>(
    method: Method<"bidi_streaming", I, O>,
    origin: Origin = NO_ORIGIN,
  ): UpstreamStream<MessageShape<I>, MessageShape<O>> {
    const { path, encode, decode } = methodCodec(method);
    const call = this.#nextChannel().grpc.makeBidiStreamRequest(path, encode, decode, forwardedMetadata(origin));
    return {
      send: (request) => {
        call.write(request);
      },
      cancel: () => call.cancel(),
      [Symbol.asyncIterator]: iterateResponses<MessageShape<O>>(call),
    };
  }

  close(): void {
    for (const channel of this.#channels) channel.close();
  }

  /**
   * Picks the next channel. With several endpoints, it first waits briefly until any of them is connected, because an
   * unconnected endpoint may never respond.
   */
  async #pickChannel(): Promise<UpstreamChannel> {
    const deadline = performance.now() + CONNECT_TIMEOUT_MS;
    while (this.#channels.length > 1 && performance.now() < deadline) {
      if (this.#channels.some(({ isReady }) => isReady) || this.#channels.every(({ isUnreachable }) => isUnreachable))
        break;
      await pause(CONNECT_POLL_MS);
    }
    return this.#nextChannel();
  }

  #nextChannel(): UpstreamChannel {
    const count = this.#channels.length;
    const rotated = this.#channels.map((_, offset) => must(this.#channels[(this.#nextIndex + offset) % count]));
    const channel = rotated.find(({ isReady }) => isReady) ?? must(rotated[0], "there is an endpoint");
    this.#nextIndex = (this.#channels.indexOf(channel) + 1) % count;
    return channel;
  }
}

/** The cancellation state of a client call, shared by its successive upstream attempts. */
interface Cancellation {
  isCancelled: boolean;
  cancel: () => void;
}

function trackCancellation(origin: Origin): Cancellation {
  const cancellation: Cancellation = { isCancelled: false, cancel: () => undefined };
  origin.onCancelled(() => {
    cancellation.isCancelled = true;
    cancellation.cancel();
  });
  return cancellation;
}

interface UnaryCodec<Request, Response> {
  readonly path: string;
  readonly encode: (request: Request) => Buffer;
  readonly decode: (bytes: Buffer) => Response;
}

function callOnce<Request, Response>(
  { grpc }: UpstreamChannel,
  { path, encode, decode }: UnaryCodec<Request, Response>,
  request: Request,
  metadata: Metadata,
  cancellation: Cancellation,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const call = grpc.makeUnaryRequest(path, encode, decode, request, metadata, (error, response) => {
      if (error) reject(toRpcError(error));
      else resolve(response as Response);
    });
    cancellation.cancel = () => {
      call.cancel();
    };
    // The caller may have canceled during the wait for a connection.
    if (cancellation.isCancelled) call.cancel();
  });
}

function forwardedMetadata(origin: Origin): Metadata {
  const forwarded = new Metadata();
  for (const key of FORWARDED_METADATA) {
    const value = origin.metadata(key);
    if (value !== undefined) forwarded.set(key, value);
  }
  return forwarded;
}
