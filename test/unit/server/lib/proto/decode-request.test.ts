import type { DescMessage } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import {
  Auth,
  Cluster,
  DeleteRangeRequestSchema,
  KV,
  Lease,
  Maintenance,
  PutRequestSchema,
  TxnRequestSchema,
  Watch,
  WatchRequestSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { decodeRequest, UNUSED_FIELD } from "#/server/lib/proto/decode-request.ts";

const hex = (text: string): Uint8Array => Buffer.from(text.replaceAll(" ", ""), "hex");

test.each([
  ["a key encoded as a varint", PutRequestSchema, "08 03 12 01 76", "wrong wireType = 0 for field key"],
  [
    "a boolean encoded as a string",
    DeleteRangeRequestSchema,
    "0a 02 61 61 1a 00",
    "wrong wireType = 2 for field prev_kv",
  ],
  [
    "a key encoded as a varint inside an operation",
    TxnRequestSchema,
    "12 04 12 02 08 03",
    "wrong wireType = 0 for field key",
  ],
])("rejects %s", (_, type, bytes, message) => {
  expect(() => decodeRequest(type, hex(bytes))).toThrow(message);
});

test("accepts both packed and unpacked repeated numbers", () => {
  for (const filters of ["2a 01 01", "28 01"]) {
    const request = decodeRequest(WatchRequestSchema, hex(`0a 0${filters.length === 8 ? 3 : 2} ${filters}`));
    expect(request.requestUnion).toMatchObject({ value: { filters: [1] } });
  }
});

test("keeps only the last member of a oneof, without merging earlier ones", () => {
  const bytes = hex("12 0f  12 06 0a 01 61 12 01 76  12 05 0a 01 62 18 01");
  const before = Uint8Array.from(bytes);
  const { success } = decodeRequest(TxnRequestSchema, bytes);
  expect(success).toMatchObject([{ request: { case: "requestPut", value: { key: Uint8Array.of(0x62), lease: 1n } } }]);
  expect(success[0]?.request.value).toMatchObject({ value: new Uint8Array(0) });
  expect(Uint8Array.from(bytes)).toEqual(before);
});

test.each([
  // A range with a three-byte tag, followed by a put. If the rest of that tag were left in place, the bytes would
  // decode as a delete.
  "12 13  8a 80 00 03 0a 01 61  12 0a 0a 01 62 12 05 1a 03 0a 01 63",
  "12 0b  8a 00 03 0a 01 61  12 03 0a 01 62",
])("a replaced oneof member is skipped with its whole tag: %s", (text) => {
  const bytes = hex(text);
  const { success } = decodeRequest(TxnRequestSchema, bytes);
  expect(success).toMatchObject([{ request: { case: "requestPut", value: { key: Uint8Array.of(0x62) } } }]);
});

test("every oneof in a request has one-byte tags, and its message does not use UNUSED_FIELD", () => {
  const oneofs = new Map<string, readonly number[]>();
  const visit = (type: DescMessage, visited: Set<string>): void => {
    if (visited.has(type.typeName)) return;
    visited.add(type.typeName);
    expect(type.oneofs.length).toBeLessThanOrEqual(1);
    for (const { fields } of type.oneofs) {
      oneofs.set(
        type.typeName,
        fields.map(({ number }) => number),
      );
      expect(type.fields.map(({ number }) => number)).not.toContain(UNUSED_FIELD);
    }
    for (const { message } of type.fields) if (message) visit(message, visited);
  };
  const visited = new Set<string>();
  for (const { methods } of [KV, Watch, Lease, Cluster, Maintenance, Auth])
    for (const { input } of methods) visit(input, visited);
  expect([...oneofs.keys()].toSorted()).toEqual([
    "etcdserverpb.Compare",
    "etcdserverpb.RequestOp",
    "etcdserverpb.WatchRequest",
  ]);
  expect([...oneofs.values()].flat().every((number) => number < UNUSED_FIELD)).toBe(true);
});

test("fields inside an unknown group are not treated as fields of the message", () => {
  // Field 60 is a group that contains varint field 1 and string field 7. The key follows the group.
  const request = decodeRequest(PutRequestSchema, hex("e3 03  08 01  3a 01 78  e4 03  0a 01 61"));
  expect(Buffer.from(request.key).toString()).toBe("a");
});
