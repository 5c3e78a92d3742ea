import { expect, test } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { FirstElection } from "#/server/consensus/driver/first-election.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { bytes, RawNodeGroup } from "../raft/raw-node-group.ts";

const ELECTION_TICKS = 10;
const PEER_DIAL_WINDOW_TICKS = 12;

/** Returns the number of ticks that member 1 needs to become leader after a restart. */
function ticksUntilLeader(
  peerDialWindowTicks: number,
  voters: readonly NodeId[],
  learners: readonly NodeId[] = [],
): number {
  const group = new RawNodeGroup({ voters, learners }, { preVote: true });
  const start = { selfId: 1n, peers: [], isFirstStart: false, log: { hardState: { term: 3, vote: 0n } } };
  const timing = { electionTicks: ELECTION_TICKS, peerDialWindowTicks, preVote: true };
  const election = new FirstElection(start, group.node(1n), timing, { hasAllLogEnds: true });
  election.fastForwardTicks();
  for (let tick = 1; tick < 200; tick++) {
    election.tick();
    group.settle();
    if (group.node(1n).basicStatus().role === "leader") return tick;
  }
  return Infinity;
}

test.each([1, 3, 12, 120])("a sole voter elects itself after its peers have had %d ticks to dial it", (ticks) => {
  expect(ticksUntilLeader(ticks, [1n])).toBe(ticks);
  expect(ticksUntilLeader(ticks, [1n], [2n])).toBe(ticks);
});

test("one of several voters waits only for its random election timeout, and a learner never becomes leader", () => {
  expect(ticksUntilLeader(1, [1n, 2n, 3n])).toBeGreaterThan(1);
  expect(ticksUntilLeader(120, [1n, 2n, 3n])).toBeLessThanOrEqual(ELECTION_TICKS + 2);
  expect(ticksUntilLeader(3, [2n], [1n])).toBe(Infinity);
});

/**
 * Restarts a member, and ticks all members until the restarted one has a leader. From tick `allVotersConnectedAtTick`
 * on, the restarted member knows where the log of every other voter ends.
 */
function restartAndWaitForLeader(
  group: RawNodeGroup,
  id: NodeId,
  { preVote = true, allMetAtTick: allVotersConnectedAtTick = 1 } = {},
) {
  const node = group.restart(id);
  const start = { selfId: id, peers: [], isFirstStart: false, log: group.storages.get(id)!.initialState() };
  const timing = { electionTicks: ELECTION_TICKS, peerDialWindowTicks: PEER_DIAL_WINDOW_TICKS, preVote };
  const guard = { hasAllLogEnds: false };
  const election = new FirstElection(start, node, timing, guard);
  election.fastForwardTicks();
  for (let ticks = 1; ticks < 200; ticks++) {
    guard.hasAllLogEnds = ticks >= allVotersConnectedAtTick;
    for (const other of group.nodes.keys()) {
      if (other === id) election.tick();
      else group.tick(other, 1);
      group.settle();
    }
    const { leader, term } = node.basicStatus();
    if (leader !== 0n) return { leader, term, ticks };
  }
  throw new Error("no leader was elected");
}

function groupLedByMember1(preVote = true): RawNodeGroup {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n] }, { preVote });
  group.elect(1n);
  return group;
}

test("a leader that restarts immediately is re-elected on its first tick", () => {
  expect(restartAndWaitForLeader(groupLedByMember1(), 1n)).toEqual({ leader: 1n, term: 3, ticks: 1 });
});

test("a restarted leader waits for every voter, because a voter may detect that the leader runs on an older copy of its data", () => {
  expect(restartAndWaitForLeader(groupLedByMember1(), 1n, { allMetAtTick: 5 })).toEqual({
    leader: 1n,
    term: 3,
    ticks: 5,
  });
});

test("a restarted leader waits for an unreachable voter until the time for peers to dial has passed, and then campaigns", () => {
  const group = groupLedByMember1();
  group.cutOff.add(3n);
  group.isDropped = ({ from, type }) => from === 2n && type === MessageType.PreVote;
  const { leader, ticks } = restartAndWaitForLeader(group, 1n, { allMetAtTick: Infinity });
  expect(leader).toBe(1n);
  expect(ticks).toBeGreaterThan(PEER_DIAL_WINDOW_TICKS);
});

test("if a restarted leader had sent entries that it had not written, another member is elected within the timeout", () => {
  const group = groupLedByMember1();
  const storage = group.storages.get(1n)!;
  const leader = group.node(1n);
  leader.propose([bytes("sent, not written")]);
  for (const message of leader.ready().messages) group.node(message.to).step(message);
  expect(storage.lastIndex()).toBe(2);
  const { leader: next, ticks } = restartAndWaitForLeader(group, 1n);
  expect(next).not.toBe(1n);
  expect(ticks).toBeLessThan(ELECTION_TICKS);
});

test.each([true, false])("a restarted leader does not disrupt its successor (pre-vote: %s)", (preVote) => {
  const group = groupLedByMember1(preVote);
  group.cutOff.add(1n);
  group.node(3n).forgetLeader();
  group.elect(2n);
  group.cutOff.clear();
  const sentBeforeRestart = group.sent.length;
  expect(restartAndWaitForLeader(group, 1n, { preVote })).toEqual({ leader: 2n, term: 3, ticks: 1 });
  expect(group.sent.slice(sentBeforeRestart).some(({ type }) => type === MessageType.Vote)).toBe(false);
});

test("a vote request from a follower does not make other followers abandon their leader", () => {
  const group = groupLedByMember1();
  group.elect(2n);
  expect(group.node(3n).basicStatus()).toMatchObject({ leader: 1n, term: 2 });
});

test.each([
  ["the initial member with the smallest ID", 1n, true, 1n],
  ["another initial member", 2n, true, 0n],
  ["a member that has run before", 1n, false, 0n],
])(
  "when a peer connects to %s (ID %d, fresh: %s), the leader before the first tick is %d",
  (_, selfId, isFirstStart, leader) => {
    const voters = [1n, 2n, 3n];
    const group = new RawNodeGroup({ voters });
    const start = {
      selfId,
      peers: voters.map((id) => ({ id })),
      isFirstStart,
      log: { hardState: { term: 1, vote: 0n } },
    };
    const timing = { electionTicks: ELECTION_TICKS, peerDialWindowTicks: PEER_DIAL_WINDOW_TICKS, preVote: true };
    new FirstElection(start, group.node(selfId), timing, { hasAllLogEnds: true }).onPeerConnected();
    group.settle();
    expect(group.node(3n).basicStatus().leader).toBe(leader);
  },
);

test("a sole voter that leads already sends heartbeats while its peers may still dial it", () => {
  const group = new RawNodeGroup({ voters: [1n], learners: [2n] });
  const start = { selfId: 1n, peers: [], isFirstStart: false, log: { hardState: { term: 1, vote: 0n } } };
  const timing = { electionTicks: ELECTION_TICKS, peerDialWindowTicks: PEER_DIAL_WINDOW_TICKS, preVote: true };
  new FirstElection(start, group.elect(1n), timing, { hasAllLogEnds: true }).tick();
  group.settle();
  expect(group.sent.filter(({ type }) => type === MessageType.Heartbeat)).toMatchObject([{ to: 2n }]);
});
