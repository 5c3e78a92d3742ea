import { Setting, settingsPayload } from "./client-settings.ts";
import { ConnectionError, ErrorCode } from "./error-code.ts";
import { DataSender } from "./data-sender.ts";
import { DEFAULT_WINDOW_BYTES, FrameType, MAX_WINDOW_BYTES } from "./frame.ts";
import { HeaderEncoder } from "./header-encoder.ts";
import type { HeaderField } from "./header-field.ts";
import type { Output } from "./output.ts";
import type { RequestEvents } from "./request-events.ts";
import { Stream } from "./stream.ts";
import { StreamTable } from "./stream-table.ts";

/**
 * The maximum number of stream IDs that are remembered after the server has reset their streams. Late frames for these
 * streams are ignored, because the client may not have seen the reset yet.
 */
const MAX_RECENTLY_RESET = 1000;

/** The open streams of a connection, and the methods that send their responses. */
export class Streams<Owner> {
  /** The ID of the last stream that the client has opened. */
  lastId = 0;
  /** Whether any stream of this connection has been urgent. */
  hasHadUrgent = false;
  readonly sender: DataSender<Owner>;
  readonly encoder = new HeaderEncoder();
  readonly #output: Output;
  readonly #events: RequestEvents<Owner>;
  /**
   * The receive window of a stream: the number of bytes that a client may send before the request's handler has
   * consumed them.
   */
  #windowBytes: number;
  /** The window that the client was last told. Only the largest one is enforced, because data may be in transit. */
  #announcedWindowBytes: number;
  #clientWindowBytes = DEFAULT_WINDOW_BYTES;
  #requestCount = 0;
  #open = new StreamTable<Owner>();
  /** Streams that were open when the connection closed and have not been canceled yet. */
  #closed = new StreamTable<Owner>();
  readonly #recentlyReset = new Set<number>();

  constructor(output: Output, events: RequestEvents<Owner>, windowBytes: number) {
    this.#output = output;
    this.#events = events;
    this.#windowBytes = windowBytes;
    this.#announcedWindowBytes = windowBytes;
    this.sender = new DataSender(output, this.encoder, {
      onSent: (stream) => events.onSent(stream),
      onEnd: (stream) => this.#onResponseWritten(stream),
    });
  }

  /** The total number of requests and response frames, which measures the useful work on this connection. */
  get activityCount(): number {
    return this.#requestCount + this.sender.frameCount;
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

  markUrgent(stream: Stream<Owner>): void {
    stream.isUrgent = true;
    this.hasHadUrgent = true;
  }

  /** Sends the response headers. */
  respond(stream: Stream<Owner>, headers: readonly HeaderField[]): void {
    if (!this.#isOpen(stream)) return;
    this.sender.frameCount++;
    this.#output.headers(stream.id, this.encoder.encode(headers), false);
  }

  /** Sends a part of the response body. The caller must not modify the bytes afterwards. */
  send(stream: Stream<Owner>, bytes: Uint8Array): void {
    if (!this.#isOpen(stream)) return;
    this.sender.send(stream, bytes);
  }

  /** Like `send`, for several parts. None may be empty, and `totalBytes` is their total length. */
  sendAll(stream: Stream<Owner>, parts: readonly Uint8Array[], totalBytes: number): void {
    if (this.#isOpen(stream)) this.sender.sendAll(stream, parts, totalBytes);
  }

  /** Ends a response, with or without trailers. If `respond` was not called, the trailers are the whole response. */
  end(stream: Stream<Owner>, trailers: readonly HeaderField[]): void {
    if (!this.#isOpen(stream)) return;
    stream.isResponseEnded = true;
    this.sender.end(stream, trailers);
  }

  /** Records that `bytes` of the request body have been processed or have room, so that the client may send that much more. */
  markConsumed(stream: Stream<Owner>, bytes: number): void {
    stream.unacknowledgedBytes += bytes;
    if (stream.isRequestEnded || stream.unacknowledgedBytes < this.#announcedWindowBytes / 2) return;
    if (!this.#isOpen(stream)) return;
    this.#output.uint32Frame(FrameType.WINDOW_UPDATE, stream.id, stream.unacknowledgedBytes);
    stream.receiveWindow += stream.unacknowledgedBytes;
    stream.unacknowledgedBytes = 0;
  }

  /** The largest window that has been announced. */
  get fullWindowBytes(): number {
    return this.#windowBytes;
  }

  /**
   * Changes the window of all streams (RFC 9113, section 6.9.2). A smaller window limits what new requests send before
   * they are admitted. A stream whose data is consumed continues.
   */
  announceWindow(bytes: number): void {
    const growth = Math.max(0, bytes - this.#windowBytes);
    this.#windowBytes += growth;
    this.#announcedWindowBytes = bytes;
    this.#output.frame(FrameType.SETTINGS, 0, 0, settingsPayload([[Setting.INITIAL_WINDOW_SIZE, bytes]]));
    for (const stream of this.#open.values()) {
      stream.receiveWindow += growth;
      this.markConsumed(stream, 0);
    }
  }

  /** Resets a stream without notifying its handler. */
  reset(stream: Stream<Owner>, code: ErrorCode): void {
    if (!this.#isOpen(stream)) return;
    this.sender.drop(stream);
    this.refuse(stream.id, code);
  }

  /** Sends RST_STREAM for a stream ID and removes the stream. */
  refuse(id: number, code: ErrorCode): void {
    this.#open.delete(id);
    if (this.#recentlyReset.size >= MAX_RECENTLY_RESET) {
      const [oldest = 0] = this.#recentlyReset;
      this.#recentlyReset.delete(oldest);
    }
    this.#recentlyReset.add(id);
    this.#output.uint32Frame(FrameType.RST_STREAM, id, code);
  }

  /** Resets a stream and notifies its handler. Used when the client misbehaves or stalls. */
  abort(stream: Stream<Owner>, code: ErrorCode): void {
    this.reset(stream, code);
    this.#events.onReset(stream);
  }

  /** Removes a stream that the client has reset or whose connection has closed, and notifies its handler. */
  cancel(stream: Stream<Owner>): void {
    this.#open.delete(stream.id);
    this.sender.drop(stream);
    this.#events.onReset(stream);
  }

  /** Stops all sending when the connection closes. `cancelClosed` then notifies the handlers. */
  close(): void {
    this.#closed = this.#open;
    this.#open = new StreamTable();
    this.sender.dropAll();
  }

  /** Cancels up to `max` of the streams that were open when the connection closed. Returns true if more remain. */
  cancelClosed(max: number): boolean {
    let remaining = max;
    for (const stream of this.#closed.values()) {
      if (remaining-- === 0) return true;
      this.#closed.delete(stream.id);
      this.cancel(stream);
    }
    return false;
  }

  /** Applies the client's SETTINGS_INITIAL_WINDOW_SIZE, which also affects streams that are already open. */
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

  /**
   * Closes a stream after its last response frame is written. If the client is still sending its request, the stream is
   * reset so that the client stops.
   */
  #onResponseWritten(stream: Stream<Owner>): void {
    if (stream.isRequestEnded) this.#open.delete(stream.id);
    else this.refuse(stream.id, ErrorCode.NO_ERROR);
    this.#events.onSent(stream);
  }
}
