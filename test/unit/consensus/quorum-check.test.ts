import { expect, test } from "vitest";
import { QuorumCheck } from "../../../server/consensus/quorum-check.ts";
import { ManualClock } from "../../support/manual-clock.ts";

test("hears from the cluster by a read index that no reader takes for its own", async () => {
  const asked: Uint8Array[] = [];
  let id = 0n;
  const contact = new QuorumCheck({
    requestReadIndex: (context) => void asked.push(context),
    clock: new ManualClock(),
    nextId: () => ++id,
    timeoutMs: 1000,
  });
  const heard = contact.confirmLeader();
  await new Promise(setImmediate);
  const [context = new Uint8Array()] = asked;
  expect(context).toHaveLength(9);
  expect(contact.onReadState(new Uint8Array(8), 3)).toBe(false);
  expect(contact.onReadState(context, 3)).toBe(true);
  await heard;
});
