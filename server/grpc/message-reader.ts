import { concatBytes } from "../base/bytes.ts";
import { Code, RpcError } from "../rpc/status.ts";

/** One byte that says whether the message is compressed, and four for its length. */
export const PREFIX_BYTES = 5;
/** Shorter parts are copied: as views they would keep all that came with them. */
const MIN_VIEW_BYTES = 4096;
/** What is copied is gathered: a part of one byte in memory of its own takes a hundred times as much. */
const MAX_COPY_BUFFER_BYTES = 64 * 1024;

/** Puts the messages of a call together again, however its data is cut. */
export class MessageReader {
  readonly #maxBytes: number;
  readonly #parts: Uint8Array[] = [];
  #heldBytes = 0;
  /** Bytes that are free behind the last part. */
  #spareBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Whether a message has begun that is not whole. */
  get hasPartialMessage(): boolean {
    return this.#heldBytes > 0;
  }

  /** Hands over each message that is whole now. Throws an `RpcError` for one that is too long, before it has come. */
  read(data: Uint8Array, onMessage: (message: Uint8Array, isCompressed: boolean) => void): void {
    let bytes = data;
    if (this.#heldBytes > 0) {
      this.#hold(data);
      const needed = this.#neededBytes();
      if (this.#heldBytes < needed) return;
      bytes = concatBytes(this.#parts);
      this.#parts.length = 0;
      this.#heldBytes = 0;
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
    this.#hold(bytes.subarray(offset));
  }

  #hold(part: Uint8Array): void {
    if (part.length < MIN_VIEW_BYTES) this.#appendCopy(part);
    else {
      this.#parts.push(part);
      this.#spareBytes = 0;
    }
    this.#heldBytes += part.length;
  }

  /** Copies a part behind the last one, or into new memory: as much again as is held, since more of its kind may come. */
  #appendCopy(part: Uint8Array): void {
    const last = this.#parts.at(-1);
    if (last && part.length <= this.#spareBytes) {
      const longer = new Uint8Array(last.buffer, last.byteOffset, last.length + part.length);
      longer.set(part, last.length);
      this.#parts[this.#parts.length - 1] = longer;
      this.#spareBytes -= part.length;
      return;
    }
    const memory = new Uint8Array(Math.max(part.length, Math.min(this.#heldBytes, MAX_COPY_BUFFER_BYTES)));
    memory.set(part);
    this.#parts.push(memory.subarray(0, part.length));
    this.#spareBytes = memory.length - part.length;
  }

  /** Bytes that the message under way takes, as far as that is known. */
  #neededBytes(): number {
    const [first] = this.#parts;
    if (first && first.length >= PREFIX_BYTES) return PREFIX_BYTES + this.#lengthAt(first, 0);
    if (this.#heldBytes < PREFIX_BYTES) return PREFIX_BYTES;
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

/** Those of small messages are made once: a typed array takes 200 bytes, however short it is. */
const smallPrefixes = Array.from<Uint8Array | undefined>({ length: 1024 });

/** What stands before a message of so many bytes. It may not be changed. */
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

/** The message, if these bytes are one whole uncompressed message and nothing else. */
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
