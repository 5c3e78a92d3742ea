import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { WatchSender } from "../../../../server/api/watch/watch-sender.ts";
import { WatchResponseSchema } from "../../../../server/proto/gen/rpc_pb.js";
import { CallAccount } from "../../../../server/memory/call-account.ts";
import { ClientMemory } from "../../../../server/memory/client-memory.ts";
import { ManualClock } from "../../../support/time/manual-clock.ts";

const responseOfSize = (bytes: number) =>
  create(WatchResponseSchema, { events: [{ kv: { value: new Uint8Array(bytes - 64) } }] });

test("while the memory budget is full, waiting events count as client memory (shared events once), and their streams accept no more", async () => {
  const memory = new ClientMemory({ responseBudgetBytes: 100_000 }, new ManualClock());
  const account = memory.open({ host: "a", receivedBytes: () => 0, sentBytes: () => 0, close: () => undefined });
  account.setBuffered(100_000, 0);
  const shared = responseOfSize(1000);
  const sent = [shared, shared, responseOfSize(200)].map(async (response) => {
    const call = { consumer: { memory: new CallAccount(memory, account) }, send: () => true };
    const sender = new WatchSender({ node: {} as never, call: call as never, fragmentBytes: Infinity });
    const sending = sender.send(response, 1000, undefined);
    expect(sender.hasMemoryBudget).toBe(false);
    await sending;
  });
  expect(memory.ledger.chargedBytes).toBe(101_200);
  account.setBuffered(0, 0);
  await Promise.all(sent);
  expect(memory.ledger.chargedBytes).toBe(0);
});
