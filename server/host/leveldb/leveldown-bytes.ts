/** Views the bytes as a Buffer without copying. leveldown requires the bounds of a range to be Buffers. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
