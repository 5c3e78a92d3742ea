/** For bounds of ranges, of which leveldown makes sure that they are Buffers. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** A plain array: Buffer's `slice` would be a view where a copy is meant. */
export function asBytes(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);
}

/** So many values are copied together, */
const LEAST_PACKED = 32;
/** unless they are larger than this on average. */
const MAX_PACKED_BYTES = 4096;

/**
 * What a read has found, `length` bytes in all, as plain arrays. leveldown gives each value memory of its own. Those of a large answer would
 * grow old while it is put together, and V8 stops the event loop to free them one by one. As views on one copy they cost it little.
 */
export function asValues(values: readonly (Buffer | undefined)[], length: number): readonly (Uint8Array | undefined)[] {
  if (values.length < LEAST_PACKED || length > values.length * MAX_PACKED_BYTES)
    return values.map((value) => value && asBytes(value));
  const { buffer } = Buffer.allocUnsafeSlow(length);
  let at = 0;
  return values.map((value) => {
    if (!value) return undefined;
    const copy = new Uint8Array(buffer, at, value.length);
    copy.set(value);
    at += value.length;
    return copy;
  });
}
