import { ErrorCode } from "../http2/error-code.ts";
import { UNARY_CALL_BYTES } from "../../lib/memory/client-limits.ts";
import type { IncomingRequest } from "../../lib/memory/transport.ts";
import { requestWork } from "../../lib/scheduling/request-work.ts";
import { requestBytes, type BoundMethod, type PendingDecode } from "../../lib/rpc/service.ts";
import { Code, RpcError } from "../../lib/rpc/status.ts";
import { type IncomingCall, GrpcCall } from "./grpc-call.ts";
import { extractSingleMessage, PREFIX_BYTES } from "./message-reader.ts";
import type { RequestHandler } from "./request-handler.ts";
import { LARGE_MESSAGE_BYTES, RequestMessages } from "./request-messages.ts";

type UnaryMethod = Extract<BoundMethod, { readonly kind: "unary" }>;

/**
 * A decoded request up to this size is not added to the call's memory usage, because the fixed overhead of a call,
 * `UNARY_CALL_BYTES`, already covers it.
 */
const UNCHARGED_REQUEST_BYTES = 1024;
/**
 * An encoded request up to this size cannot decode to much more than `UNCHARGED_REQUEST_BYTES`, so its decoded size is not
 * estimated. Most read requests are this small.
 */
const UNSCANNED_REQUEST_BYTES = 48;

const OK = { code: Code.OK, message: "" } as const;

/** A unary gRPC call: decodes one request, runs the method's handler, and sends one response. */
export class UnaryCall extends GrpcCall implements RequestHandler, IncomingRequest {
  protected readonly method: UnaryMethod;
  /** Reassembles the request. Created only if the request does not arrive as one complete, uncompressed message. */
  #messages: RequestMessages | undefined;
  /** The size of a request that arrives in parts, with its prefix, and how much of it has arrived. */
  #messageBytes: number | undefined;
  #receivedBytes = 0;
  #hasRequest = false;

  constructor(incomingCall: IncomingCall, method: UnaryMethod) {
    super(incomingCall, method);
    this.method = method;
    this.memory.charge(UNARY_CALL_BYTES + incomingCall.headers.size);
  }

  onData(bytes: Uint8Array, isEnd: boolean): void {
    const message = this.#messages ? undefined : extractSingleMessage(bytes, this.caller.options.maxReceiveBytes);
    if (message) this.#handle(message);
    else if (!this.#hasRequest) this.#reassembleRequest(bytes, isEnd);
  }

  protected override dropInput(): void {
    this.#messages?.close();
  }

  get isIncomplete(): boolean {
    return this.#receivedBytes < (this.#messageBytes ?? 0);
  }

  receivedBytes(): number {
    return this.#receivedBytes;
  }

  onAdmitted(): void {
    this.#messages?.allocate();
    this.caller.session.streams.markConsumed(this.stream, this.#messageBytes ?? 0);
    this.caller.session.flushSoon();
  }

  /** gRPC clients repeat a refused stream by themselves, because no handler has seen it. */
  refuse(): void {
    this.abort(ErrorCode.REFUSED_STREAM);
  }

  /** The client gets a window for its whole message at once, when the message has its memory. */
  #reassembleRequest(bytes: Uint8Array, isEnd: boolean): void {
    this.#messages ??= new RequestMessages(this.metadata("grpc-encoding"), this.caller.options.maxReceiveBytes, {
      memory: this.memory,
      onMessage: (message) => this.#handle(message),
      beforeDecompressing: (length) => this.memory.reserveRequest(this.#receivedBytes + length, this),
      onEnd: (error) => {
        if (!this.#hasRequest) this.fail(error ?? new RpcError(Code.INTERNAL, "EOF"));
      },
    });
    this.#receivedBytes += bytes.length;
    this.#messages.push(bytes, isEnd);
    const { partialMessageBytes } = this.#messages;
    if (partialMessageBytes === undefined || this.#messageBytes !== undefined || this.#hasRequest) return;
    this.#messageBytes = partialMessageBytes;
    if (this.memory.beginUpload(partialMessageBytes - PREFIX_BYTES, this)) this.onAdmitted();
  }

  #handle(bytes: Uint8Array): void {
    if (this.#hasRequest) return;
    this.#hasRequest = true;
    this.dropInput();
    const { decodeInSlices } = this.method;
    if (decodeInSlices && bytes.length >= LARGE_MESSAGE_BYTES) return void this.#handleInSlices(bytes, decodeInSlices);
    const request = this.decode(bytes);
    if (request === undefined) return;
    const size = bytes.length <= UNSCANNED_REQUEST_BYTES ? 0 : requestBytes(this.method, bytes);
    const wait = this.memory.reserveRequest(size, this);
    if (wait) return void this.#decodeAgainAfter(wait, bytes, size);
    if (size > UNCHARGED_REQUEST_BYTES) this.memory.charge(size);
    this.#startHandler(request, bytes.length);
  }

  /** Keeps only the encoded request while it waits for the memory of the decoded one. */
  async #decodeAgainAfter(wait: Promise<void>, bytes: Uint8Array, decodedBytes: number): Promise<void> {
    this.memory.charge(bytes.length);
    await wait;
    await requestWork.next();
    if (this.isCancelled) return;
    this.memory.charge(decodedBytes - bytes.length);
    this.#startHandler(this.method.decode(bytes), bytes.length);
  }

  /**
   * Decodes a large request in time slices, so that other work can run in between. Its decoded size is added to the
   * call's memory usage before the first slice.
   */
  async #handleInSlices(bytes: Uint8Array, decode: (bytes: Uint8Array) => PendingDecode): Promise<void> {
    this.caller.options.onReceived?.(this.method, bytes.length);
    let step: IteratorResult<undefined, unknown> | undefined;
    try {
      const { decodedBytes, slices } = decode(bytes);
      this.memory.charge(bytes.length);
      await this.memory.reserveRequest(decodedBytes, this);
      this.memory.charge(decodedBytes - bytes.length);
      while (step?.done !== true) {
        await requestWork.next();
        if (this.isCancelled) return;
        step = slices.next();
      }
    } catch (error) {
      return this.failDecoding(error);
    }
    this.#startHandler(step.value, bytes.length);
  }

  #startHandler(request: unknown, wireBytes: number): void {
    this.record.requests = 1;
    this.record.request = request;
    this.record.requestBytes = wireBytes;
    this.begin(() => this.#runHandler(request));
  }

  async #runHandler(request: unknown): Promise<void> {
    try {
      this.memory.beginHandling();
      const result = this.method.handle(request, this);
      const response: unknown = result instanceof Promise ? await result : result;
      this.memory.endHandling();
      const encodingReservation = this.memory.reserveForEncoding(this.method);
      if (encodingReservation) await encodingReservation;
      this.sendResponse(response);
      this.end(OK);
    } catch (error) {
      this.memory.endHandling();
      this.fail(error);
    }
  }
}
