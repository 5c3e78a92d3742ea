import type { ResponseConsumer } from "../../lib/memory/response-consumer.ts";
import { isBorrowedBuffer } from "../../lib/base/buffer-pool.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { ErrorCode } from "../http2/error-code.ts";
import type { RequestHeaders } from "../http2/request-headers.ts";
import type { CallAccount } from "../../lib/memory/call-account.ts";
import type { OutgoingStream } from "../../lib/memory/transport.ts";
import { CallRecord } from "../../lib/rpc/call-record.ts";
import { statusOf } from "../../lib/rpc/fault-status.ts";
import type { BoundMethod, CallContext, CallOrigin } from "../../lib/rpc/service.ts";
import { INTERNAL_ERROR_STATUS, Code, type Status } from "../../lib/rpc/status.ts";
import { Deadline } from "../../lib/timers/deadline.ts";
import { RESPONSE_HEADERS, trailersOnlyResponse, trailersOf } from "./call-status.ts";
import { messagePrefix } from "./message-reader.ts";
import type { Caller } from "./caller.ts";
import type { HandledStream } from "./request-handler.ts";

/** The metadata key under which etcd clients send their API version with every call. */
const CLIENT_VERSION_KEY = "client-api-version";

const DEADLINE_EXCEEDED_STATUS: Status = { code: Code.DEADLINE_EXCEEDED, message: "context deadline exceeded" };

/** A gRPC request and the connection that it arrived on. */
export interface IncomingCall {
  readonly caller: Caller;
  readonly stream: HandledStream;
  readonly headers: RequestHeaders;
  readonly timeoutMs: number | undefined;
}

/**
 * The base class of unary and streaming calls. It handles the caller's identity, the deadline, cancellation and the
 * final status.
 */
export abstract class GrpcCall implements CallContext, ResponseConsumer, OutgoingStream {
  /** Tracks the memory that this call uses, which counts toward the server's memory limits for clients. */
  readonly memory: CallAccount;
  isCancelled = false;
  protected readonly caller: Caller;
  protected readonly stream: HandledStream;
  protected readonly record: CallRecord;
  readonly #headers: RequestHeaders;
  readonly #deadline: Deadline | undefined;
  /** When the handler started, or undefined if it has not. */
  #startMs: number | undefined;
  #onCancelled: (() => void)[] | undefined;
  #hasSentHeaders = false;
  #isEnded = false;
  #isFinished = false;
  #onFinished: (() => void)[] | undefined;

  protected abstract readonly method: BoundMethod;

  constructor({ caller, stream, headers, timeoutMs }: IncomingCall, method: BoundMethod) {
    this.memory = caller.session.openCall();
    this.record = new CallRecord(method, caller, this.memory.connection, caller.options.waitSources);
    this.memory.usage = this.record;
    this.memory.output = this;
    this.caller = caller;
    this.stream = stream;
    this.#headers = headers;
    if (timeoutMs !== undefined) this.#deadline = new Deadline(timeoutMs, () => this.#expire());
  }

  /** The timer may have been set from another connection's work, so the call needs its own error boundary. */
  #expire(): void {
    const work = { name: this.method.path, fail: () => this.abort() };
    this.caller.options.guard.run(work, () => this.cancelWithStatus(DEADLINE_EXCEEDED_STATUS));
  }

  metadata(key: string): string | undefined {
    return this.#headers.get(key);
  }

  peerCommonName(): string | undefined {
    return this.caller.peerCommonName();
  }

  onCancelled(run: () => void): void {
    if (this.isCancelled) run();
    else (this.#onCancelled ??= []).push(run);
  }

  get consumer(): ResponseConsumer {
    return this;
  }

  get origin(): CallOrigin {
    return this.caller;
  }

  get host(): string {
    return this.caller.host;
  }

  get connection(): object {
    return this.caller;
  }

  get blockedAt(): number | undefined {
    return this.stream.blockedAt;
  }

  onFinished(run: () => void): void {
    if (this.#isFinished) run();
    else (this.#onFinished ??= []).push(run);
  }

  abort(code: ErrorCode = ErrorCode.CANCEL): void {
    const { session } = this.caller;
    session.streams.abort(this.stream, code);
    session.flushSoon();
  }

  onSent(): void {
    if (this.stream.isResponseEnded) this.#finish();
  }

  /** Cancels the call, typically because the client has disconnected or reset the stream. */
  onReset(): void {
    this.#finish();
    if (this.isCancelled) return;
    this.isCancelled = true;
    this.#deadline?.cancel();
    const callbacks = this.#onCancelled ?? [];
    this.#onCancelled = undefined;
    for (const run of callbacks) run();
  }

  /**
   * Discards request messages that are still queued, because their memory would not be tracked once the call has
   * finished.
   */
  protected abstract dropInput(): void;

  #finish(): void {
    this.#isFinished = true;
    this.dropInput();
    // If responses are still queued, the call's memory account stays open until they have been sent.
    if (this.stream.queuedBytes === 0) this.memory.close();
    const callbacks = this.#onFinished ?? [];
    this.#onFinished = undefined;
    for (const run of callbacks) run();
  }

  /** Decodes a request. If that fails, ends the call and returns undefined. */
  protected decode(bytes: Uint8Array): unknown {
    this.caller.options.onReceived?.(this.method, bytes.length);
    try {
      return this.method.decode(bytes);
    } catch (error) {
      this.failDecoding(error);
      return undefined;
    }
  }

  /** Ends the call with the status for a decoding error. */
  protected failDecoding(error: unknown): void {
    const isInvalidUtf8 = (error as NodeJS.ErrnoException).code === "ERR_ENCODING_INVALID_ENCODED_DATA";
    const reason = isInvalidUtf8
      ? "string field contains invalid UTF-8"
      : (this.caller.options.unreadableText ?? messageOf(error));
    const decodeErrorStatus = { code: Code.INTERNAL, message: `grpc: error unmarshalling request: ${reason}` };
    this.cancelWithStatus(statusOf(error) ?? decodeErrorStatus);
  }

  /**
   * Runs the handler inside an error boundary (`guard`), so that a bug in the handler or in its asynchronous work fails
   * only this call.
   */
  protected begin(handle: () => void | Promise<void>): void {
    if (this.isCancelled || this.#isEnded) return;
    this.#startMs = this.record.start(this.record.requestBytes);
    const { options } = this.caller;
    options.onCallStart?.(this.method, this.metadata(CLIENT_VERSION_KEY));
    options.guard.run({ name: this.method.path, fail: () => this.cancelWithStatus(INTERNAL_ERROR_STATUS) }, handle);
  }

  /** Sends a message, unless the call has been canceled or has ended. */
  protected sendResponse(message: unknown): void {
    if (this.isCancelled || this.#isEnded || this.memory.isClosed) return;
    const { session, options } = this.caller;
    const sharedEncoding = this.method.encodeShared?.(message);
    const bytes = sharedEncoding?.own ?? this.method.encode(message);
    const length = sharedEncoding?.length ?? bytes.length;
    this.record.responseBytes += length;
    if (this.method.kind === "unary") {
      this.memory.onEncoded(this.method, length);
      this.record.response = message;
    } else options.onStreamed?.(this.record);
    options.onSent?.(this.method, length);
    if (!isBorrowedBuffer(bytes)) options.onGarbage?.(sharedEncoding?.allocatedBytes ?? length);
    if (!this.#hasSentHeaders) session.streams.respond(this.stream, RESPONSE_HEADERS);
    this.#hasSentHeaders = true;
    session.streams.send(this.stream, messagePrefix(length));
    session.streams.send(this.stream, bytes);
    if (sharedEncoding) session.streams.sendAll(this.stream, sharedEncoding.shared, length - bytes.length);
    session.flushSoon(this.stream.isUrgent);
  }

  /** Ends the call with a status. Does nothing if the call has already ended. */
  protected end(status: Status): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#deadline?.cancel();
    const { session, options } = this.caller;
    const { record } = this;
    if (this.#startMs !== undefined)
      options.onCallEnd?.(this.method, status.code, record.finish(record.responseBytes) - this.#startMs, record);
    // The call stays in memory until its client has read the response.
    record.request = record.response = undefined;
    session.streams.end(this.stream, this.#hasSentHeaders ? trailersOf(status) : trailersOnlyResponse(status));
    session.flushSoon();
  }

  /** Ends the call with a status and cancels its handler, which may still be running. */
  protected cancelWithStatus(status: Status): void {
    this.end(status);
    this.onReset();
  }

  /** Ends the call with the gRPC status for an error. An error without a status is reported as a bug. */
  protected fail(error: unknown): void {
    const status = statusOf(error);
    if (!status) this.caller.options.guard.onBug(error);
    this.end(status ?? INTERNAL_ERROR_STATUS);
  }
}
