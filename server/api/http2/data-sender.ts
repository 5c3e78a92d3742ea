import { must } from "../../lib/base/assert.ts";
import { isBorrowedBuffer } from "../../lib/base/buffer-pool.ts";
import { Fifo } from "../../lib/base/fifo.ts";
import { DEFAULT_WINDOW_BYTES, Flag, FrameType, MAX_FRAME_BYTES } from "./frame.ts";
import type { HeaderEncoder } from "./header-encoder.ts";
import type { HeaderField } from "./header-field.ts";
import type { Output } from "./output.ts";
import type { Stream } from "./stream.ts";

/**
 * Response data is added to one batch of output only until it reaches this size. This bounds how long a watch
 * event waits behind a large response on the same connection.
 */
const OUTPUT_BATCH_BYTES = 128 * 1024;

/** The memory that each queued part of a response body uses in addition to its bytes. */
const PART_OVERHEAD_BYTES = 200;

/** More parts than this are queued in one step. A watch response can have hundreds of thousands. */
const MAX_SEPARATE_PARTS = 1000;

const EMPTY = new Uint8Array(0);

/**
 * Sends response bodies as fast as the client's flow-control windows allow. Streams are served round-robin, one frame
 * each, and unsent data is queued by stream.
 */
export class DataSender<Owner> {
  /** The connection's send window, in bytes. */
  window = DEFAULT_WINDOW_BYTES;
  /** The number of response header blocks and body pieces written so far, without trailers. It measures activity. */
  frameCount = 0;
  /** The estimated memory that the queued parts of all streams use. */
  queueMemoryBytes = 0;
  readonly #output: Output;
  readonly #encoder: HeaderEncoder;
  readonly #onSent: (stream: Stream<Owner>) => void;
  readonly #onEnd: (stream: Stream<Owner>) => void;
  /** The round-robin queue of streams that have both queued data and an open window. */
  readonly #readyStreams = new Set<Stream<Owner>>();
  readonly #sentPooledBuffers: Uint8Array[] = [];

  /** `onSent` runs when a stream's queue becomes empty. `onEnd` runs when its last frame has been written. */
  constructor(
    output: Output,
    encoder: HeaderEncoder,
    events: { readonly onSent: (stream: Stream<Owner>) => void; readonly onEnd: (stream: Stream<Owner>) => void },
  ) {
    this.#output = output;
    this.#encoder = encoder;
    this.#onSent = events.onSent;
    this.#onEnd = events.onEnd;
  }

  /** Sends a part of a response body. The caller must not modify the bytes afterwards. */
  send(stream: Stream<Owner>, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const availableBytes = Math.min(
      this.window,
      stream.sendWindow,
      MAX_FRAME_BYTES,
      OUTPUT_BATCH_BYTES - this.#output.length,
    );
    if (stream.queuedBytes === 0 && bytes.length <= availableBytes) {
      this.#write(stream, bytes);
      return;
    }
    (stream.queuedParts ??= new Fifo()).push(bytes);
    this.#onQueued(stream, 1, bytes.length);
  }

  /** Like `send`, for several parts. None may be empty, and `totalBytes` is their total length. */
  sendAll(stream: Stream<Owner>, parts: readonly Uint8Array[], totalBytes: number): void {
    if (parts.length <= MAX_SEPARATE_PARTS) {
      for (const part of parts) this.send(stream, part);
      return;
    }
    (stream.queuedParts ??= new Fifo()).pushAll(parts);
    this.#onQueued(stream, parts.length, totalBytes);
  }

  #onQueued(stream: Stream<Owner>, partCount: number, bytes: number): void {
    stream.queuedBytes += bytes;
    this.#addQueueMemory(stream, bytes + partCount * PART_OVERHEAD_BYTES);
    this.#enqueueIfReady(stream);
  }

  /** Ends a response once its whole body is sent. `trailers` may be empty. */
  end(stream: Stream<Owner>, trailers: readonly HeaderField[]): void {
    if (stream.queuedBytes > 0) {
      stream.trailers = trailers;
      return;
    }
    if (trailers.length === 0) this.#output.frame(FrameType.DATA, Flag.END_STREAM, stream.id, EMPTY);
    else this.#output.headers(stream.id, this.#encoder.encode(trailers), true);
    this.#onEnd(stream);
  }

  /** Adds `bytes`, which may be negative, to a stream's send window. */
  adjustWindow(stream: Stream<Owner>, bytes: number): void {
    stream.sendWindow += bytes;
    this.#enqueueIfReady(stream);
  }

  /** Discards a stream's unsent data. */
  drop(stream: Stream<Owner>): void {
    this.#addQueueMemory(stream, 0 - stream.queueMemoryBytes);
    stream.firstPartOffset = 0;
    stream.queuedParts = undefined;
    stream.queuedBytes = 0;
    stream.trailers = undefined;
    this.#readyStreams.delete(stream);
  }

  /** Stops sending queued data on all streams. */
  dropAll(): void {
    this.#readyStreams.clear();
  }

  /** Whether the flow-control windows allow any queued data to be written. */
  get isReady(): boolean {
    return this.#readyStreams.size > 0 && this.window > 0;
  }

  /** Fills the output from the ready streams, round-robin. */
  pump(): void {
    // A stream that is added to the end of the queue again is visited again by this loop.
    for (const stream of this.#readyStreams) {
      if (this.window <= 0 || this.#output.length >= OUTPUT_BATCH_BYTES) return;
      this.#readyStreams.delete(stream);
      // The client may have shrunk the window since the stream was queued.
      if (stream.sendWindow > 0) this.#sendFrame(stream);
    }
  }

  /**
   * Returns the pooled buffers that have been completely written to the output since the previous call, or undefined if
   * there are none. The output still references these buffers until it has been sent.
   */
  takeSentPooledBuffers(): readonly Uint8Array[] | undefined {
    return this.#sentPooledBuffers.length === 0 ? undefined : this.#sentPooledBuffers.splice(0);
  }

  /** Sends up to one frame of a stream's queued data, which may span many small parts. */
  #sendFrame(stream: Stream<Owner>): void {
    const queuedParts = must(stream.queuedParts, "a stream with unsent bytes has queued parts");
    let availableBytes = Math.min(this.window, stream.sendWindow, MAX_FRAME_BYTES);
    for (let part = queuedParts.peek(); part && availableBytes > 0; part = queuedParts.peek()) {
      const length = Math.min(part.length - stream.firstPartOffset, availableBytes);
      this.#write(stream, part.subarray(stream.firstPartOffset, stream.firstPartOffset + length));
      stream.queuedBytes -= length;
      availableBytes -= length;
      stream.firstPartOffset += length;
      if (stream.firstPartOffset < part.length) break;
      stream.firstPartOffset = 0;
      this.#addQueueMemory(stream, -(part.length + PART_OVERHEAD_BYTES));
      if (isBorrowedBuffer(part)) this.#sentPooledBuffers.push(part);
      queuedParts.take();
    }
    if (stream.queuedBytes > 0) {
      this.#enqueueIfReady(stream);
      return;
    }
    stream.queuedParts = undefined;
    const { trailers } = stream;
    stream.trailers = undefined;
    if (trailers) this.end(stream, trailers);
    else this.#onSent(stream);
  }

  #write(stream: Stream<Owner>, bytes: Uint8Array): void {
    this.frameCount++;
    this.window -= bytes.length;
    stream.sendWindow -= bytes.length;
    stream.sentBytes += bytes.length;
    this.#output.data(stream.id, bytes);
  }

  #addQueueMemory(stream: Stream<Owner>, bytes: number): void {
    stream.queueMemoryBytes += bytes;
    this.queueMemoryBytes += bytes;
  }

  #enqueueIfReady(stream: Stream<Owner>): void {
    if (stream.queuedBytes > 0 && stream.sendWindow > 0) this.#readyStreams.add(stream);
  }
}
