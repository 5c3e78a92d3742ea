const SLAB_BYTES = 64 * 1024;
/** Larger arrays get their own allocation, because they would leave too much of a slab unused. */
const MAX_ALLOCATION_SHARE = 1 / 8;
const MAX_SLAB_ALLOCATION_BYTES = SLAB_BYTES * MAX_ALLOCATION_SHARE;

/**
 * Allocates small arrays from large buffers, which is several times cheaper than allocating each one. Use it for many
 * short arrays with similar lifetimes, because any one of them keeps its whole slab alive.
 */
export class Slab {
  #buffer = new ArrayBuffer(0);
  #used = 0;
  /** The size of the next buffer. */
  #nextBytes: number;
  readonly #slabBytes: number;

  /**
   * `expectedBytes` is the size of the first buffer, if that is below `slabBytes`. Each further buffer is twice as large,
   * so a slab that expects nothing wastes at most as much as it has used.
   */
  constructor(expectedBytes = Infinity, slabBytes = SLAB_BYTES) {
    this.#nextBytes = expectedBytes;
    this.#slabBytes = slabBytes;
  }

  /** Returns a zeroed array of this length. */
  take(length: number): Uint8Array {
    if (length > this.#slabBytes * MAX_ALLOCATION_SHARE) return new Uint8Array(length);
    if (this.#used + length > this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(Math.min(Math.max(this.#nextBytes, length), this.#slabBytes));
      this.#nextBytes = 2 * this.#buffer.byteLength;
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

/**
 * The maximum number of extra bytes that a view on a request may keep alive. The memory limits for clients do not count
 * these bytes.
 */
const MAX_VIEW_OVERHEAD_BYTES = 8 * 1024;

/**
 * Returns a part of a client's input, for a call that may keep that part for a long time. Returns a view if the rest of
 * the underlying buffer is small, and a copy otherwise.
 */
export function viewOrCopy(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const view = bytes.subarray(from, to);
  return bytes.buffer.byteLength - view.length <= MAX_VIEW_OVERHEAD_BYTES ? view : new Uint8Array(view);
}

/** Returns a copy if the array is a view on a larger buffer, and the array itself otherwise. */
export function copyIfView(bytes: Uint8Array): Uint8Array {
  return bytes.byteLength === bytes.buffer.byteLength ? bytes : bytes.slice();
}

/**
 * Prepares many arrays for being kept in memory for some time. Arrays that have a small buffer, such as those
 * from leveldown, are copied into slabs. Otherwise V8 would block the event loop while it frees the old buffers one by
 * one.
 */
export function packIntoSlabs(arrays: readonly Uint8Array[]): Uint8Array[] {
  const slab = new Slab(arrays.reduce((sum, { length }) => sum + length, 0));
  return arrays.map((bytes) => {
    return bytes.buffer.byteLength > MAX_SLAB_ALLOCATION_BYTES ? bytes : slab.copyOf(bytes);
  });
}
