import type { CallMemory } from "../memory/call-memory.ts";
import { messageOf } from "../base/message-of.ts";
import { requestWork } from "../scheduling/request-work.ts";
import { Code, RpcError } from "../rpc/status.ts";
import { MessageReader, PREFIX_BYTES } from "./message-reader.ts";
import { decompress } from "./decompress.ts";

/** Who takes the messages of a call. */
export interface MessageEvents {
  /** Counts the body until its messages are handed over. */
  readonly memory: Pick<CallMemory, "keep">;
  readonly onMessage: (message: Uint8Array) => void;
  /** There are no more; `error` says what was wrong with the last one. */
  readonly onEnd: (error?: RpcError) => void;
}

/** Messages from this size on may take a while to decode, and have turns of their own. */
export const LARGE_MESSAGE_BYTES = 64 * 1024;

/** Bytes of messages that have had to wait and are handed over in one turn. */
const SLICE_BYTES = 8 * 1024;

/** What a message takes besides its bytes while it waits. */
export const MESSAGE_OVERHEAD_BYTES = 256;

/** And each step that waits in their order: a frame of one byte makes one. */
const STEP_OVERHEAD_BYTES = 512;

/** Splits a call's body into messages, and decompresses those that are compressed. */
export class RequestMessages {
  readonly #encoding: string;
  readonly #maxBytes: number;
  readonly #events: MessageEvents;
  readonly #reader: MessageReader;
  /** What is told in its order while something has to wait; undefined: everything is told at once, within its connection's share. */
  #pendingSteps: Promise<void> | undefined;
  #sliceBytes = 0;
  #hasEnded = false;
  #stopWaiting: (() => void) | undefined;
  /** What comes after an error cannot be told apart into messages. */
  #hasFramingError = false;

  /** `encoding`: the header `grpc-encoding`. */
  constructor(encoding: string | undefined, maxBytes: number, events: MessageEvents) {
    this.#encoding = encoding ?? "identity";
    this.#maxBytes = maxBytes;
    this.#events = events;
    this.#reader = new MessageReader(maxBytes);
  }

  /** Takes the next part of the body; `onTaken` runs once all that is whole now has been handed over. */
  push(bytes: Uint8Array, isEnd: boolean, onDelivered: () => void): void {
    if (this.#hasFramingError) return;
    this.#events.memory.keep(bytes.length);
    try {
      this.#reader.read(bytes, this.#onMessage);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      this.#hasFramingError = true;
      this.#runInOrder(() => this.#end(error));
      return;
    }
    this.#runInOrder(onDelivered);
    if (!isEnd) return;
    const truncationError = this.#reader.hasPartialMessage ? new RpcError(Code.INTERNAL, "unexpected EOF") : undefined;
    this.#runInOrder(() => this.#end(truncationError));
  }

  /** The call is over. Nobody counts its messages any more, so they must not stay to wait for their turns. */
  close(): void {
    this.#hasEnded = true;
    this.#stopWaiting?.();
  }

  #waitForTimeSlice(): Promise<void> {
    this.#sliceBytes = 0;
    return new Promise((resolve) => {
      this.#stopWaiting = resolve;
      void requestWork.next().then(resolve);
    });
  }

  readonly #onMessage = (message: Uint8Array, isCompressed: boolean): void => {
    this.#events.memory.keep(MESSAGE_OVERHEAD_BYTES);
    if (!this.#pendingSteps && !isCompressed && message.length < LARGE_MESSAGE_BYTES) {
      this.#deliver(message, message.length);
      return;
    }
    // One after the other: small messages may become large ones.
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
    this.#events.memory.keep(-(PREFIX_BYTES + wireBytes + MESSAGE_OVERHEAD_BYTES));
    this.#events.onMessage(message);
  }

  /** Also what it throws is a result: it may have to wait for its turn. */
  async #decompress(message: Uint8Array): Promise<Uint8Array | RpcError | undefined> {
    const encoding = this.#encoding;
    if (encoding === "identity")
      return new RpcError(Code.INTERNAL, "grpc: compressed flag set with identity or empty encoding");
    if (encoding !== "gzip") {
      const text = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`;
      return new RpcError(Code.UNIMPLEMENTED, text);
    }
    if (this.#hasEnded) return undefined;
    const abortController = new AbortController();
    this.#stopWaiting = () => abortController.abort();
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
    this.#events.memory.keep(STEP_OVERHEAD_BYTES);
    const steps = (this.#pendingSteps ?? Promise.resolve()).then(async () => {
      this.#events.memory.keep(-STEP_OVERHEAD_BYTES);
      await step();
      if (this.#pendingSteps === steps) this.#pendingSteps = undefined;
    });
    this.#pendingSteps = steps;
  }
}
