import { toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { COMPATIBILITIES } from "#/server/lib/base/compatibility.ts";
import { DeleteRangeResponseSchema, RangeResponseSchema, TxnResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";

const ALL = { key: bytes("a"), rangeEnd: bytes("z") };

/** Returns a member whose values are only in its store. */
function memberWithKeys() {
  const member = new TestMachine();
  for (const key of ["a", "b", "c"]) member.put(key, key.toUpperCase());
  return member.restarted();
}

test("a range in the log returns the keys as of its entry, even if its response is built after later writes", () => {
  const member = memberWithKeys();
  const { response, revision } = member.apply({ range: ALL });
  member.put("a", "later");
  const { $typeName, kvs } = member.resolve(response);
  expect([$typeName, revision]).toEqual([RangeResponseSchema.typeName, 4]);
  expect(kvs.map(({ value }) => text(value))).toEqual(["A", "B", "C"]);
});

test.each([
  [0n, 4n],
  [4n, 3n],
  [3n, 2n],
])("after a transaction's own puts and deletions, its count at revision %i is %i", (revision, count) => {
  const success = [
    { case: "requestDeleteRange", value: { key: bytes("b") } },
    ...["c", "d", "e"].map((key) => ({ case: "requestPut", value: { key: bytes(key) } })),
    { case: "requestRange", value: { ...ALL, countOnly: true, revision } },
  ].map((request) => ({ request }));
  const { responses } = memberWithKeys().applyAndGetResponse(TxnResponseSchema, { txn: { success } });
  expect(responses.at(-1).response.value.count).toBe(count);
});

test("a deletion's response has the same size before and after it is encoded, also if it is asked to encode in place", () => {
  const member = memberWithKeys();
  const response = member.resolve(member.apply({ deleteRange: { ...ALL, prevKv: true } }).response);
  const expected = toBinary(DeleteRangeResponseSchema, response);
  expect(response.byteLength).toBe(expected.length);
  member.run(response.encode(true));
  expect(response.byteLength).toBe(expected.length);
  expect([...response.takeEncoded()]).toEqual([...expected]);
});

test.each([
  ["3.6", "key-not-found"],
  ["3.7", "lease-not-found"],
])("as in etcd %s, a transaction's put that lacks both its key and its lease fails with %s", (release, fault) => {
  const member = new TestMachine({ compatibility: COMPATIBILITIES[release] });
  const request = { case: "requestPut", value: { key: bytes("a"), ignoreValue: true, lease: 7n } };
  expect(member.apply({ txn: { success: [{ request }] } }).fault).toBe(fault);
});
