import { expect, test } from "vitest";
import { FastElection } from "#/server/consensus/driver/fast-election.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { RawNodeGroup } from "../raft/raw-node-group.ts";

/** A follower of member 2. It records when it wakes the Ready loop, and whether it has then asked for votes. */
function setUp(id = 1n) {
  const clock = new ManualClock();
  const startMs = clock.nowMs;
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n, 4n] });
  group.elect(2n);
  const raft = group.node(id);
  const state = { mayCampaign: true, forgottenAtMs: [], campaignsAtMs: [] };
  const onStepped = () => {
    const isCampaign = raft.ready().messages.length > 0;
    raft.advance();
    (isCampaign ? state.campaignsAtMs : state.forgottenAtMs).push(clock.nowMs - startMs);
  };
  const election = new FastElection({ raft, clock, tickMs: 100, mayCampaign: () => state.mayCampaign, onStepped });
  return { clock, group, raft, state, election };
}

test.each([
  [1n, [10, 310, 610]],
  [3n, [110, 410, 710]],
  [4n, [210, 510, 810]],
])("when the leader is gone, voter %i campaigns three times, a tick after the voter before it", (id, timesMs) => {
  const { clock, raft, state, election } = setUp(id);
  election.onPeerGone(2n);
  expect(raft.basicStatus().leader).toBe(0n);
  clock.advance(5000);
  expect(state).toMatchObject({ forgottenAtMs: [0], campaignsAtMs: timesMs });
});

test.each([
  ["another follower is gone", 3n, true],
  ["a safeguard forbids a campaign", 2n, false],
])("a follower keeps its leader if %s", (_, peer, mayCampaign) => {
  const { clock, raft, state, election } = setUp();
  state.mayCampaign = mayCampaign;
  election.onPeerGone(peer);
  clock.advance(5000);
  expect([raft.basicStatus().leader, state.campaignsAtMs]).toEqual([2n, []]);
});

function hearFromLeader({ group }) {
  group.tick(2n, 1);
  group.settle();
}

test.each([
  ["the member hears from a leader", hearFromLeader],
  ["a safeguard forbids them", ({ state }) => (state.mayCampaign = false)],
  ["the member stops", ({ election }) => election.stop()],
])("the campaigns end when %s", (_, interrupt) => {
  const member = setUp();
  member.election.onPeerGone(2n);
  member.clock.advance(100);
  interrupt(member);
  member.clock.advance(5000);
  expect(member.state.campaignsAtMs).toEqual([10]);
});

test("a second loss of the leader replaces the campaigns of the first", () => {
  const member = setUp();
  member.election.onPeerGone(2n);
  member.clock.advance(100);
  hearFromLeader(member);
  member.election.onPeerGone(2n);
  member.clock.advance(5000);
  expect(member.state.campaignsAtMs).toEqual([10, 110, 410, 710]);
});
