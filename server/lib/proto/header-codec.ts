import type { ResponseHeader } from "./gen/rpc_pb.js";
import { lengthDelimitedSize, numberFieldSize, WireWriter } from "./wire.ts";

const TAG = { clusterId: 0x08, memberId: 0x10, revision: 0x18, raftTerm: 0x20 } as const;

/** The header is field 1 of every response. */
const FIELD_TAG = 0x0a;

/** Returns the encoded size of a header as a response field, including its tag and length. */
export function headerFieldSize(header: ResponseHeader): number {
  return lengthDelimitedSize(headerSize(header));
}

/** Writes a header as a response field. */
export function writeHeaderField(writer: WireWriter, header: ResponseHeader): void {
  writer.byte(FIELD_TAG);
  writer.varint(headerSize(header));
  writeHeader(writer, header);
}

/** Returns the encoded size of a header, without tag or length. */
function headerSize({ clusterId, memberId, revision, raftTerm }: ResponseHeader): number {
  return numberFieldSize(clusterId) + numberFieldSize(memberId) + numberFieldSize(revision) + numberFieldSize(raftTerm);
}

/** Writes a header as the generated codec does, omitting zero fields. */
function writeHeader(writer: WireWriter, header: ResponseHeader): void {
  writer.numberField(TAG.clusterId, header.clusterId);
  writer.numberField(TAG.memberId, header.memberId);
  writer.numberField(TAG.revision, header.revision);
  writer.numberField(TAG.raftTerm, header.raftTerm);
}

/** Encodes an etcdserverpb.ResponseHeader. */
export function encodeHeader(header: ResponseHeader): Uint8Array {
  const writer = new WireWriter(new Uint8Array(headerSize(header)));
  writeHeader(writer, header);
  return writer.buffer;
}
