import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { readsRange, txnPlanBytes } from "../../../server/apply/txn-plan-bytes.ts";
import { runToCompletion } from "../../../server/base/slices.ts";
import { VERSION_BYTES } from "../../../server/mvcc/range-plan.ts";
import { RangeRequest_SortTarget as SortTarget, TxnRequestSchema } from "../../../server/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "../../support/storage/test-machine.ts";

const ALL = { key: bytes("k"), rangeEnd: bytes("l") };
const range = (fields = {}) => ({ request: { case: "requestRange", value: { ...ALL, ...fields } } });
const nested = (value) => ({ request: { case: "requestTxn", value } });

test.each([
  ["the existing keys of a range", { success: [range()] }, 200],
  ["deleted keys too at an earlier revision", { success: [range({ revision: 5n })] }, 300],
  ["no more than the limit", { success: [range({ limit: 50n })] }, 50],
  ["all keys that must be sorted by value", { success: [range({ limit: 1n, sortTarget: SortTarget.VALUE })] }, 200],
  ["no keys that are only counted", { success: [range({ countOnly: true })] }, 0],
  ["the larger branch", { success: [range()], failure: [range(), range()] }, 400],
  ["nested transactions", { failure: [nested({ success: [range()] })] }, 200],
])("the plans of a write count %s", (_, fields, keys) => {
  const member = new TestMachine();
  for (let index = 100; index < 400; index++) member.put(`k${index}`, "");
  member.apply({ deleteRange: { key: bytes("k1"), rangeEnd: bytes("k2") } });
  const txn = create(TxnRequestSchema, fields);
  expect(readsRange(txn)).toBe(true);
  expect(runToCompletion(txnPlanBytes(member.machine.mvcc.index, txn))).toBe(keys * VERSION_BYTES);
});

test("kube-apiserver's update, which reads one key, needs no estimate", () => {
  expect(readsRange(create(TxnRequestSchema, { failure: [range({ rangeEnd: bytes("") })] }))).toBe(false);
});
