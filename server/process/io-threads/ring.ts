/** The positions are 128 bytes apart, so that the two threads do not write to one cache line. */
const HEAD = 0;
const TAIL = 32;
const CONTROL_BYTES = 256;
/** A record starts with four integers: its length, kind, connection and value. Records are aligned to this size. */
const HEADER_BYTES = 16;

/** The header of a record. */
export interface RecordHeader {
  readonly kind: number;
  readonly connection: number;
  readonly value: number;
}

/** Returns the shared memory for a ring. `bytes` must be a power of two. */
export function allocateRing(bytes: number): SharedArrayBuffer {
  return new SharedArrayBuffer(CONTROL_BYTES + bytes);
}

/**
 * A queue of records in shared memory, with one writing and one reading thread. Each has its own instance, and neither
 * ever blocks. The positions count bytes, and overflow as 32-bit integers.
 */
export class Ring {
  readonly #control: Int32Array<SharedArrayBuffer>;
  readonly #words: Int32Array;
  readonly #bytes: Buffer;
  readonly #mask: number;
  /** Where this thread writes or reads next. */
  #position = 0;

  constructor(memory: SharedArrayBuffer) {
    this.#control = new Int32Array(memory, 0, CONTROL_BYTES / 4);
    this.#words = new Int32Array(memory, CONTROL_BYTES);
    this.#bytes = Buffer.from(memory, CONTROL_BYTES);
    this.#mask = this.#bytes.length - 1;
  }

  /** The largest payload that fits now. It is negative if not even a header fits. */
  get freeBytes(): number {
    return this.#bytes.length - ((this.#position - Atomics.load(this.#control, TAIL)) | 0) - HEADER_BYTES;
  }

  /** Copies a part of the next record's payload to `offset` in that payload. */
  fill(offset: number, bytes: Uint8Array): void {
    const start = (this.#position + HEADER_BYTES + offset) & this.#mask;
    const untilEnd = this.#bytes.length - start;
    if (bytes.length <= untilEnd) return copy(bytes, this.#bytes, start);
    copy(bytes.subarray(0, untilEnd), this.#bytes, start);
    copy(bytes.subarray(untilEnd), this.#bytes, 0);
  }

  /** Completes the next record. A sleeping reader sees it only after `wakeReader`. */
  commit(kind: number, connection: number, value: number, length: number): void {
    const word = (this.#position & this.#mask) >> 2;
    this.#words[word] = length;
    this.#words[word + 1] = kind;
    this.#words[word + 2] = connection;
    this.#words[word + 3] = value;
    this.#advance(length);
    Atomics.store(this.#control, HEAD, this.#position);
  }

  wakeReader(): void {
    Atomics.notify(this.#control, HEAD);
  }

  /** Calls `run` in a later iteration, once the reader has made space. */
  whenFree(run: () => void): void {
    const tail = Atomics.load(this.#control, TAIL);
    if (this.freeBytes > 0) setImmediate(run);
    else this.#whenChanged(TAIL, tail, run);
  }

  /**
   * Reads up to `maxRecords` of the records that exist now. Each payload is copied to a buffer from `allocate`, so a slow
   * connection holds no space in the ring.
   */
  read(
    maxRecords: number,
    allocate: (length: number) => Uint8Array,
    onRecord: (header: RecordHeader, payload: Uint8Array | undefined) => void,
  ): void {
    const head = Atomics.load(this.#control, HEAD);
    for (let count = 0; count < maxRecords && this.#position !== head; count++) {
      const words = this.#words;
      const word = (this.#position & this.#mask) >> 2;
      const length = words[word] ?? 0;
      const header = { kind: words[word + 1] ?? 0, connection: words[word + 2] ?? 0, value: words[word + 3] ?? 0 };
      const payload = length === 0 ? undefined : this.#copyPayload(allocate(length));
      this.#advance(length);
      Atomics.store(this.#control, TAIL, this.#position);
      onRecord(header, payload);
    }
    Atomics.notify(this.#control, TAIL);
  }

  /** Calls `run` in a later iteration, once there are records to read. */
  whenReadable(run: () => void): void {
    this.#whenChanged(HEAD, this.#position, run);
  }

  #copyPayload(target: Uint8Array): Uint8Array {
    const start = (this.#position + HEADER_BYTES) & this.#mask;
    const first = this.#bytes.subarray(start, start + target.length);
    copy(first, target, 0);
    if (first.length < target.length) copy(this.#bytes.subarray(0, target.length - first.length), target, first.length);
    return target;
  }

  #advance(length: number): void {
    this.#position = (this.#position + ((2 * HEADER_BYTES + length - 1) & -HEADER_BYTES)) | 0;
  }

  #whenChanged(index: number, known: number, run: () => void): void {
    const wait = Atomics.waitAsync(this.#control, index, known);
    if (wait.async) void wait.value.then(run);
    else setImmediate(run);
  }
}

/** Up to this size, the call into Node costs more than V8's slow copy. */
const MAX_SMALL_COPY_BYTES = 256;

/** V8 copies to and from shared memory byte by byte, unless both sides are aligned alike. Node's `fill` uses `memcpy`. */
function copy(source: Uint8Array, target: Uint8Array, offset: number): void {
  if (source.length <= MAX_SMALL_COPY_BYTES) target.set(source, offset);
  else Buffer.prototype.fill.call(target, source, offset, offset + source.length);
}
