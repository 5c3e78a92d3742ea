import type { Socket } from "node:net";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { ClientGuard } from "../../lib/ports/client-guard.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { CallAccount } from "../../lib/memory/call-account.ts";
import type { CallObservers } from "../../lib/rpc/call-observers.ts";
import { CallRecord } from "../../lib/rpc/call-record.ts";
import type { BoundMethod, StreamCall } from "../../lib/rpc/service.ts";
import { statusOf } from "../../lib/rpc/fault-status.ts";
import { INTERNAL_ERROR_STATUS, Code, RpcError, type Status } from "../../lib/rpc/status.ts";
import type { GatewayCall } from "./gateway-call.ts";
import { nextIteration } from "../../lib/ports/pause.ts";
import { ResponseLines } from "./response-lines.ts";
import type { Json } from "./json-bytes.ts";
import { decodeRequest, encodedResponseToJson } from "./json-codec.ts";
import { statusJson } from "./status-json.ts";

/**
 * A stream yields to the event loop after it has processed this many characters of requests. One packet may hold
 * thousands of small requests.
 */
const MAX_LENGTH_PER_ITERATION = 16 * 1024;
/**
 * The number of characters that each request counts toward `MAX_LENGTH_PER_ITERATION` in addition to its own length.
 */
const REQUEST_OVERHEAD_LENGTH = 256;

/** The input and output of a JSON call, independent of whether HTTP or a WebSocket carries it. */
export interface JsonExchange {
  readonly call: GatewayCall;
  /** The client's JSON values, one per string. */
  readonly requests: AsyncIterable<string>;
  /** Queues one line. Returns false if the caller should wait for `drained`. */
  readonly send: (line: Json) => boolean;
  readonly drained: () => Promise<void>;
}

export interface JsonCallOptions extends CallObservers {
  readonly maxReceiveBytes: number;
  /** Tracks the memory that clients use (`grpc/socket-accounts`). */
  readonly accounts: {
    openCall(socket: Socket, copies: number): CallAccount;
    onParsed(socket: Socket, bytes: number): void;
  };
  readonly guard: ClientGuard;
  readonly clock: Clock;
}

type StreamMethod = Extract<BoundMethod, { readonly kind: "server_streaming" | "bidi_streaming" }>;
type UnaryMethod = Extract<BoundMethod, { readonly kind: "unary" }>;

/** Runs a unary call and returns its response as JSON. Rejects with an RpcError. */
export function callUnary(method: UnaryMethod, exchange: JsonExchange, options: JsonCallOptions): Promise<Json> {
  return runCall(method, exchange.call, options, async (record) => {
    const { call } = exchange;
    const { memory } = call;
    const text = await firstText(exchange.requests);
    const request = await decodeRequest(method, text, options.maxReceiveBytes, call, (bytes) => memory.charge(bytes));
    [record.request, record.requests, record.requestBytes] = [request, 1, text.length];
    record.start(text.length);
    const response = await memory.runHandler(() => method.handle(request, call));
    // Await only if the call has to wait for memory. Otherwise another call could check the memory budget before this
    // response is counted in it.
    const encodingReservation = memory.reserveForEncoding(method);
    if (encodingReservation) await encodingReservation;
    requireOpen(memory);
    const bytes = method.encode(response);
    [record.response, record.responseBytes] = [response, bytes.length];
    memory.onEncoded(method, bytes.length);
    record.finish(bytes.length);
    return encodedResponseToJson(method, bytes, call);
  });
}

/** Runs a streaming call, and sends `{"result": …}` for each response. Rejects with an RpcError. */
export function callStream(method: StreamMethod, exchange: JsonExchange, options: JsonCallOptions): Promise<void> {
  return runCall(method, exchange.call, options, async (record) => {
    const { call } = exchange;
    const send = (line: Json): boolean => {
      record.responseBytes += line.length;
      options.onStreamed?.(record);
      return exchange.send(line);
    };
    const lines = new ResponseLines(method, { ...exchange, send }, call);
    const stream: StreamCall<unknown, unknown> = {
      requests: decodeRequests(method, exchange, options, record),
      consumer: call,
      send: (message) => lines.send(message),
      drained: () => lines.drained(),
      metadata: (key) => call.metadata(key),
      peerCommonName: () => call.peerCommonName(),
      onCancelled: (run) => {
        call.onCancelled(run);
      },
      get origin() {
        return call.origin;
      },
      get isCancelled() {
        return call.isCancelled;
      },
    };
    await call.memory.runHandler(() => method.handle(stream));
    await lines.drained();
  });
}

/** Returns the line that reports a stream's failure. */
export function errorLine(status: Status): string {
  return `{"error":${statusJson(status)}}`;
}

function requireOpen(memory: CallAccount): void {
  if (memory.isClosed) throw new DomainError("canceled");
}

/** Returns the first JSON value. If the body is empty, returns an empty string, which decodes to an empty request. */
async function firstText(texts: AsyncIterable<string>): Promise<string> {
  for await (const text of texts) return text;
  return "";
}

/**
 * Yields a stream's decoded requests. As in grpc-gateway, the input of a bidirectional stream ends silently at the
 * first request that cannot be decoded.
 */
async function* decodeRequests(
  method: StreamMethod,
  { requests: texts, call }: JsonExchange,
  { maxReceiveBytes, clock }: JsonCallOptions,
  record: CallRecord,
): AsyncGenerator<unknown> {
  let largestBytes = 0;
  // The largest request so far keeps counting toward the call's memory usage, because the handler's loop still
  // references its last request.
  const chargeRequestMemory = (bytes: number): void => {
    call.memory.charge(Math.max(0, bytes - largestBytes));
    largestBytes = Math.max(bytes, largestBytes);
  };
  const decode = (text: string): unknown => {
    record.requests++;
    record.requestBytes += text.length;
    return decodeRequest(method, text, maxReceiveBytes, call, chargeRequestMemory);
  };
  if (method.kind === "server_streaming") {
    yield await decode(await firstText(texts));
    return;
  }
  let remainingLength = MAX_LENGTH_PER_ITERATION;
  try {
    for await (const text of texts) {
      yield await decode(text);
      remainingLength -= text.length + REQUEST_OVERHEAD_LENGTH;
      if (remainingLength > 0) continue;
      await nextIteration(clock);
      remainingLength = MAX_LENGTH_PER_ITERATION;
    }
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
  }
}

async function runCall<T>(
  method: BoundMethod,
  call: GatewayCall,
  { guard, clock, waitSources, onCallStart, onCallEnd }: JsonCallOptions,
  run: (record: CallRecord) => Promise<T>,
): Promise<T> {
  const record = new CallRecord(method, call.origin, call.memory.connection, waitSources);
  call.memory.usage = record;
  const startMs = performance.now();
  onCallStart?.(method, call.metadata("client-api-version"));
  const end = (code: Code): void => {
    record.finish(record.responseBytes);
    onCallEnd?.(method, code, performance.now() - startMs, record);
    record.request = record.response = undefined;
  };
  const { timeoutMs } = call;
  const timedOut = Promise.withResolvers<never>();
  const deadline = timeoutMs === undefined ? undefined : clock.after(timeoutMs, timeOut);
  function timeOut(): void {
    call.cancel();
    timedOut.reject(new RpcError(Code.DEADLINE_EXCEEDED, "context deadline exceeded"));
  }
  try {
    // Time out immediately, because a timer cannot fire in under a millisecond and a read may complete within this
    // event-loop iteration.
    if (timeoutMs !== undefined && timeoutMs < 1) timeOut();
    const result = await (deadline === undefined ? run(record) : Promise.race([timedOut.promise, run(record)]));
    end(Code.OK);
    return result;
  } catch (error) {
    const status = statusOf(error);
    if (!status) guard.onBug(error);
    const { code, message } = status ?? INTERNAL_ERROR_STATUS;
    end(code);
    throw new RpcError(code, message, { cause: error });
  } finally {
    deadline?.cancel();
  }
}
