import { assert } from "../base/assert.ts";
import { ConnectionError, ErrorCode } from "./error-code.ts";
import { FRAME_HEADER_BYTES, readUint31 } from "./frame.ts";

const EMPTY = new Uint8Array(0);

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
  /** The bytes received so far of a frame header that spans chunks. */
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES);
  #headerLength = 0;
  /** The buffer that collects a payload that spans chunks. */
  #payload: Uint8Array | undefined;
  #payloadLength = 0;

  constructor(maxPayloadBytes: number) {
    this.#maxPayloadBytes = maxPayloadBytes;
  }

  /** Accepts the next chunk. The previous one must be consumed, which means that `next` has returned false. */
  push(chunk: Uint8Array): void {
    assert(this.#offset === this.#chunk.length, "a chunk is consumed before the next one is pushed");
    this.#chunk = chunk;
    this.#offset = 0;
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
    const length = ((bytes[offset] ?? 0) << 16) | ((bytes[offset + 1] ?? 0) << 8) | (bytes[offset + 2] ?? 0);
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
