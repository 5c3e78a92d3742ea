import { freeNow } from "./free-now.ts";

/**
 * Buffers for large answers, which are used again once they have left. An answer that waits for its client grows old, and V8 frees old
 * buffers only by collecting the whole heap: a member that served lists of a megabyte spent half of its time on that.
 *
 * A buffer that is not given back is garbage like any other, and so is one that nobody has borrowed again by the next full collection.
 */

/** Shorter ones die young. */
const LEAST_BYTES = 64 * 1024;
/** Longer buffers are never pooled. They are freed when they are given back, so that they do not pile up as garbage. */
export const MAX_LENT_BYTES = 16 * 1024 * 1024;
/** Sizes from one power of two to the next: a buffer is at most an eighth larger than what it holds. */
const STEPS = 8;
/** Of one size. */
const MAX_FREE = 256;

const lent = new WeakSet<Uint8Array>();
const free = new Map<number, WeakRef<ArrayBufferLike>[]>();

/** An array of this length that holds anything, be it what another client was told: every byte has to be written. */
export function borrowBuffer(length: number): Uint8Array {
  if (length < LEAST_BYTES) return Buffer.allocUnsafe(length);
  const step = length > MAX_LENT_BYTES ? 1 : 2 ** (31 - Math.clz32(length)) / STEPS;
  const size = Math.ceil(length / step) * step;
  const bytes = Buffer.from(freeBuffer(size) ?? Buffer.allocUnsafeSlow(size).buffer, 0, length);
  lent.add(bytes);
  return bytes;
}

/** Whether this very array is to be given back. A view on a part of it is not. */
export function isLent(bytes: Uint8Array): boolean {
  return bytes.length >= LEAST_BYTES && lent.has(bytes);
}

/** Returns a view on a part of a borrowed array. From then on, that view is the array to give back. */
export function narrowLent(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const part = bytes.subarray(start, end);
  if (lent.delete(bytes)) lent.add(part);
  return part;
}

/** Nobody reads the array any more, nor any view on it. Other arrays than borrowed ones are passed over. */
export function giveBack(bytes: Uint8Array): void {
  if (!lent.delete(bytes)) return;
  const { buffer } = bytes;
  if (buffer.byteLength > MAX_LENT_BYTES) return freeNow(bytes);
  const same = free.get(buffer.byteLength) ?? [];
  free.set(buffer.byteLength, same);
  if (same.length < MAX_FREE) same.push(new WeakRef(buffer));
}

function freeBuffer(size: number): ArrayBufferLike | undefined {
  const same = free.get(size) ?? [];
  for (let last = same.pop(); last; last = same.pop()) {
    const buffer = last.deref();
    if (buffer) return buffer;
  }
  return undefined;
}
