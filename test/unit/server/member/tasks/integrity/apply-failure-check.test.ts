import { expect, test } from "vitest";
import { DivergenceError, ApplyFailureCheck } from "#/server/member/tasks/integrity/apply-failure-check.ts";
import type { Replica } from "#/server/member/data-dir/replica.ts";
import type { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import type { EntryOutcome, PeerCalls } from "#/server/lib/ports/network.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";

const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/**
 * Sets up the check on member 1. When an entry fails to apply, the check asks the peers for their results, and either
 * skips the entry or reports that this member has diverged. Each argument adds a peer and lists its successive
 * responses.
 */
function setUp(...peerResponses: readonly (readonly EntryOutcome[])[]) {
  const machine = new TestMachine();
  const failures: unknown[] = [];
  const voters = [1n, ...peerResponses.map((_, peerIndex) => BigInt(peerIndex + 2))];
  const requestCounts = peerResponses.map(() => 0);
  const calls = {
    entryOutcome: async ([url = ""]: readonly string[]) => {
      const peerIndex = Number(url);
      return (
        peerResponses[peerIndex]?.[Math.min(requestCounts[peerIndex]!++, peerResponses[peerIndex].length - 1)] ??
        "pending"
      );
    },
  } as unknown as PeerCalls;
  const confState = { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const replica = { machine: machine.machine, store: new MemoryStore(), storeFolder: "", confState } as Replica;
  replica.machine.membership.member = (id) => ({ peerUrls: [String(id - 2n)] }) as never;
  const failureCheck = new ApplyFailureCheck({
    selfId: 1n,
    bornAt: async () => 0,
    replica,
    logger,
    calls,
    flusher: { flush: async () => machine.flush() } as unknown as StoreFlusher,
    // Timers fire without a delay.
    clock: { after: (_: number, task: () => void) => void setImmediate(task) } as never,
    onFailure: (error) => failures.push(error),
  });
  return { subject: failureCheck, machine, replica, failures };
}

test.each<[string, readonly (readonly EntryOutcome[])[], "skipped" | "diverged"]>([
  ["a sole member skips it", [], "skipped"],
  ["one of two members skips it if the other failed too", [["failed"]], "skipped"],
  ["one of two members diverges if the other applied it", [["applied"]], "diverged"],
  ["one of three members skips it if another fails later", [["pending", "pending", "failed"], ["pending"]], "skipped"],
  ["one of three members diverges if both others applied it", [["applied"], ["pending", "applied"]], "diverged"],
  [
    "one of three members skips it if one peer cannot know and one failed",
    [["unknown"], ["pending", "failed"]],
    "skipped",
  ],
  ["one of three members exits if no peer can know", [["unknown"], ["unknown"]], "diverged"],
  [
    "one of three members skips it if one peer applied it and one failed",
    [["applied"], ["pending", "failed"]],
    "skipped",
  ],
])("an entry that fails to apply: %s", async (_, peerResponses, expected) => {
  const { subject: failureCheck } = setUp(...peerResponses);
  const confirmation = failureCheck.confirmSkip(7, new Error("a bug"));
  if (expected === "diverged") await expect(confirmation).rejects.toThrow(DivergenceError);
  else await confirmation;
});

test("a member exits if it applied an entry that failed on the majority, and records the divergence for its next start", async () => {
  const { subject: failureCheck, machine, failures } = setUp(["failed"], ["failed"]);
  for (const value of ["1", "2"]) machine.put("a", value);
  expect(await failureCheck.reportOutcome(3)).toBe("pending");
  expect(await failureCheck.reportOutcome(2)).toBe("applied");
  await expect.poll(() => failures).toHaveLength(1);
  expect(failures[0]).toBeInstanceOf(DivergenceError);
  expect(machine.restarted().machine.failedEntries.divergedAt).toBe(2);
});

test("a member keeps running if the entry failed only on a minority", async () => {
  const { subject: failureCheck, machine, failures } = setUp(["failed"], ["applied"]);
  machine.put("a", "1");
  expect(await failureCheck.reportOutcome(1)).toBe("applied");
  await new Promise((resolve) => {
    setTimeout(resolve, 20);
  });
  expect(failures).toEqual([]);
});

test("a member that stops while the peers are undecided neither skips the entry nor reports a divergence", async () => {
  const { subject: failureCheck } = setUp(["pending", "failed"], ["pending", "failed"]);
  const confirmation = failureCheck.confirmSkip(7, new Error("a bug"));
  failureCheck.stop();
  await expect(confirmation).rejects.toMatchObject({ fault: "stopped" });
});

test("a member cannot know the outcome of an entry that is older than its full list of skipped entries", async () => {
  const { subject: failureCheck, machine } = setUp(["applied"], ["applied"]);
  for (let index = 1; index <= 70; index++) machine.put("a", "1");
  for (let index = 2; index <= 66; index++) machine.machine.failedEntries.add(index);
  const outcomes = await Promise.all([2, 3, 67].map((index) => failureCheck.reportOutcome(index)));
  expect(outcomes).toEqual(["unknown", "failed", "applied"]);
});

test("a member records no divergence in a snapshot that has replaced its data meanwhile", async () => {
  const { subject: failureCheck, machine, replica, failures } = setUp(["pending", "failed"], ["pending", "failed"]);
  machine.put("a", "1");
  expect(await failureCheck.reportOutcome(1)).toBe("applied");
  replica.machine = Object.assign(new TestMachine().machine, { membership: replica.machine.membership });
  for (let iteration = 0; iteration < 5; iteration++) await new Promise(setImmediate);
  expect([failures, replica.machine.failedEntries.divergedAt]).toEqual([[], undefined]);
});
