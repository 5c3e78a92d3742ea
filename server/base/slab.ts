const SLAB_BYTES = 64 * 1024;
/** Larger arrays get memory of their own: they would leave too much of a slab unused. */
const MAX_SLAB_ALLOCATION_BYTES = SLAB_BYTES / 8;

/**
 * Cuts small arrays out of large ones, which is several times cheaper than to allocate each: for many short
 * byte strings that live about equally long, since any one of them keeps its whole slab alive.
 */
export class Slab {
  #buffer = new ArrayBuffer(0);
  #used = 0;
  readonly #slabBytes: number;

  /** `allBytes`: how much will be taken, if that is known. */
  constructor(totalBytes = Infinity) {
    this.#slabBytes = Math.min(totalBytes, SLAB_BYTES);
  }

  /** A zeroed array of this length. */
  take(length: number): Uint8Array {
    if (length > MAX_SLAB_ALLOCATION_BYTES) return new Uint8Array(length);
    if (this.#used + length > this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(this.#slabBytes);
      this.#used = 0;
    }
    const part = new Uint8Array(this.#buffer, this.#used, length);
    this.#used += length;
    return part;
  }

  copyOf(bytes: Uint8Array): Uint8Array {
    const copy = this.take(bytes.length);
    copy.set(bytes);
    return copy;
  }
}

/** What a part of a request may keep in memory without being counted for it. */
const MAX_UNCOUNTED_BYTES = 8 * 1024;

/** A part of what has come from a client, for a call that may hold it for long: a view if that keeps little else, or else a copy. */
export function viewOrCopy(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const view = bytes.subarray(from, to);
  return bytes.buffer.byteLength - view.length <= MAX_UNCOUNTED_BYTES ? view : new Uint8Array(view);
}

/** The same bytes in memory of their own, if they are a part of something larger. */
export function copyIfView(bytes: Uint8Array): Uint8Array {
  return bytes.byteLength === bytes.buffer.byteLength ? bytes : bytes.slice();
}

/**
 * Many arrays that are to be kept for a while. Small ones with memory of their own, as leveldown makes them, become parts of slabs: V8 stops
 * the event loop to free old buffers one by one.
 */
export function packIntoSlabs(arrays: readonly Uint8Array[]): Uint8Array[] {
  const slab = new Slab(arrays.reduce((sum, { length }) => sum + length, 0));
  return arrays.map((bytes) => {
    if (bytes.length > MAX_SLAB_ALLOCATION_BYTES || bytes.byteLength < bytes.buffer.byteLength) return bytes;
    return slab.copyOf(bytes);
  });
}
