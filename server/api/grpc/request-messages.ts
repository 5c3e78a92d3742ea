import type { CallAccount } from "../../lib/memory/call-account.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { requestWork } from "../../lib/scheduling/request-work.ts";
import { Code, RpcError } from "../../lib/rpc/status.ts";
import { MessageReader, PREFIX_BYTES } from "./message-reader.ts";
import { declaredLength, decompress } from "./decompress.ts";

/** The receiver of a call's request messages. */
export interface MessageEvents {
  /** Tracks the call's memory usage. The bytes of the body are counted there until their messages are delivered. */
  readonly memory: Pick<CallAccount, "charge">;
  readonly onMessage: (message: Uint8Array) => void;
  /** Called before a message is decompressed to about `bytes`. Returns a promise if that must wait for memory. */
  readonly beforeDecompressing?: (bytes: number) => Promise<void> | undefined;
  /** Called after the last message. `error` is set if the body ended because of an invalid message. */
  readonly onEnd: (error?: RpcError) => void;
}

/** Messages of at least this size can be slow to decode, so each gets its own time slice. */
export const LARGE_MESSAGE_BYTES = 64 * 1024;

/** The bytes of queued messages that are delivered in one time slice. */
const SLICE_BYTES = 8 * 1024;

/** The memory overhead of a queued message. */
export const MESSAGE_OVERHEAD_BYTES = 256;

/**
 * The memory overhead of a step, which is a callback queued in `#pendingSteps`. Even a one-byte frame can add a step.
 */
const STEP_OVERHEAD_BYTES = 512;

/** Splits a call's body into messages, and decompresses those that are compressed. */
export class RequestMessages {
  readonly #encoding: string;
  readonly #maxBytes: number;
  readonly #events: MessageEvents;
  readonly #reader: MessageReader;
  /**
   * The promise chain of queued steps. It keeps the callbacks in order while a message waits for decompression or for a
   * time slice. If it is undefined, the callbacks run synchronously, as part of the connection's own input processing.
   */
  #pendingSteps: Promise<void> | undefined;
  #sliceBytes = 0;
  #hasEnded = false;
  #cancelWait: (() => void) | undefined;
  /** Whether a message prefix was invalid. After that, the rest of the body cannot be split into messages. */
  #hasFramingError = false;

  /** `encoding` is the value of the `grpc-encoding` header. */
  constructor(encoding: string | undefined, maxBytes: number, events: MessageEvents) {
    this.#encoding = encoding ?? "identity";
    this.#maxBytes = maxBytes;
    this.#events = events;
    this.#reader = new MessageReader(maxBytes);
  }

  /** The size of the message that is arriving, with its prefix. Undefined if that is not known. */
  get partialMessageBytes(): number | undefined {
    return this.#hasFramingError ? undefined : this.#reader.partialMessageBytes;
  }

  /** Allocates the whole message that is arriving. */
  allocate(): void {
    if (!this.#hasFramingError) this.#reader.allocate();
  }

  /**
   * Accepts the next part of the body. `onDelivered` runs once all messages that are complete so far have been
   * delivered.
   */
  push(bytes: Uint8Array, isEnd: boolean, onDelivered?: () => void): void {
    if (this.#hasFramingError) return;
    this.#events.memory.charge(bytes.length);
    try {
      this.#reader.read(bytes, this.#onMessage);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      this.#hasFramingError = true;
      this.#runInOrder(() => this.#end(error));
      return;
    }
    if (onDelivered) this.#runInOrder(onDelivered);
    if (!isEnd) return;
    const truncationError = this.#reader.hasPartialMessage ? new RpcError(Code.INTERNAL, "unexpected EOF") : undefined;
    this.#runInOrder(() => this.#end(truncationError));
  }

  /** Drops the queued messages. Call this when the call finishes, because their memory is not tracked after that. */
  close(): void {
    this.#hasEnded = true;
    this.#cancelWait?.();
  }

  #waitForTimeSlice(): Promise<void> {
    this.#sliceBytes = 0;
    return new Promise((resolve) => {
      this.#cancelWait = resolve;
      void requestWork.next().then(resolve);
    });
  }

  readonly #onMessage = (message: Uint8Array, isCompressed: boolean): void => {
    this.#events.memory.charge(MESSAGE_OVERHEAD_BYTES);
    if (!this.#pendingSteps && !isCompressed && message.length < LARGE_MESSAGE_BYTES) {
      this.#deliver(message, message.length);
      return;
    }
    // Process messages one at a time, because a small one may decompress to a large one.
    this.#enqueueStep(async () => {
      const result = isCompressed ? await this.#decompress(message) : message;
      if (result instanceof RpcError) {
        this.#end(result);
        return;
      }
      this.#sliceBytes += PREFIX_BYTES + (result?.length ?? 0);
      if (this.#sliceBytes >= SLICE_BYTES && !this.#hasEnded) await this.#waitForTimeSlice();
      if (result && !this.#hasEnded) this.#deliver(result, message.length);
    });
  };

  #deliver(message: Uint8Array, wireBytes: number): void {
    this.#events.memory.charge(-(PREFIX_BYTES + wireBytes + MESSAGE_OVERHEAD_BYTES));
    this.#events.onMessage(message);
  }

  /**
   * Decompresses a message. Errors are returned instead of thrown, so that they are reported in order with the
   * messages.
   */
  async #decompress(message: Uint8Array): Promise<Uint8Array | RpcError | undefined> {
    const encoding = this.#encoding;
    if (encoding === "identity")
      return new RpcError(Code.INTERNAL, "grpc: compressed flag set with identity or empty encoding");
    if (encoding !== "gzip") {
      const text = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`;
      return new RpcError(Code.UNIMPLEMENTED, text);
    }
    if (!this.#hasEnded) await this.#events.beforeDecompressing?.(Math.min(declaredLength(message), this.#maxBytes));
    if (this.#hasEnded) return undefined;
    const abortController = new AbortController();
    this.#cancelWait = () => abortController.abort();
    try {
      return await decompress(message, this.#maxBytes, abortController.signal);
    } catch (error) {
      const code = error instanceof RangeError ? Code.RESOURCE_EXHAUSTED : Code.INTERNAL;
      return new RpcError(code, `grpc: failed to decompress the message: ${messageOf(error)}`, { cause: error });
    }
  }

  #end(error: RpcError | undefined): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#events.onEnd(error);
  }

  #runInOrder(step: () => void): void {
    if (this.#pendingSteps) this.#enqueueStep(step);
    else step();
  }

  #enqueueStep(step: () => void | Promise<void>): void {
    this.#events.memory.charge(STEP_OVERHEAD_BYTES);
    const steps = (this.#pendingSteps ?? Promise.resolve()).then(async () => {
      this.#events.memory.charge(-STEP_OVERHEAD_BYTES);
      await step();
      if (this.#pendingSteps === steps) this.#pendingSteps = undefined;
    });
    this.#pendingSteps = steps;
  }
}
