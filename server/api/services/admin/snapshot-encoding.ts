import type { SnapshotResponse } from "../../../lib/proto/gen/rpc_pb.js";
import { bytesFieldSize, numberFieldSize, WireWriter } from "../../../lib/proto/wire.ts";

const TAG = { remainingBytes: 0x10, blob: 0x1a, version: 0x22 } as const;
const encoder = new TextEncoder();

/**
 * Encodes a SnapshotResponse, copying its chunk only once. The generated codec makes three copies, which adds up to a
 * lot of garbage over a whole database. As in etcd, the response has no header.
 */
export function encodeSnapshotResponse(response: unknown): Uint8Array {
  const { remainingBytes, blob, version: text } = response as SnapshotResponse;
  const version = encoder.encode(text);
  const size = numberFieldSize(remainingBytes) + bytesFieldSize(blob) + bytesFieldSize(version);
  const writer = new WireWriter(Buffer.allocUnsafe(size));
  writer.numberField(TAG.remainingBytes, remainingBytes);
  writer.bytesField(TAG.blob, blob);
  writer.bytesField(TAG.version, version);
  return writer.buffer;
}
