import { readUint32 } from "../../lib/base/uint32.ts";

/** Encodes a counter as 8 big-endian bytes, which is how etcd stores numbers. */
export function uint64Bytes(value: number): Uint8Array {
  return bigUint64Bytes(BigInt(value));
}

/** Encodes an ID as 8 big-endian bytes. A negative ID is encoded in two's complement. */
export function bigUint64Bytes(value: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt.asUintN(64, value));
  return bytes;
}

/** Decodes a counter from 8 big-endian bytes. */
export function readUint64(bytes: Uint8Array, position = 0): number {
  if (position + 8 > bytes.length) throw new RangeError("a counter has fewer than 8 bytes");
  return readUint32(bytes, position) * 2 ** 32 + readUint32(bytes, position + 4);
}

/** Decodes an unsigned 64-bit integer from 8 big-endian bytes. */
export function readBigUint64(bytes: Uint8Array): bigint {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getBigUint64(0);
}
