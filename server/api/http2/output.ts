import { bytesOf } from "../../lib/base/byte-string.ts";
import type { ErrorCode } from "./error-code.ts";
import { writeUint32 } from "../../lib/base/uint32.ts";
import { MAX_FRAME_BYTES, Flag, FRAME_HEADER_BYTES, FrameType } from "./frame.ts";

/** Payloads larger than this are passed on by reference instead of being copied. */
const MAX_COPIED_BYTES = 4096;
const INITIAL_BUFFER_BYTES = 256;
const EMPTY = new Uint8Array(0);

/** Collects outgoing frames for one socket write, as a list of buffers called parts. */
export class Output {
  /** The number of bytes that `take` would return. */
  length = 0;
  #parts: Uint8Array[] = [];
  #buffer: Uint8Array = EMPTY;
  #usedBytes = 0;
  readonly #uint32Scratch = new Uint8Array(4);
  /** The stream ID and offset of the last frame, if it is a DATA frame that can still be extended. */
  #dataStreamId = 0;
  #dataFrameOffset = 0;
  /**
   * The size of the previous part. It is used to size the next buffer, because the next part is often just as large.
   */
  #expectedBytes = INITIAL_BUFFER_BYTES;

  /**
   * Writes a chunk of a response body. Consecutive small chunks of one stream are merged into one DATA frame, because
   * the client spends time on each frame.
   */
  data(streamId: number, payload: Uint8Array): void {
    const { length } = payload;
    const isSmall = length <= MAX_COPIED_BYTES;
    const mergedLength = this.#usedBytes - this.#dataFrameOffset - FRAME_HEADER_BYTES + length;
    if (this.#dataStreamId !== streamId || !isSmall || mergedLength > MAX_FRAME_BYTES) {
      this.frame(FrameType.DATA, 0, streamId, payload);
      if (!isSmall) return;
      this.#dataStreamId = streamId;
      this.#dataFrameOffset = this.#usedBytes - FRAME_HEADER_BYTES - length;
      return;
    }
    if (this.#usedBytes + length > this.#buffer.length) this.#grow(length);
    this.#buffer.set(payload, this.#usedBytes);
    writeLength(this.#buffer, this.#dataFrameOffset, mergedLength);
    this.#usedBytes += length;
    this.length += length;
  }

  /** Writes one frame. The caller must not modify the payload afterwards. */
  frame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    this.#dataStreamId = 0;
    const isCopied = payload.length <= MAX_COPIED_BYTES;
    const bytes = FRAME_HEADER_BYTES + (isCopied ? payload.length : 0);
    if (this.#usedBytes + bytes > this.#buffer.length) this.#grow(bytes);
    const buffer = this.#buffer;
    const offset = this.#usedBytes;
    writeLength(buffer, offset, payload.length);
    buffer[offset + 3] = type;
    buffer[offset + 4] = flags;
    writeUint32(buffer, offset + 5, streamId);
    if (isCopied) buffer.set(payload, offset + FRAME_HEADER_BYTES);
    this.#usedBytes += bytes;
    this.length += FRAME_HEADER_BYTES + payload.length;
    if (isCopied) return;
    this.#finishPart();
    this.#parts.push(payload);
  }

  /** Writes a header block in as many frames as it takes. */
  headers(streamId: number, block: Uint8Array, isEnd: boolean): void {
    const endStream = isEnd ? Flag.END_STREAM : 0;
    const max = MAX_FRAME_BYTES;
    if (block.length <= max) {
      this.frame(FrameType.HEADERS, endStream | Flag.END_HEADERS, streamId, block);
      return;
    }
    this.frame(FrameType.HEADERS, endStream, streamId, block.subarray(0, max));
    for (let offset = max; offset < block.length; offset += max) {
      const flags = offset + max >= block.length ? Flag.END_HEADERS : 0;
      this.frame(FrameType.CONTINUATION, flags, streamId, block.subarray(offset, offset + max));
    }
  }

  /** Writes a frame whose payload is one 32-bit number: WINDOW_UPDATE or RST_STREAM. */
  uint32Frame(type: number, streamId: number, value: number): void {
    writeUint32(this.#uint32Scratch, 0, value);
    this.frame(type, 0, streamId, this.#uint32Scratch);
  }

  /** Writes a GOAWAY frame. Streams after `lastStreamId` will not be processed. `text` is human-readable debug data. */
  goAway(lastStreamId: number, code: ErrorCode, text: string): void {
    const payload = new Uint8Array(8 + text.length);
    writeUint32(payload, 0, lastStreamId);
    writeUint32(payload, 4, code);
    payload.set(bytesOf(text), 8);
    this.frame(FrameType.GOAWAY, 0, 0, payload);
  }

  /** Removes and returns all pending output, in order. The caller owns the returned buffers. */
  take(): readonly Uint8Array[] {
    this.#finishPart();
    const parts = this.#parts;
    this.#parts = [];
    this.length = 0;
    return parts;
  }

  /**
   * Finishes the current part. A small part is copied, so that the buffer can be reused. A large part is a view of the
   * buffer, so the next part gets a new buffer.
   */
  #finishPart(): void {
    this.#dataStreamId = 0;
    if (this.#usedBytes === 0) return;
    this.#expectedBytes = this.#usedBytes;
    const isSmall = this.#usedBytes <= MAX_COPIED_BYTES;
    this.#parts.push(isSmall ? this.#buffer.slice(0, this.#usedBytes) : this.#buffer.subarray(0, this.#usedBytes));
    if (!isSmall || this.#buffer.length > MAX_COPIED_BYTES) this.#buffer = EMPTY;
    this.#usedBytes = 0;
  }

  #grow(bytes: number): void {
    const minLength = Math.max(this.#usedBytes === 0 ? this.#expectedBytes : 0, this.#usedBytes + bytes);
    let length = Math.max(INITIAL_BUFFER_BYTES, this.#buffer.length * 2);
    while (length < minLength) length *= 2;
    const buffer = new Uint8Array(length);
    buffer.set(this.#buffer.subarray(0, this.#usedBytes));
    this.#buffer = buffer;
  }
}

function writeLength(buffer: Uint8Array, offset: number, length: number): void {
  buffer[offset] = length >>> 16;
  buffer[offset + 1] = length >>> 8;
  buffer[offset + 2] = length;
}
