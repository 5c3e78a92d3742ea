import { Fifo } from "../../lib/base/fifo.ts";
import { STREAM_BYTES } from "../../lib/memory/client-limits.ts";
import { requestBytes, type BoundMethod, type StreamCall } from "../../lib/rpc/service.ts";
import { Code, RpcError } from "../../lib/rpc/status.ts";
import { type IncomingCall, GrpcCall } from "./grpc-call.ts";
import type { RequestHandler } from "./request-handler.ts";
import { MESSAGE_OVERHEAD_BYTES, RequestMessages } from "./request-messages.ts";
import { RequestQueue } from "./request-queue.ts";

type StreamingMethod = Exclude<BoundMethod, { readonly kind: "unary" }>;

/** The unsent response bytes at which backpressure is applied to the handler. */
const MAX_QUEUED_BYTES = 64 * 1024;

/** A call with a stream of responses. A bidirectional method also receives a stream of requests. */
export class StreamingCall extends GrpcCall implements StreamCall<unknown, unknown>, RequestHandler {
  readonly requests: RequestQueue<object>;
  protected readonly method: StreamingMethod;
  readonly #messages: RequestMessages;
  /**
   * The estimated memory size of each queued request. It counts toward the call's memory usage until the handler has
   * read the request.
   */
  readonly #requestSizes = new Fifo<{ readonly bytes: number }>();
  /**
   * The size of the largest request that the handler has read. This amount keeps counting toward the call's memory
   * usage, because the handler's loop still references its last request, which may be a view of an earlier request's
   * buffer.
   */
  #largestRequestBytes = 0;
  /** Flow-control credit that is withheld from the client until the handler catches up with the queued requests. */
  #unacknowledgedBytes = 0;
  #isPaused = false;
  #hasStarted = false;
  #drainWaiters: (() => void)[] = [];

  constructor(incomingCall: IncomingCall, method: StreamingMethod) {
    super(incomingCall, method);
    this.memory.chargeStanding(STREAM_BYTES + incomingCall.headers.size);
    this.method = method;
    this.requests = new RequestQueue({
      onRead: () => {
        const bytes = this.#requestSizes.take()?.bytes ?? 0;
        this.memory.charge(0 - Math.min(bytes, this.#largestRequestBytes));
        this.#largestRequestBytes = Math.max(bytes, this.#largestRequestBytes);
      },
      pause: () => {
        this.#isPaused = true;
      },
      resume: () => {
        this.#isPaused = false;
        this.#acknowledge();
      },
    });
    this.#messages = new RequestMessages(this.metadata("grpc-encoding"), incomingCall.caller.options.maxReceiveBytes, {
      memory: this.memory,
      onMessage: (message) => this.#onMessage(message),
      onEnd: (error) => this.#onRequestsEnd(error),
    });
    // A server-streaming method takes a single request, and starts when that request arrives.
    if (method.kind === "bidi_streaming") this.#start();
  }

  #start(): void {
    this.#hasStarted = true;
    this.begin(async () => {
      try {
        await this.memory.runHandler(() => this.method.handle(this));
        this.end({ code: this.isCancelled ? Code.CANCELED : Code.OK, message: "" });
      } catch (error) {
        this.fail(error);
      }
    });
  }

  onData(bytes: Uint8Array, isEnd: boolean): void {
    this.#messages.push(bytes, isEnd, () => {
      this.#unacknowledgedBytes += bytes.length;
      if (!this.#isPaused) this.#acknowledge();
    });
  }

  protected override dropInput(): void {
    this.#messages.close();
  }

  override onReset(): void {
    super.onReset();
    this.requests.abandon();
    this.onSent();
  }

  override onSent(): void {
    super.onSent();
    for (const resolve of this.#drainWaiters.splice(0)) resolve();
  }

  send(message: unknown): boolean {
    this.sendResponse(message);
    return this.stream.queuedBytes < MAX_QUEUED_BYTES;
  }

  async drained(): Promise<void> {
    if (this.isCancelled || this.stream.queuedBytes === 0) return;
    await new Promise<void>((resolve) => this.#drainWaiters.push(resolve));
  }

  #onMessage(bytes: Uint8Array): void {
    const request = this.decode(bytes) as object | undefined;
    if (request === undefined) return;
    this.record.requests++;
    this.record.requestBytes += bytes.length;
    const isClientStreaming = this.method.kind === "bidi_streaming";
    if (!isClientStreaming && this.#hasStarted) return;
    const sizeBytes = requestBytes(this.method, bytes) + MESSAGE_OVERHEAD_BYTES;
    this.#requestSizes.push({ bytes: sizeBytes });
    this.memory.charge(sizeBytes);
    this.requests.push(request);
    if (isClientStreaming) return;
    this.record.request = request;
    this.requests.end();
    this.#start();
  }

  #onRequestsEnd(error: RpcError | undefined): void {
    if (error || !this.#hasStarted) this.cancelWithStatus(error ?? new RpcError(Code.INTERNAL, "EOF"));
    this.requests.end();
  }

  #acknowledge(): void {
    const { session } = this.caller;
    session.streams.markConsumed(this.stream, this.#unacknowledgedBytes);
    session.flushSoon();
    this.#unacknowledgedBytes = 0;
  }
}
