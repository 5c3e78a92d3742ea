import { freeNow } from "./free-now.ts";

/**
 * Buffers for large answers, which are used again once they have left. An answer that waits for its client grows old, and V8 frees old
 * buffers only by collecting the whole heap: a member that served lists of a megabyte spent half of its time on that.
 *
 * A buffer that is not given back is garbage like any other, and so is one that nobody has borrowed again by the next full collection.
 */

/** Shorter ones die young. */
const MIN_POOLED_BYTES = 64 * 1024;
/** Longer buffers are never pooled. They are freed when they are given back, so that they do not pile up as garbage. */
export const MAX_POOLED_BYTES = 16 * 1024 * 1024;
/** Sizes from one power of two to the next: a buffer is at most an eighth larger than what it holds. */
const SIZE_CLASSES_PER_DOUBLING = 8;
/** Of one size. */
const MAX_FREE_PER_SIZE = 256;

const borrowed = new WeakSet<Uint8Array>();
const freeBySize = new Map<number, WeakRef<ArrayBufferLike>[]>();

/** An array of this length that holds anything, be it what another client was told: every byte has to be written. */
export function borrowBuffer(length: number): Uint8Array {
  if (length < MIN_POOLED_BYTES) return Buffer.allocUnsafe(length);
  const step = length > MAX_POOLED_BYTES ? 1 : 2 ** (31 - Math.clz32(length)) / SIZE_CLASSES_PER_DOUBLING;
  const size = Math.ceil(length / step) * step;
  const bytes = Buffer.from(takeFreeBuffer(size) ?? Buffer.allocUnsafeSlow(size).buffer, 0, length);
  borrowed.add(bytes);
  return bytes;
}

/** Whether this very array is to be given back. A view on a part of it is not. */
export function isBorrowedBuffer(bytes: Uint8Array): boolean {
  return bytes.length >= MIN_POOLED_BYTES && borrowed.has(bytes);
}

/** Returns a view on a part of a borrowed array. From then on, that view is the array to give back. */
export function narrowBorrowedBuffer(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const part = bytes.subarray(start, end);
  if (borrowed.delete(bytes)) borrowed.add(part);
  return part;
}

/** Nobody reads the array any more, nor any view on it. Other arrays than borrowed ones are passed over. */
export function releaseBuffer(bytes: Uint8Array): void {
  if (!borrowed.delete(bytes)) return;
  const { buffer } = bytes;
  if (buffer.byteLength > MAX_POOLED_BYTES) return freeNow(bytes);
  const freeList = freeBySize.get(buffer.byteLength) ?? [];
  freeBySize.set(buffer.byteLength, freeList);
  if (freeList.length < MAX_FREE_PER_SIZE) freeList.push(new WeakRef(buffer));
}

function takeFreeBuffer(size: number): ArrayBufferLike | undefined {
  const freeList = freeBySize.get(size) ?? [];
  for (let last = freeList.pop(); last; last = freeList.pop()) {
    const buffer = last.deref();
    if (buffer) return buffer;
  }
  return undefined;
}
