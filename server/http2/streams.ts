import { ConnectionError, ErrorCode } from "./error-code.ts";
import { DataSender } from "./data-sender.ts";
import { DEFAULT_WINDOW_BYTES, FrameType, MAX_WINDOW_BYTES } from "./frame.ts";
import { HeaderEncoder } from "./header-encoder.ts";
import type { HeaderField } from "./header-field.ts";
import type { Output } from "./output.ts";
import type { RequestEvents } from "./request-events.ts";
import { Stream } from "./stream.ts";
import { StreamTable } from "./stream-table.ts";

/** Streams that have ended here before the client knew; what still comes for them is passed over. */
const MAX_RECENTLY_RESET = 1000;

/** The requests under way on a connection, and their answers. */
export class Streams<Owner> {
  /** The last stream that the client has begun. */
  lastId = 0;
  readonly sender: DataSender<Owner>;
  readonly encoder = new HeaderEncoder();
  readonly #output: Output;
  readonly #events: RequestEvents<Owner>;
  /** How far a client may be ahead of whoever reads a request. */
  readonly #windowBytes: number;
  #clientWindowBytes = DEFAULT_WINDOW_BYTES;
  #requestCount = 0;
  #open = new StreamTable<Owner>();
  /** Those that were open when the connection ended and have not been given up yet. */
  #closed = new StreamTable<Owner>();
  readonly #recentlyReset = new Set<number>();

  constructor(output: Output, events: RequestEvents<Owner>, windowBytes: number) {
    this.#output = output;
    this.#events = events;
    this.#windowBytes = windowBytes;
    this.sender = new DataSender(output, this.encoder, {
      onSent: (stream) => events.onSent(stream),
      onEnd: (stream) => this.#onResponseWritten(stream),
    });
  }

  /** How many requests and frames of answers there have been: what a client is here for. */
  get progress(): number {
    return this.#requestCount + this.sender.frames;
  }

  get size(): number {
    return this.#open.size;
  }

  get(id: number): Stream<Owner> | undefined {
    return this.#open.get(id);
  }

  wasRecentlyReset(id: number): boolean {
    return this.#recentlyReset.has(id);
  }

  begin(id: number, isRequestEnded: boolean): Stream<Owner> {
    const stream = new Stream<Owner>(id, this.#clientWindowBytes, this.#windowBytes);
    stream.isRequestEnded = isRequestEnded;
    this.#open.add(stream);
    this.#requestCount++;
    return stream;
  }

  /** Begins an answer. */
  respond(stream: Stream<Owner>, headers: readonly HeaderField[]): void {
    if (!this.#isOpen(stream)) return;
    this.sender.frames++;
    this.#output.headers(stream.id, this.encoder.encode(headers), false);
  }

  /** Sends a part of the answer's body, which may not be changed afterwards. */
  send(stream: Stream<Owner>, bytes: Uint8Array): void {
    if (!this.#isOpen(stream)) return;
    this.sender.send(stream, bytes);
  }

  /** Ends an answer, with or without trailers. Without `respond` before it they are all of it. */
  end(stream: Stream<Owner>, trailers: readonly HeaderField[]): void {
    if (!this.#isOpen(stream)) return;
    stream.isResponseEnded = true;
    this.sender.end(stream, trailers);
  }

  /** So much of a request's body has been dealt with, and the client may send as much again. */
  markConsumed(stream: Stream<Owner>, bytes: number): void {
    stream.unacknowledgedBytes += bytes;
    if (stream.isRequestEnded || stream.unacknowledgedBytes < this.#windowBytes / 2 || !this.#isOpen(stream)) return;
    this.#output.uint32Frame(FrameType.WINDOW_UPDATE, stream.id, stream.unacknowledgedBytes);
    stream.receiveWindow += stream.unacknowledgedBytes;
    stream.unacknowledgedBytes = 0;
  }

  /** Breaks a stream off; its handler is not told. */
  reset(stream: Stream<Owner>, code: ErrorCode): void {
    if (!this.#isOpen(stream)) return;
    this.sender.drop(stream);
    this.refuse(stream.id, code);
  }

  /** Answers a stream with nothing but an error. */
  refuse(id: number, code: ErrorCode): void {
    this.#open.delete(id);
    if (this.#recentlyReset.size >= MAX_RECENTLY_RESET) {
      const [oldest = 0] = this.#recentlyReset;
      this.#recentlyReset.delete(oldest);
    }
    this.#recentlyReset.add(id);
    this.#output.uint32Frame(FrameType.RST_STREAM, id, code);
  }

  /** Breaks a stream off for what its client does, or does not. */
  abort(stream: Stream<Owner>, code: ErrorCode): void {
    this.reset(stream, code);
    this.#events.onReset(stream);
  }

  /** The client does not want a stream any more, or is gone. */
  cancel(stream: Stream<Owner>): void {
    this.#open.delete(stream.id);
    this.sender.drop(stream);
    this.#events.onReset(stream);
  }

  /** The connection is gone: nothing is sent any more. Its requests hear of it by `giveUpClosed`. */
  close(): void {
    this.#closed = this.#open;
    this.#open = new StreamTable();
    this.sender.dropAll();
  }

  /** Gives up so many of the streams that were open in the end; whether there are more. */
  cancelClosed(max: number): boolean {
    let left = max;
    for (const stream of this.#closed.values()) {
      if (left-- === 0) return true;
      this.#closed.delete(stream.id);
      this.cancel(stream);
    }
    return false;
  }

  /** The client's SETTINGS_INITIAL_WINDOW_SIZE, which counts for streams that are open, too. */
  setClientWindow(bytes: number): void {
    const change = bytes - this.#clientWindowBytes;
    this.#clientWindowBytes = bytes;
    for (const stream of this.#open.values()) {
      if (stream.sendWindow + change > MAX_WINDOW_BYTES)
        throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "window too large");
      this.sender.adjustWindow(stream, change);
    }
  }

  #isOpen(stream: Stream<Owner>): boolean {
    return this.#open.get(stream.id) === stream;
  }

  /** An answer's last frame is written. A client that is still sending is told that nobody listens. */
  #onResponseWritten(stream: Stream<Owner>): void {
    if (stream.isRequestEnded) this.#open.delete(stream.id);
    else this.refuse(stream.id, ErrorCode.NO_ERROR);
    this.#events.onSent(stream);
  }
}
