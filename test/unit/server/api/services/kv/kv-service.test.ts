import { create } from "@bufbuild/protobuf";
import { expect, test, vi } from "vitest";
import { kvService } from "#/server/api/services/kv/kv-service.ts";
import { TxnRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { collectGarbage } from "#/test/support/harness/collect-garbage.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

test("a transaction with a large range holds no memory for its response while it waits for a leader", async () => {
  const member = new TestMachine();
  for (let n = 0; n < 5000; n++) member.put(`k${n}`, "");
  const node = {
    machine: member.machine,
    read: (work) => member.run(work),
    checkQuota: () => undefined,
    reserveMemory: vi.fn(),
    propose: vi.fn(() => new Promise(() => undefined)),
  };
  const success = [
    { request: { case: "requestPut", value: { key: bytes("other") } } },
    { request: { case: "requestRange", value: { key: bytes("k"), rangeEnd: bytes("l") } } },
  ];
  const access = { isEnabled: false, shareChecks: (call) => call };
  void kvService(node, access, { maxTxnOps: 128 }).txn(create(TxnRequestSchema, { success }), {});
  await expect.poll(() => node.propose.mock.calls.length).toBe(1);
  expect(node.reserveMemory).not.toHaveBeenCalled();
});

test("a write whose response waits for memory keeps none of the values that it has rewritten", async () => {
  const member = new TestMachine({ valueCacheBytes: 0 });
  member.put("key", "v".repeat(100_000));
  let change;
  const waiting = [];
  const node = {
    machine: member.machine,
    read: (work) => member.run(work),
    checkQuota: () => undefined,
    async propose(command) {
      const outcome = member.apply(command);
      change = new WeakRef(outcome.changes[0]);
      return outcome;
    },
    resolve: (response) => new Promise((resolve) => waiting.push({ response, resolve })),
  };
  const success = [
    { request: { case: "requestPut", value: { key: bytes("key"), ignoreValue: true, prevKv: true } } },
    { request: { case: "requestRange", value: { key: bytes("key") } } },
  ];
  void kvService(node, { isEnabled: false }, { maxTxnOps: 128 }).txn(create(TxnRequestSchema, { success }), {});
  await expect.poll(() => waiting.length).toBe(1);
  await collectGarbage();
  expect(change.deref()).toBeUndefined();
});
