import { create, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { TxnRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { decodeEntryRequest, decodeTxn } from "#/server/lib/proto/nested-requests.ts";

type Txn = MessageInitShape<typeof TxnRequestSchema>;

/** Returns a txn with `levels` txns nested inside it. The innermost one has a compare. */
function nested(levels: number): Txn {
  const inner: Txn = { compare: [{ key: Uint8Array.of(97) }] };
  let txn = inner;
  for (let i = 0; i < levels; i++) txn = { success: [{ request: { case: "requestTxn", value: txn } }] };
  return txn;
}

test("decodes a txn that is nested as deeply as etcd's limit on operations allows", () => {
  const txn = create(TxnRequestSchema, nested(128));
  expect(decodeTxn(toBinary(TxnRequestSchema, txn))).toEqual(txn);
});

test("any txn that is accepted from a client can be decoded from the log, where it is nested one level deeper", () => {
  let accepted = 0;
  for (let levels = 0; levels < 200; levels++) {
    const txn = create(TxnRequestSchema, nested(levels));
    try {
      decodeTxn(toBinary(TxnRequestSchema, txn));
    } catch {
      break;
    }
    accepted++;
    const data = toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, { txn, header: { ID: 1n } }));
    expect(() => decodeEntryRequest(data), `${String(levels)} levels`).not.toThrow();
  }
  expect(accepted).toBeGreaterThan(128);
  expect(accepted).toBeLessThan(200);
});

test("rejects a message that is nested too deeply", () => {
  const bytes = toBinary(TxnRequestSchema, create(TxnRequestSchema, nested(600)));
  expect(() => decodeTxn(bytes)).toThrow("too-many-ops");
});

test.each([
  ["PUT", "/0/version", "3.5.0"],
  ["PUT", "/0/members/8e9e05c52164694d/attributes", '{"name":"m0","clientURLs":["http://localhost:2379"]}'],
  ["DELETE", "/1/key", ""],
  ["QGET", "/1/key", ""],
  ["POST", "/1/key", "value"],
  ["SYNC", "", ""],
])("decodes a v2 API request that etcd 3.5 writes without a wrapper message: %s %s", (Method, Path, Val) => {
  // etcd 3.5 also encodes fields that have their zero value.
  const stringFields = [Method, Path, Val].map((text, i) => [(i + 2) * 8 + 2, Buffer.from(text)] as const);
  const bytes = [Buffer.of(0x08, 0x07), ...stringFields.flatMap(([tag, text]) => [Buffer.of(tag, text.length), text])];
  const data = Buffer.concat([...bytes, Buffer.of(0x28, 0, 0x32, 0, 0x38, 0, 0x48, 0, 0x50, 0, 0x58, 0)]);
  expect(decodeEntryRequest(data)).toMatchObject({ ID: 0n, v2: { ID: 7n, Method, Path, Val } });
});

test("rejects an entry that is in neither format", () => {
  expect(() => decodeEntryRequest(Buffer.from("garbage"))).toThrow();
});
