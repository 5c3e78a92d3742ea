/** Writes the low 32 bits of a number as 4 big-endian bytes. */
export function writeUint32(into: Uint8Array, position: number, value: number): void {
  into[position] = value >>> 24;
  into[position + 1] = value >>> 16;
  into[position + 2] = value >>> 8;
  into[position + 3] = value;
}

/** Reads an unsigned number from 4 big-endian bytes. */
export function readUint32(from: Uint8Array, position: number): number {
  let value = 0;
  for (let i = 0; i < 4; i++) value = value * 256 + (from[position + i] as number);
  return value;
}
