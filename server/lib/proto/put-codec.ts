import { toBinary } from "@bufbuild/protobuf";
import { decodeRequest } from "./decode-request.ts";
import { PutRequestSchema, PutResponseSchema, type PutRequest, type PutResponse } from "./gen/rpc_pb.js";
import { headerFieldSize, writeHeaderField } from "./header-codec.ts";
import { tryFastDecode } from "./try-fast-decode.ts";
import { bytesFieldSize, numberFieldSize, type WireReader, WireWriter } from "./wire.ts";

/*
 * A fast codec for put requests and responses. It produces the same bytes and values as the generated codec in a tenth
 * of the time. Unusual input, such as unknown fields, is left to the generated codec.
 */

const TAG = { key: 0x0a, value: 0x12, lease: 0x18, prevKv: 0x20, ignoreValue: 0x28, ignoreLease: 0x30 } as const;

const EMPTY = new Uint8Array(0);

/** Decodes an etcdserverpb.PutRequest. The key and value are views of the input. */
export function decodePut(bytes: Uint8Array): PutRequest {
  return tryFastDecode(bytes, readPut) ?? decodeRequest(PutRequestSchema, bytes);
}

/** Encodes an etcdserverpb.PutRequest. */
export function encodePut(put: PutRequest): Buffer {
  const bytes = Buffer.allocUnsafe(putSize(put));
  writePut(new WireWriter(bytes), put);
  return bytes;
}

/** Encodes an etcdserverpb.PutResponse. */
export function encodePutResponse(response: PutResponse): Uint8Array {
  const { header, prevKv } = response;
  if (!header || prevKv) return toBinary(PutResponseSchema, response);
  const writer = new WireWriter(new Uint8Array(headerFieldSize(header)));
  writeHeaderField(writer, header);
  return writer.buffer;
}

/** Reads a put at the reader's position. Returns undefined if it has an unexpected field. */
export function readPut(reader: WireReader): PutRequest | undefined {
  const put: PutRequest = {
    $typeName: "etcdserverpb.PutRequest",
    key: EMPTY,
    value: EMPTY,
    lease: 0n,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  };
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === TAG.key) put.key = reader.bytes();
    else if (tag === TAG.value) put.value = reader.bytes();
    else if (tag === TAG.lease) put.lease = BigInt.asIntN(64, reader.bigVarint());
    else if (tag === TAG.prevKv) put.prevKv = reader.bool();
    else if (tag === TAG.ignoreValue) put.ignoreValue = reader.bool();
    else if (tag === TAG.ignoreLease) put.ignoreLease = reader.bool();
    else return undefined;
  }
  return put;
}

/** Returns the encoded size of a put, without tag or length. */
export function putSize({ key, value, lease, prevKv, ignoreValue, ignoreLease }: PutRequest): number {
  const flags = (prevKv ? 2 : 0) + (ignoreValue ? 2 : 0) + (ignoreLease ? 2 : 0);
  return bytesFieldSize(key) + bytesFieldSize(value) + numberFieldSize(lease) + flags;
}

export function writePut(
  writer: WireWriter,
  { key, value, lease, prevKv, ignoreValue, ignoreLease }: PutRequest,
): void {
  writer.bytesField(TAG.key, key);
  writer.bytesField(TAG.value, value);
  writer.numberField(TAG.lease, lease);
  writer.flagField(TAG.prevKv, prevKv);
  writer.flagField(TAG.ignoreValue, ignoreValue);
  writer.flagField(TAG.ignoreLease, ignoreLease);
}
