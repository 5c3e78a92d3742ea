import { expect, test } from "vitest";
import type { NodeId } from "../../../server/base/ids.ts";
import { FirstElection } from "../../../server/consensus/first-election.ts";
import { RawNodeGroup } from "../raft/raw-node-group.ts";

const ELECTION_TICKS = 10;

/** The first ticks after member 1 has started again, until it leads; raft's own count of them is left out. */
function ticksToLead(voters: readonly NodeId[], learners: readonly NodeId[] = []): number | undefined {
  const group = new RawNodeGroup({ voters, learners }, { preVote: true });
  const start = { selfId: 1n, peers: [], isFresh: false, log: { hardState: { term: 3 } } };
  const election = new FirstElection(start, group.node(1n), ELECTION_TICKS);
  for (let tick = 1; tick < ELECTION_TICKS; tick++) {
    election.beforeTick();
    group.settle();
    if (group.node(1n).basicStatus().role === "leader") return tick;
  }
  return undefined;
}

test("an only voter elects itself once the others have had time to call", () => {
  expect(ticksToLead([1n])).toBe(3);
  expect(ticksToLead([1n], [2n])).toBe(3);
});

test("one of several voters waits for its time, and so does a learner", () => {
  expect(ticksToLead([1n, 2n, 3n])).toBeUndefined();
  expect(ticksToLead([2n], [1n])).toBeUndefined();
});
