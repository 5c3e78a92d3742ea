import { decodeRequest } from "./decode-request.ts";
import { LeaseKeepAliveRequestSchema, type LeaseKeepAliveRequest, type LeaseKeepAliveResponse } from "./gen/rpc_pb.js";
import { headerFieldSize, writeHeaderField } from "./header-codec.ts";
import { tryFastDecode } from "./try-fast-decode.ts";
import { numberFieldSize, type WireReader, WireWriter } from "./wire.ts";

/* A fast codec for lease renewals. It produces the same bytes and values as the generated codec. */

const REQUEST_ID_TAG = 0x08;
const RESPONSE_TAG = { id: 0x10, ttl: 0x18 } as const;

/** Decodes an etcdserverpb.LeaseKeepAliveRequest. */
export function decodeKeepAlive(bytes: Uint8Array): LeaseKeepAliveRequest {
  return tryFastDecode(bytes, readKeepAlive) ?? decodeRequest(LeaseKeepAliveRequestSchema, bytes);
}

/** Encodes an etcdserverpb.LeaseKeepAliveResponse. */
export function encodeKeepAliveResponse({ header, ID, TTL }: LeaseKeepAliveResponse): Uint8Array {
  const size = (header ? headerFieldSize(header) : 0) + numberFieldSize(ID) + numberFieldSize(TTL);
  const writer = new WireWriter(new Uint8Array(size));
  if (header) writeHeaderField(writer, header);
  writer.numberField(RESPONSE_TAG.id, ID);
  writer.numberField(RESPONSE_TAG.ttl, TTL);
  return writer.buffer;
}

function readKeepAlive(reader: WireReader): LeaseKeepAliveRequest | undefined {
  if (reader.done || reader.tag() !== REQUEST_ID_TAG) return undefined;
  const ID = BigInt.asIntN(64, reader.bigVarint());
  return reader.done ? { $typeName: "etcdserverpb.LeaseKeepAliveRequest", ID } : undefined;
}
