import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Metadata, type Client as Channel, type ClientDuplexStream } from "@grpc/grpc-js";
import { asBuffer } from "../lib/base/bytes.ts";
import { LINGER_MARK, REDIRECT_MARK } from "../lib/rpc/redirect-mark.ts";
import { Code, RpcError } from "../lib/rpc/status.ts";
import { pause } from "../lib/timers/pause.ts";
import { iterateResponses, toRpcError } from "./iterate-responses.ts";
import { Endpoints } from "./endpoints.ts";
import { isImpairedRefusal, isReadMethod, mayRetry } from "./retry.ts";

/** Options for a single gRPC call. */
export interface CallOptions {
  /**
   * The time after which the call fails with `DEADLINE_EXCEEDED`. Defaults to 5 seconds for a unary call, including its
   * retries. A stream has no deadline by default.
   */
  readonly timeoutMs?: number;
  readonly metadata?: Readonly<Record<string, string>>;
  /**
   * Cancels a unary call, which then fails with `Code.CANCELED`. To cancel a stream, call its `cancel` method instead.
   */
  readonly signal?: AbortSignal;
}

/**
 * A stream of responses from the server. Read it with `for await`. Leaving the loop or calling `cancel` cancels the
 * call.
 */
export interface ResponseStream<Response> extends AsyncIterable<Response> {
  cancel(): void;
}

/** A bidirectional stream, on which the client and the server send messages independently. */
export interface DuplexStream<Request, Response> extends ResponseStream<Response> {
  /**
   * Sends a request, and resolves when the stream can accept another one. Errors are thrown by the loop that reads the
   * responses.
   */
  send(request: Request): Promise<void>;
  /** Signals that no more requests follow. The server completes the call after it has sent its responses. */
  end(): void;
}

const DEFAULT_TIMEOUT_MS = 5000;
const FIRST_RETRY_DELAY_MS = 20;
const MAX_RETRY_DELAY_MS = 500;
/** How long to wait for a connection when there are other endpoints to try. */
const CONNECT_TIMEOUT_MS = 1000;
/** The minimum time that a read waits for one endpoint before it tries the next, however many endpoints there are. */
const MIN_ATTEMPT_MS = 500;

/**
 * The maximum nesting depth of messages in a response. A Txn response nests two messages per level, and a member allows 150
 * levels.
 */
const MAX_RESPONSE_DEPTH = 302;

/** The path of a gRPC method, with its request encoder and response decoder. */
export interface Codec<I extends DescMessage, O extends DescMessage> {
  readonly path: string;
  readonly encode: (request: MessageInitShape<I>) => Buffer;
  readonly decode: (bytes: Buffer) => MessageShape<O>;
}

/** Returns the codec of a method in the form that grpc-js expects. */
export function methodCodec<I extends DescMessage, O extends DescMessage>(
  method: DescMethod & { readonly input: I; readonly output: O },
): Codec<I, O> {
  const { input, output } = method;
  return {
    path: `/${method.parent.typeName}/${method.name}`,
    encode: (request) => asBuffer(toBinary(input, create(input, request))),
    decode: (bytes) => fromBinary(output, bytes, { recursionLimit: MAX_RESPONSE_DEPTH }),
  };
}

/**
 * Makes a unary call to the current endpoint. If a retry is safe, it tries the other endpoints in order until the
 * deadline.
 */
export async function callUnary<I extends DescMessage, O extends DescMessage>(
  endpoints: Endpoints,
  codec: Codec<I, O>,
  request: MessageInitShape<I>,
  options: CallOptions,
): Promise<MessageShape<O>> {
  const deadline = Date.now() + (options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  // A member's refusal explains a failed call better than another endpoint's closed port.
  let refusal: RpcError | undefined;
  for (let attempt = 1; ; attempt++) {
    const channel = endpoints.current;
    try {
      if (endpoints.count > 1) await connect(channel, deadline);
      const attemptDeadline = isReadMethod(codec.path) ? nextAttemptDeadline(deadline, endpoints.count) : deadline;
      return await callOnce(channel, codec, request, options, attemptDeadline);
    } catch (error) {
      if (!(error instanceof RpcError) || options.signal?.aborted === true) throw error;
      if (!mayRetry(codec.path, error, attempt >= endpoints.count)) throw error;
      if (isImpairedRefusal(error)) refusal = error;
      endpoints.failOver(channel);
      // Each endpoint is tried once without delay.
      const rounds = Math.floor(attempt / endpoints.count);
      const delayMs = rounds === 0 ? 0 : Math.min(FIRST_RETRY_DELAY_MS * 2 ** (rounds - 1), MAX_RETRY_DELAY_MS);
      if (Date.now() + delayMs >= deadline) throw refusal ?? error;
      await pause(delayMs);
      // The timer may fire late. Another attempt would report only a timeout and hide the real error.
      if (Date.now() >= deadline) throw refusal ?? error;
    }
  }
}

/** The error for an endpoint that neither accepts nor refuses a connection in time. */
export class ConnectTimeoutError extends RpcError {}

async function connect(channel: Channel, deadline: number): Promise<void> {
  const timeoutMs = Math.min(CONNECT_TIMEOUT_MS, deadline - Date.now());
  if (await Endpoints.waitForDialResult(channel, timeoutMs)) return;
  const target = channel.getChannel().getTarget();
  throw new ConnectTimeoutError(Code.UNAVAILABLE, `No connection established: ${target} does not respond`);
}

/** The metadata of a stream whose caller tries another member if an impaired one refuses it. */
export const FOLLOWS_REDIRECTS: Readonly<Record<string, string>> = { [REDIRECT_MARK]: "true" };
/** The metadata of a stream that must see the last write of a cluster that stops. */
export const LINGERS: Readonly<Record<string, string>> = { [LINGER_MARK]: "true" };

/** Returns the deadline for one attempt. The remaining time is divided so that every endpoint can be tried. */
function nextAttemptDeadline(deadline: number, endpointCount: number): number {
  const nowMs = Date.now();
  return Math.min(deadline, nowMs + Math.max(MIN_ATTEMPT_MS, (deadline - nowMs) / endpointCount));
}

function callOnce<I extends DescMessage, O extends DescMessage>(
  channel: Channel,
  { path, encode, decode }: Codec<I, O>,
  request: MessageInitShape<I>,
  options: CallOptions,
  deadline: number,
): Promise<MessageShape<O>> {
  return new Promise((resolve, reject) => {
    const { signal } = options;
    const metadata = toGrpcMetadata(options);
    metadata.set(REDIRECT_MARK, "true");
    const call = channel.makeUnaryRequest(path, encode, decode, request, metadata, { deadline }, (error, response) => {
      signal?.removeEventListener("abort", cancel);
      if (error) reject(toRpcError(error));
      else resolve(response as MessageShape<O>);
    });
    const cancel = (): void => call.cancel();
    if (signal?.aborted === true) cancel();
    else signal?.addEventListener("abort", cancel);
  });
}

/**
 * Opens a server stream on the current endpoint. A failed stream is not retried: the caller decides how to continue.
 */
export function callServerStream<I extends DescMessage, O extends DescMessage>(
  endpoints: Endpoints,
  codec: Codec<I, O>,
  request: MessageInitShape<I>,
  options: CallOptions,
): ResponseStream<MessageShape<O>> {
  const channel = endpoints.current;
  const { path, encode, decode } = codec;
  const call = channel.makeServerStreamRequest(
    path,
    encode,
    decode,
    request,
    toGrpcMetadata(options),
    deadlineOptions(options),
  );
  return {
    cancel: () => call.cancel(),
    [Symbol.asyncIterator]: iterateResponses(call, () => endpoints.failOver(channel)),
  };
}

/** Opens a bidirectional stream on the current endpoint. A failed stream is not retried. */
export function callDuplexStream<I extends DescMessage, O extends DescMessage>(
  endpoints: Endpoints,
  codec: Codec<I, O>,
  options: CallOptions,
): DuplexStream<MessageInitShape<I>, MessageShape<O>> {
  const channel = endpoints.current;
  const { path, encode, decode } = codec;
  const call: ClientDuplexStream<MessageInitShape<I>, MessageShape<O>> = channel.makeBidiStreamRequest(
    path,
    encode,
    decode,
    toGrpcMetadata(options),
    deadlineOptions(options),
  );
  return {
    // This also resolves if the stream has closed. The code that reads the responses gets the error.
    send: (request) => new Promise((resolve) => call.write(request, () => resolve())),
    end: () => call.end(),
    cancel: () => call.cancel(),
    [Symbol.asyncIterator]: iterateResponses(call, () => endpoints.failOver(channel)),
  };
}

function deadlineOptions({ timeoutMs }: CallOptions): { deadline?: number } {
  return timeoutMs === undefined ? {} : { deadline: Date.now() + timeoutMs };
}

function toGrpcMetadata({ metadata = {} }: CallOptions): Metadata {
  const result = new Metadata();
  for (const [key, value] of Object.entries(metadata)) result.set(key, value);
  return result;
}
