import { Fifo } from "../base/fifo.ts";
import { STREAM_BYTES } from "../memory/limits.ts";
import { requestBytes, type BoundMethod, type StreamCall } from "../rpc/service.ts";
import { Code, RpcError } from "../rpc/status.ts";
import { type IncomingCall, GrpcCall } from "./grpc-call.ts";
import type { RequestHandler } from "./request-handler.ts";
import { MESSAGE_OVERHEAD_BYTES, RequestMessages } from "./request-messages.ts";
import { RequestQueue } from "./request-queue.ts";

type StreamingMethod = Exclude<BoundMethod, { readonly kind: "unary" }>;

/** Bytes of answers that may wait for a client before whoever makes them is told to wait. */
const MAX_WAITING_BYTES = 64 * 1024;

/** A call of any number of answers, and of requests if its method takes them. */
export class StreamingCall extends GrpcCall implements StreamCall<unknown, unknown>, RequestHandler {
  readonly requests: RequestQueue<object>;
  protected readonly method: StreamingMethod;
  readonly #messages: RequestMessages;
  /** What each of the requests takes. */
  readonly #costs = new Fifo<{ readonly bytes: number }>();
  /** It stays counted: a loop over the requests holds on to the last one, and that may be a view on an earlier one's buffer. */
  #largestCost = 0;
  /** Bytes that the client may send again once the requests that wait have been read. */
  #unacknowledgedBytes = 0;
  #isPaused = false;
  #hasStarted = false;
  #drainWaiters: (() => void)[] = [];

  constructor(incomingCall: IncomingCall, method: StreamingMethod) {
    super(incomingCall, STREAM_BYTES);
    this.method = method;
    this.requests = new RequestQueue({
      onRead: () => {
        const bytes = this.#costs.take()?.bytes ?? 0;
        this.memory.keep(0 - Math.min(bytes, this.#largestCost));
        this.#largestCost = Math.max(bytes, this.#largestCost);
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
    // One request is all that a method without a stream of them takes, and it begins with it.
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
    return this.stream.waitingBytes < MAX_WAITING_BYTES;
  }

  async drained(): Promise<void> {
    if (this.isCancelled || this.stream.waitingBytes === 0) return;
    await new Promise<void>((resolve) => this.#drainWaiters.push(resolve));
  }

  #onMessage(bytes: Uint8Array): void {
    const request = this.decode(bytes) as object | undefined;
    if (request === undefined) return;
    const isClientStreaming = this.method.kind === "bidi_streaming";
    if (!isClientStreaming && this.#hasStarted) return;
    const cost = requestBytes(this.method, bytes) + MESSAGE_OVERHEAD_BYTES;
    this.#costs.push({ bytes: cost });
    this.memory.keep(cost);
    this.requests.push(request);
    if (isClientStreaming) return;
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
