import { expect, test } from "vitest";
import { QuorumCheck } from "../../../server/consensus/quorum-check.ts";
import { ManualClock } from "../../support/time/manual-clock.ts";

test("confirms the leader with a read index request whose context differs from those of client reads", async () => {
  const requests: Uint8Array[] = [];
  let id = 0n;
  const quorumCheck = new QuorumCheck({
    requestReadIndex: (context) => void requests.push(context),
    clock: new ManualClock(),
    nextId: () => ++id,
    timeoutMs: 1000,
  });
  const confirmed = quorumCheck.confirmLeader();
  await new Promise(setImmediate);
  const [context = new Uint8Array()] = requests;
  expect(context).toHaveLength(9);
  expect(quorumCheck.onReadState(new Uint8Array(8), 3)).toBe(false);
  expect(quorumCheck.onReadState(context, 3)).toBe(true);
  await confirmed;
});
