import { assert } from "../../lib/base/assert.ts";
import { concatBytes } from "../../lib/base/bytes.ts";
import { ConnectionError, ErrorCode } from "./error-code.ts";
import { FRAME_HEADER_BYTES, FrameType, readUint31 } from "./frame.ts";

const EMPTY = new Uint8Array(0);
/** The limits on unread input to which a chunk may be appended. Each further chunk copies all of it. */
export const MAX_READ_AHEAD_BYTES = 16 * 1024;
export const MAX_READ_AHEAD_CHUNKS = 32;

/**
 * Splits a connection's input into frames, regardless of chunk boundaries. `next` advances to the next frame and stores
 * it in this object's fields, to avoid an allocation per frame. A payload is a view of its chunk, or a separate buffer
 * if it spans chunks. In both cases its bytes are never overwritten.
 */
export class FrameReader {
  type = 0;
  flags = 0;
  streamId = 0;
  /** The buffer that holds the current frame's payload, in the range [from, to). */
  bytes: Uint8Array = EMPTY;
  from = 0;
  to = 0;

  readonly #maxPayloadBytes: number;
  #chunk: Uint8Array = EMPTY;
  #offset = 0;
  /** The number of chunks that have been appended since the input was last consumed. */
  #appendedChunks = 0;
  /** The bytes received so far of a frame header that spans chunks. */
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES);
  #headerLength = 0;
  /** The buffer that collects a payload that spans chunks. */
  #payload: Uint8Array | undefined;
  #payloadLength = 0;

  constructor(maxPayloadBytes: number) {
    this.#maxPayloadBytes = maxPayloadBytes;
  }

  /** Whether `push` may be called. That is always so once `next` has returned false. */
  get hasSpace(): boolean {
    const unreadBytes = this.#chunk.length - this.#offset;
    return unreadBytes === 0 || (unreadBytes < MAX_READ_AHEAD_BYTES && this.#appendedChunks < MAX_READ_AHEAD_CHUNKS);
  }

  /** Accepts the next chunk. */
  push(chunk: Uint8Array): void {
    assert(this.hasSpace, "a chunk is pushed only while there is space");
    const isConsumed = this.#offset === this.#chunk.length;
    this.#appendedChunks = isConsumed ? 0 : this.#appendedChunks + 1;
    this.#chunk = isConsumed ? chunk : concatBytes([this.#chunk.subarray(this.#offset), chunk]);
    this.#offset = 0;
  }

  /**
   * Moves the complete DATA frames of the selected streams to the front of the unread input, in their order, and returns
   * their number. Does nothing in the middle of a frame.
   */
  moveDataFirst(isSelected: (streamId: number) => boolean): number {
    if (this.#payload || this.#headerLength > 0) return 0;
    const chunk = this.#chunk;
    const selected: Uint8Array[] = [];
    const others: Uint8Array[] = [];
    let othersStart = this.#offset;
    for (let start = this.#offset, end = 0; start + FRAME_HEADER_BYTES <= chunk.length; start = end) {
      end = start + FRAME_HEADER_BYTES + payloadLength(chunk, start);
      if (end > chunk.length || chunk[start + 3] !== FrameType.DATA || !isSelected(readUint31(chunk, start + 5)))
        continue;
      if (start > othersStart) others.push(chunk.subarray(othersStart, start));
      selected.push(chunk.subarray(start, end));
      othersStart = end;
    }
    if (others.length > 0) {
      this.#chunk = concatBytes([...selected, ...others, chunk.subarray(othersStart)]);
      this.#offset = 0;
    }
    return selected.length;
  }

  /** Advances to the next frame. Returns false if no complete frame is available. */
  next(): boolean {
    if (this.#payload) return this.#fillPayload(this.#payload);
    const chunk = this.#chunk;
    const offset = this.#offset;
    if (this.#headerLength > 0 || chunk.length - offset < FRAME_HEADER_BYTES) return this.#fillHeader();
    const length = this.#readHeader(chunk, offset);
    const from = offset + FRAME_HEADER_BYTES;
    if (chunk.length - from < length) {
      this.#offset = from;
      return this.#beginPayload(length);
    }
    this.#setPayload(chunk, from, length);
    this.#offset = from + length;
    return true;
  }

  /** Returns a view of the current frame's payload. */
  payload(): Uint8Array {
    return this.bytes.subarray(this.from, this.to);
  }

  /** Parses a frame header and returns the payload's length. */
  #readHeader(bytes: Uint8Array, offset: number): number {
    const length = payloadLength(bytes, offset);
    this.type = bytes[offset + 3] ?? 0;
    this.flags = bytes[offset + 4] ?? 0;
    this.streamId = readUint31(bytes, offset + 5);
    if (length > this.#maxPayloadBytes) throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "frame too large");
    return length;
  }

  #fillHeader(): boolean {
    const part = this.#chunk.subarray(this.#offset, this.#offset + FRAME_HEADER_BYTES - this.#headerLength);
    this.#header.set(part, this.#headerLength);
    this.#headerLength += part.length;
    this.#offset += part.length;
    if (this.#headerLength < FRAME_HEADER_BYTES) return false;
    this.#headerLength = 0;
    return this.#beginPayload(this.#readHeader(this.#header, 0));
  }

  #beginPayload(length: number): boolean {
    this.#payload = length === 0 ? EMPTY : new Uint8Array(length);
    this.#payloadLength = 0;
    return this.#fillPayload(this.#payload);
  }

  #fillPayload(payload: Uint8Array): boolean {
    const part = this.#chunk.subarray(this.#offset, this.#offset + payload.length - this.#payloadLength);
    payload.set(part, this.#payloadLength);
    this.#payloadLength += part.length;
    this.#offset += part.length;
    if (this.#payloadLength < payload.length) return false;
    this.#payload = undefined;
    this.#setPayload(payload, 0, payload.length);
    return true;
  }

  #setPayload(bytes: Uint8Array, from: number, length: number): void {
    this.bytes = bytes;
    this.from = from;
    this.to = from + length;
  }
}

function payloadLength(bytes: Uint8Array, offset: number): number {
  return ((bytes[offset] ?? 0) << 16) | ((bytes[offset + 1] ?? 0) << 8) | (bytes[offset + 2] ?? 0);
}
