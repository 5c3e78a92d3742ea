import { freeNow } from "./free-now.ts";

/**
 * A pool of buffers for large responses. A buffer is reused once its response has been sent. A response that waits for
 * a slow client is promoted to V8's old generation, and V8 frees old buffers only in a full garbage collection. Without
 * the pool, a member that serves 1 MB lists spends half of its time on those collections.
 *
 * A buffer that is never released is garbage collected like any other. The pool holds free buffers weakly, so a full
 * collection also frees those.
 */

/** Shorter buffers are not pooled, because they are collected in the young generation. */
const MIN_POOLED_BYTES = 64 * 1024;
/**
 * Longer buffers are never pooled. They are freed when they are released, so that they do not accumulate as garbage.
 */
export const MAX_POOLED_BYTES = 16 * 1024 * 1024;
/**
 * The number of size classes from one power of two to the next. A buffer is at most an eighth larger than its contents.
 */
const SIZE_CLASSES_PER_DOUBLING = 8;
/** The maximum number of free buffers per size class. */
const MAX_FREE_PER_SIZE = 256;

const borrowed = new WeakSet<Uint8Array>();
const freeBySize = new Map<number, WeakRef<ArrayBufferLike>[]>();

/**
 * Returns an uninitialized array of this length. The array may still hold another client's response, so the caller must
 * write every byte.
 */
export function borrowBuffer(length: number): Uint8Array {
  if (length < MIN_POOLED_BYTES) return Buffer.allocUnsafe(length);
  const step = length > MAX_POOLED_BYTES ? 1 : 2 ** (31 - Math.clz32(length)) / SIZE_CLASSES_PER_DOUBLING;
  const size = Math.ceil(length / step) * step;
  const bytes = Buffer.from(takeFreeBuffer(size) ?? Buffer.allocUnsafeSlow(size).buffer, 0, length);
  borrowed.add(bytes);
  return bytes;
}

/** Checks whether this exact array is borrowed and should be released. A view on a part of it does not count. */
export function isBorrowedBuffer(bytes: Uint8Array): boolean {
  return bytes.length >= MIN_POOLED_BYTES && borrowed.has(bytes);
}

/** Returns a view on a part of a borrowed array. From then on, that view is the array to release. */
export function narrowBorrowedBuffer(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const part = bytes.subarray(start, end);
  if (borrowed.delete(bytes)) borrowed.add(part);
  return part;
}

/**
 * Returns a borrowed array to the pool. Neither the array nor any view on it may be read afterward. Arrays that were
 * not borrowed are ignored.
 */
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
