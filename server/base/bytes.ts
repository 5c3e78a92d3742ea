/** Up to so many bytes a loop compares faster than a call into Node. */
const MAX_LOOPED_BYTES = 64;

/** Bytewise order of two byte strings, the order of every key in the house: negative, zero or positive. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const commonLength = Math.min(a.length, b.length);
  if (commonLength > MAX_LOOPED_BYTES) return Buffer.compare(a, b);
  for (let i = 0; i < commonLength; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Whether two byte strings are the same. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** One fresh array with all the parts one after the other. */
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

/** The same memory, but not as a Buffer, whose `slice` is no copy: who keeps a key would keep all that came with it. */
export function plainBytes({ buffer, byteOffset, length }: Uint8Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
