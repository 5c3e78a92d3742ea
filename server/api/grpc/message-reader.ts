import { must } from "../../lib/base/assert.ts";
import { concatBytes } from "../../lib/base/bytes.ts";
import { Code, RpcError } from "../../lib/rpc/status.ts";

/** The size of a gRPC message prefix: one byte for the compression flag and four for the length. */
export const PREFIX_BYTES = 5;
/** Parts shorter than this are copied, because a view would keep the whole chunk of socket input in memory. */
const MIN_VIEW_BYTES = 4096;
/**
 * Copied parts share buffers of up to this size. A one-byte part in its own buffer would use a hundred times its size.
 */
const MAX_COPY_BUFFER_BYTES = 64 * 1024;

/** Reassembles the messages of a call, regardless of how its data is split. */
export class MessageReader {
  readonly #maxBytes: number;
  readonly #parts: Uint8Array[] = [];
  #bufferedBytes = 0;
  /** The free bytes in the buffer after the last part. */
  #spareBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Whether an incomplete message is buffered. */
  get hasPartialMessage(): boolean {
    return this.#bufferedBytes > 0;
  }

  /** The size of the incomplete message with its prefix, or undefined until a prefix has arrived. */
  get partialMessageBytes(): number | undefined {
    return this.#bufferedBytes < PREFIX_BYTES ? undefined : this.#neededBytes();
  }

  /**
   * Moves the incomplete message into a buffer of its whole size. Its later parts are then copied as they arrive, so
   * they die young, and the message never exists twice.
   */
  allocate(): void {
    const bytes = this.partialMessageBytes;
    if (bytes === undefined) return;
    const { buffer, byteOffset } = Buffer.allocUnsafeSlow(bytes);
    const [whole, parts] = [new Uint8Array(buffer, byteOffset, 0), this.#parts.splice(0)];
    this.#parts.push(whole);
    this.#spareBytes = bytes;
    for (const part of parts) this.#appendCopy(part);
  }

  /**
   * Calls `onMessage` for each message that `data` completes. Throws an `RpcError` as soon as a prefix announces an
   * oversized message.
   */
  read(data: Uint8Array, onMessage: (message: Uint8Array, isCompressed: boolean) => void): void {
    let bytes = data;
    if (this.#bufferedBytes > 0) {
      this.#bufferPart(data);
      const needed = this.#neededBytes();
      if (this.#bufferedBytes < needed) return;
      bytes = this.#parts.length === 1 ? must(this.#parts[0]) : concatBytes(this.#parts);
      this.#parts.length = 0;
      this.#bufferedBytes = 0;
      this.#spareBytes = 0;
    }
    let offset = 0;
    while (bytes.length - offset >= PREFIX_BYTES) {
      const end = offset + PREFIX_BYTES + this.#lengthAt(bytes, offset);
      if (end > bytes.length) break;
      onMessage(bytes.subarray(offset + PREFIX_BYTES, end), bytes[offset] !== 0);
      offset = end;
    }
    if (offset === bytes.length) return;
    this.#bufferPart(bytes.subarray(offset));
  }

  #bufferPart(part: Uint8Array): void {
    if (part.length < MIN_VIEW_BYTES || part.length <= this.#spareBytes) this.#appendCopy(part);
    else {
      this.#parts.push(part);
      this.#spareBytes = 0;
    }
    this.#bufferedBytes += part.length;
  }

  /**
   * Copies a part to the end of the last buffer, or into a new buffer if it does not fit. The size of a new buffer
   * grows with the amount of buffered data, because more small parts may follow.
   */
  #appendCopy(part: Uint8Array): void {
    const last = this.#parts.at(-1);
    if (last && part.length <= this.#spareBytes) {
      const extended = new Uint8Array(last.buffer, last.byteOffset, last.length + part.length);
      extended.set(part, last.length);
      this.#parts[this.#parts.length - 1] = extended;
      this.#spareBytes -= part.length;
      return;
    }
    const buffer = new Uint8Array(Math.max(part.length, Math.min(this.#bufferedBytes, MAX_COPY_BUFFER_BYTES)));
    buffer.set(part);
    this.#parts.push(buffer.subarray(0, part.length));
    this.#spareBytes = buffer.length - part.length;
  }

  /**
   * Returns the total size of the current message, including its prefix. Returns the size of the prefix if the message
   * length is not known yet.
   */
  #neededBytes(): number {
    const [first] = this.#parts;
    if (first && first.length >= PREFIX_BYTES) return PREFIX_BYTES + this.#lengthAt(first, 0);
    if (this.#bufferedBytes < PREFIX_BYTES) return PREFIX_BYTES;
    const whole = concatBytes(this.#parts);
    this.#parts.splice(0, this.#parts.length, whole);
    this.#spareBytes = 0;
    return PREFIX_BYTES + this.#lengthAt(whole, 0);
  }

  #lengthAt(bytes: Uint8Array, offset: number): number {
    const high = ((bytes[offset + 1] ?? 0) << 8) | (bytes[offset + 2] ?? 0);
    const length = high * 0x1_0000 + (((bytes[offset + 3] ?? 0) << 8) | (bytes[offset + 4] ?? 0));
    if (length <= this.#maxBytes) return length;
    const text = `grpc: received message larger than max (${String(length)} vs. ${String(this.#maxBytes)})`;
    throw new RpcError(Code.RESOURCE_EXHAUSTED, text);
  }
}

/** Prefixes of small messages are cached, because even a tiny typed array uses 200 bytes. */
const smallPrefixes = Array.from<Uint8Array | undefined>({ length: 1024 });

/** Returns the prefix for a message of the given length. The caller must not modify it. */
export function messagePrefix(length: number): Uint8Array {
  return length < smallPrefixes.length ? (smallPrefixes[length] ??= newPrefix(length)) : newPrefix(length);
}

function newPrefix(length: number): Uint8Array {
  const bytes = new Uint8Array(PREFIX_BYTES);
  bytes[1] = length >>> 24;
  bytes[2] = length >>> 16;
  bytes[3] = length >>> 8;
  bytes[4] = length;
  return bytes;
}

/** Returns the message if the bytes hold exactly one complete, uncompressed message. */
export function extractSingleMessage(bytes: Uint8Array, maxBytes: number): Uint8Array | undefined {
  const length = bytes.length - PREFIX_BYTES;
  if (length < 0 || length > maxBytes || bytes[0] !== 0) return undefined;
  const isWhole =
    bytes[4] === (length & 0xff) &&
    bytes[3] === ((length >>> 8) & 0xff) &&
    bytes[2] === ((length >>> 16) & 0xff) &&
    bytes[1] === length >>> 24;
  return isWhole ? bytes.subarray(PREFIX_BYTES) : undefined;
}
