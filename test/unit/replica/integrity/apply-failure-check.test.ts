import { expect, test } from "vitest";
import { DivergenceError, ApplyFailureCheck } from "../../../../server/replica/integrity/apply-failure-check.ts";
import type { Replica } from "../../../../server/data-dir/replica.ts";
import type { StoreFlusher } from "../../../../server/replica/store/store-flusher.ts";
import type { EntryOutcome, PeerCalls } from "../../../../server/ports/network.ts";
import { TestMachine } from "../../../support/test-machine.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Sets up the check on member 1. Each argument adds a peer and lists its successive responses. */
function setUp(...others: readonly (readonly EntryOutcome[])[]) {
  const machine = new TestMachine();
  const failures: unknown[] = [];
  const voters = [1n, ...others.map((_, peerIndex) => BigInt(peerIndex + 2))];
  const requestCounts = others.map(() => 0);
  const calls = {
    entryOutcome: async ([url = ""]: readonly string[]) => {
      const peerIndex = Number(url);
      return others[peerIndex]?.[Math.min(requestCounts[peerIndex]!++, others[peerIndex].length - 1)] ?? "pending";
    },
  } as unknown as PeerCalls;
  const confState = { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const replica = { machine: machine.machine, store: new MemoryStore(), storeFolder: "", confState } as Replica;
  replica.machine.membership.member = (id) => ({ peerUrls: [String(id - 2n)] }) as never;
  const subject = new ApplyFailureCheck({
    selfId: 1n,
    replica,
    logger,
    calls,
    flusher: { flush: async () => machine.flush() } as unknown as StoreFlusher,
    // Timers fire without a delay.
    clock: { after: (_: number, task: () => void) => void setImmediate(task) } as never,
    onFailure: (error) => failures.push(error),
  });
  return { subject, machine, failures };
}

test.each<[string, readonly (readonly EntryOutcome[])[], "passed over" | "alone"]>([
  ["a lone member", [], "passed over"],
  ["one of two", [["failed"]], "passed over"],
  ["one of two, the other has applied it", [["applied"]], "alone"],
  ["one of three that come to it one after the other", [["pending", "pending", "failed"], ["pending"]], "passed over"],
  ["one of three, the others have applied it", [["applied"], ["pending", "applied"]], "alone"],
  ["one of three, the others differ", [["applied"], ["pending", "failed"]], "passed over"],
])("%s with an entry that it cannot work out", async (_, others, expected) => {
  const { subject } = setUp(...others);
  const confirmation = subject.confirmSkip(7, new Error("a bug"));
  if (expected === "alone") await expect(confirmation).rejects.toThrow(DivergenceError);
  else await confirmation;
});

test("a member that has applied what most others could not ends, and does not start again on that data", async () => {
  const { subject, machine, failures } = setUp(["failed"], ["failed"]);
  for (const value of ["1", "2"]) machine.put("a", value);
  expect(subject.reportOutcome(3)).toBe("pending");
  expect(subject.reportOutcome(2)).toBe("applied");
  await expect.poll(() => failures).toHaveLength(1);
  expect(failures[0]).toBeInstanceOf(DivergenceError);
  expect(machine.restarted().machine.failedEntries.divergedAt).toBe(2);
});

test("a member that is asked by one that is alone with its bug goes on", async () => {
  const { subject, machine, failures } = setUp(["failed"], ["applied"]);
  machine.put("a", "1");
  expect(subject.reportOutcome(1)).toBe("applied");
  await new Promise((resolve) => {
    setTimeout(resolve, 20);
  });
  expect(failures).toEqual([]);
});
