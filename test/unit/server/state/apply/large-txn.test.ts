import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test, vi } from "vitest";
import { choosePath } from "#/server/state/apply/txn.ts";
import { Pace } from "#/server/lib/base/pace.ts";
import { TxnRequestSchema, TxnResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

const op = (kind, value) => ({ request: { case: `request${kind}`, value } });
const puts = (count) => Array.from({ length: count }, (_, n) => op("Put", { key: bytes(`k${String(n)}`) }));
const txnOf = (success) => create(TxnRequestSchema, { success });

/** Runs sliced work, and counts how often it lets other work run. */
function runCounted(member, work) {
  const onPause = vi.fn();
  return { result: member.run(work, onPause), pauses: onPause.mock.calls.length };
}

test("the choice of the branches of many nested transactions lets other work run", () => {
  const member = new TestMachine();
  const txn = txnOf(Array.from({ length: 1500 }, () => op("Txn", {})));
  const { result, pauses } = runCounted(member, choosePath({ pace: new Pace() }, txn));
  expect(result.nested.size).toBe(1500);
  expect(pauses).toBeGreaterThanOrEqual(3);
});

test("a long read-only transaction lets other work run, and does not see the writes in between", () => {
  const member = new TestMachine();
  member.put("a", "1");
  const txn = txnOf(Array.from({ length: 1000 }, () => op("Range", { key: bytes("b"), countOnly: true })));
  const write = vi.fn(() => member.put("b", "later"));
  const { responses } = member.run(member.machine.readTxn(txn), write);
  expect(responses.filter(({ response }) => response.value.count === 0n)).toHaveLength(1000);
  // It passes over the operations twice: to check them, and to read.
  expect(write.mock.calls.length).toBeGreaterThanOrEqual(4);
});

test("the response to a long transaction is built, measured and encoded in slices", () => {
  const member = new TestMachine();
  const { response } = member.apply({ txn: txnOf(puts(1500)) });
  const built = runCounted(member, response.make());
  const expected = toBinary(TxnResponseSchema, built.result);
  const measured = runCounted(member, built.result.measure());
  const encoded = runCounted(member, built.result.encode(false));
  expect([measured.result, Buffer.compare(built.result.takeEncoded(), expected)]).toEqual([expected.length, 0]);
  expect([built.pauses, measured.pauses, encoded.pauses]).toEqual([3, 3, 7]);
});

test("the revocation of a lease with many keys lets other work run once per slice, and not once per key", () => {
  const member = new TestMachine();
  member.apply({ leaseGrant: { ID: 7n, TTL: 60n } });
  for (let n = 0; n < 1200; n++) member.put(`k${String(n)}`, "", 7n);
  const { result, pauses } = runCounted(member, member.begin({ leaseRevoke: { ID: 7n } }));
  expect(result.changes).toHaveLength(1200);
  expect(pauses).toBeGreaterThanOrEqual(2);
  expect(pauses).toBeLessThan(50);
});
