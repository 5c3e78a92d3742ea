import { create } from "@bufbuild/protobuf";
import { expect, test, vi } from "vitest";
import { WatchSender } from "#/server/api/services/watch/watch-sender.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { TINY_BYTES } from "#/server/lib/memory/client-limits.ts";
import { WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { MB, testMemory } from "#/test/unit/server/lib/memory/test-memory.ts";

function setUp() {
  const { memory, connect } = testMemory({ responseBytes: MB, maxResponseBytes: 2 * MB });
  const connection = connect();
  const call = { consumer: { memory: connection.call() }, send: vi.fn(() => true) };
  const sender = new WatchSender({ node: {}, call, fragmentBytes: Infinity });
  return { memory, connection, call, send: (bytes) => sender.send(create(WatchResponseSchema), bytes, undefined) };
}

test("while the share for responses is full, only a tiny response is sent", async () => {
  const { memory, connection, call, send } = setUp();
  connection.setBuffered(MB, 0);
  expect(send(TINY_BYTES)).toBeUndefined();
  const sending = send(TINY_BYTES + 1);
  expect(call.send).toHaveBeenCalledOnce();
  connection.setBuffered(0, 0);
  await sending;
  expect([call.send.mock.calls.length, memory.responses.heldBytes]).toEqual([2, 0]);
});

test("a revision that can never fit is not sent, and its error names the limit", async () => {
  const { call, send } = setUp();
  expect((await send(2 * MB + 1)).detail).toContain("(2000001 vs. 2000000)");
  expect(call.send).not.toHaveBeenCalled();
});

test("a watcher that takes fragments needs memory for only one of them", async () => {
  const { connect } = testMemory({ responseBytes: MB, maxResponseBytes: 2 * MB });
  const call = { consumer: { memory: connect().call() }, send: vi.fn(() => true) };
  const sender = new WatchSender({ node: { read: runToCompletion }, call, fragmentBytes: MB });
  const events = Array.from({ length: 5 }, () => ({ kv: { value: new Uint8Array(0.6 * MB) } }));
  await sender.send(create(WatchResponseSchema, { events }), 3 * MB, { wantsFragments: true });
  expect(call.send.mock.calls.map(([{ fragment }]) => fragment)).toEqual([true, true, true, true, false]);
});
