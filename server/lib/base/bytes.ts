/** Up to this many bytes, a loop compares faster than a call into Node. */
const MAX_LOOPED_BYTES = 64;

/**
 * Compares two arrays in bytewise order, which is the order of all keys. Returns a negative number, zero or a positive
 * number.
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const commonLength = Math.min(a.length, b.length);
  if (commonLength > MAX_LOOPED_BYTES) return Buffer.compare(a, b);
  for (let i = 0; i < commonLength; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Checks whether two arrays hold the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** Concatenates the parts into a new array. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const result = new Uint8Array(length);
  let position = 0;
  for (const part of parts) {
    result.set(part, position);
    position += part.length;
  }
  return result;
}

/** Whether every byte in [from, to) is zero. */
export function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  for (let i = from; i < to; i++) if (bytes[i] !== 0) return false;
  return true;
}

/**
 * Returns a plain Uint8Array over the same memory. A Buffer's `slice` does not copy, so code that keeps a key sliced
 * from a Buffer would keep the entire Buffer alive.
 */
export function plainBytes({ buffer, byteOffset, length }: Uint8Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}

/** Views the bytes as a Buffer, without copying them. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
