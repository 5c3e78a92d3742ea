import { expect, test } from "vitest";
import type { NodeId } from "../../../server/base/ids.ts";
import { FirstElection } from "../../../server/consensus/first-election.ts";
import { RawNodeGroup } from "../raft/raw-node-group.ts";

const ELECTION_TICKS = 10;

/** Ticks after member 1 has started again, until it leads. */
function ticksToLead(callersTicks: number, voters: readonly NodeId[], learners: readonly NodeId[] = []): number {
  const group = new RawNodeGroup({ voters, learners }, { preVote: true });
  const start = { selfId: 1n, peers: [], isFresh: false, log: { hardState: { term: 3 } } };
  const election = new FirstElection(start, group.node(1n), { electionTicks: ELECTION_TICKS, callersTicks });
  election.advance();
  for (let tick = 1; tick < 200; tick++) {
    election.tick();
    group.settle();
    if (group.node(1n).basicStatus().role === "leader") return tick;
  }
  return Infinity;
}

test.each([1, 3, 12, 120])("an only voter elects itself when the others have had their %d ticks to call", (ticks) => {
  expect(ticksToLead(ticks, [1n])).toBe(ticks);
  expect(ticksToLead(ticks, [1n], [2n])).toBe(ticks);
});

test("one of several voters waits for its random time alone, and a learner never leads", () => {
  expect(ticksToLead(1, [1n, 2n, 3n])).toBeGreaterThan(1);
  expect(ticksToLead(120, [1n, 2n, 3n])).toBeLessThanOrEqual(ELECTION_TICKS + 2);
  expect(ticksToLead(3, [2n], [1n])).toBe(Infinity);
});
