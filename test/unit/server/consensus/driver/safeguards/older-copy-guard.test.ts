import { expect, test } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { OlderCopyGuard } from "#/server/consensus/driver/safeguards/older-copy-guard.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { emptyLog, silentLogger } from "#/test/support/network/peer-member.ts";
import { bytes, RawNodeGroup } from "#/test/unit/server/consensus/raft/raw-node-group.ts";

const REPORTING_PEER = 9n;
/** The member has applied 20 terms, and each began at ten times its number. The last has only its first entry. */
const starts = Array.from({ length: 20 }, (_, at) => ({ index: 10 * (at + 1), term: at + 1, fingerprint: 19 - at }));
const client = { appliedTerms: () => ({ starts }) };

/**
 * Creates a group in which only voter 1 has the latest write. An older copy is a member that runs on an outdated copy
 * of its data directory. The members in `olderCopies` learn from a peer that they once had more entries.
 */
function groupWithOlderCopies(voters: readonly NodeId[], olderCopies: readonly NodeId[], preVote = true) {
  const group = new RawNodeGroup({ voters }, { preVote });
  const removed = new Set<NodeId>();
  const guards = new Map<NodeId, OlderCopyGuard>();
  const runElections = (unreachable: readonly NodeId[]): readonly NodeId[] => {
    group.cutOff.clear();
    for (const id of unreachable) group.cutOff.add(id);
    for (let tick = 0; tick < 300; tick++) {
      for (const guard of guards.values()) guard.tick();
      for (const id of voters) if (guards.get(id)?.mayCampaign ?? true) group.tick(id, 1);
      group.settle();
    }
    return voters.filter((id) => group.node(id).basicStatus().role === "leader");
  };
  if (voters.length > 1) {
    group.elect(1n).propose([bytes("acknowledged")]);
    runElections(voters);
  }
  const failures: unknown[] = [];
  const members = { isKnown: (id: NodeId) => voters.includes(id), isRemoved: (id: NodeId) => removed.has(id) };
  for (const id of olderCopies) {
    const guard = new OlderCopyGuard({
      client,
      members,
      onFailure: (error) => void failures.push(error),
      raft: group.node(id),
      log: group.storages.get(id)!,
      logger: silentLogger,
    });
    guard.onRecordedIndex(REPORTING_PEER, 100);
    guards.set(id, guard);
  }
  group.isDropped = (message) => guards.get(message.to)?.shouldDrop(message) ?? false;
  return { group, guards, removed, failures, run: runElections };
}

test.each([
  ["one of three", [1n, 2n, 3n], [2n], true],
  ["one of three, without pre-vote", [1n, 2n, 3n], [2n], false],
  ["all three", [1n, 2n, 3n], [1n, 2n, 3n], true],
  ["one of two", [1n, 2n], [2n], true],
  ["two of five", [1n, 2n, 3n, 4n, 5n], [2n, 3n], true],
])(
  "members on older copies elect no leader without the newest log, and vote normally once they have that log: %s",
  (_, voters, olderCopies, preVote) => {
    const { group, guards, run: runElections } = groupWithOlderCopies(voters, olderCopies, preVote);
    expect(runElections([1n])).toEqual([]);
    expect(guards.get(2n)?.appliedIndexToReport()).toBe(0);
    expect(runElections([])).toEqual([1n]);
    for (const id of voters) expect(group.applied.get(id)).toEqual(["acknowledged"]);
    expect(guards.get(2n)?.appliedIndexToReport()).toBe(4);
    expect(runElections([1n])).toHaveLength(voters.length > 2 ? 1 : 0);
  },
);

test("an older copy of a sole voter does not become leader until the peers that reported it are removed", () => {
  const { removed, run: runElections } = groupWithOlderCopies([1n], [1n]);
  expect(runElections([])).toEqual([]);
  removed.add(REPORTING_PEER);
  expect(runElections([])).toEqual([1n]);
});

test("an older copy does not wait for a vote request from a voter that has reported its last log entry", () => {
  const { guards, run: runElections } = groupWithOlderCopies([1n, 2n, 3n], [2n]);
  expect(runElections([3n])).toEqual([]);
  guards.get(2n)?.onFirstContact(3n, { ...emptyLog.end(), index: 2, term: 2 });
  expect(runElections([3n])).toEqual([1n]);
});

test.each([
  ["has since been removed", { appliedIndex: 3, voters: [1n, 2n] }, [1n]],
  ["is still a voter", { appliedIndex: 3, voters: [1n, 2n, 3n] }, []],
  ["had not yet joined at the peer's applied index", { appliedIndex: 1, voters: [1n, 2n] }, []],
  ["is unknown to the peer", { appliedIndex: 3, voters: [] }, []],
])(
  "an older copy waits for an unreachable voter unless a peer has applied that voter's removal: the voter %s",
  (_, reportedEnd, leaders) => {
    const { guards, run: runElections } = groupWithOlderCopies([1n, 2n, 3n], [2n]);
    guards.get(2n)?.onFirstContact(1n, { index: 3, term: 2, fingerprint: 0, appliedTerm: 2, ...reportedEnd });
    expect(runElections([3n])).toEqual(leaders);
  },
);

test("an older copy has not caught up while its leader has a higher commit index", () => {
  const { group, guards } = groupWithOlderCopies([1n, 2n], [2n]);
  const guard = guards.get(2n)!;
  group.cutOff.clear();
  group.elect(1n);
  const reportedIndexAt = (commit: number): number => {
    guard.shouldDrop(makeMessage({ type: MessageType.App, to: 2n, commit }));
    guard.tick();
    return guard.appliedIndexToReport();
  };
  expect([reportedIndexAt(50), reportedIndexAt(4)]).toEqual([0, 4]);
});

test("an older copy has not caught up until it has what its earlier process may have committed early", () => {
  const { group, guards } = groupWithOlderCopies([1n, 2n], [2n]);
  const guard = guards.get(2n)!;
  group.cutOff.clear();
  const { term } = group.elect(1n).basicStatus();
  for (const index of [5, 50]) guard.shouldDrop(makeMessage({ type: MessageType.Announce, to: 2n, term, index }));
  guard.tick();
  expect(guard.appliedIndexToReport()).toBe(0);
  group.node(1n).propose([bytes("announced")]);
  group.settle();
  guard.tick();
  expect(guard.appliedIndexToReport()).toBe(5);
});

test("a peer's log fingerprint conflicts with the local one only if it differs at the same index and term", () => {
  const guard = groupWithOlderCopies([1n, 2n], [1n]).guards.get(1n)!;
  const end = guard.end();
  const changes = [
    {},
    { fingerprint: 1 },
    { fingerprint: 0 },
    { fingerprint: 1, term: 9 },
    { fingerprint: 1, index: 9 },
  ];
  expect(changes.map((change) => guard.contradicts({ ...end, ...change }))).toEqual([false, true, false, false, false]);
});

test("a leader resets the commit index in its heartbeats, because a higher one would crash a follower on an older copy", () => {
  const { group, guards, run: runElections } = groupWithOlderCopies([1n, 2n], [1n]);
  runElections([]);
  group.tick(1n, 1);
  expect([4, 2].map((index) => guards.get(1n)?.onFirstContact(2n, { ...emptyLog.end(), index, term: 2 }))).toEqual([
    false,
    true,
  ]);
  group.tick(1n, 1);
  expect(group.node(1n).ready().messages).toMatchObject([{ type: MessageType.Heartbeat, commit: 0 }]);
});

test("a peer's term conflicts with the local log only if it differs at an index that both members have committed", () => {
  const guard = groupWithOlderCopies([1n, 2n], [1n]).guards.get(1n)!;
  expect([2, 3].map((appliedIndex) => guard.contradicts({ ...guard.end(), appliedIndex, appliedTerm: 9 }))).toEqual([
    true,
    false,
  ]);
});

test("an older copy that has elected itself as sole voter exits when an unknown member connects, unless it is a standby", () => {
  const { guards, removed, failures, run: runElections } = groupWithOlderCopies([1n], [1n]);
  removed.add(REPORTING_PEER);
  runElections([]);
  for (const [peer, applied] of [
    [REPORTING_PEER, 100],
    [7n, 0],
    [8n, 1],
  ] as const)
    guards.get(1n)?.onRecordedIndex(peer, applied);
  guards.get(1n)?.onRecordedIndex(6n, 1, true);
  expect(failures).toMatchObject([{ message: expect.stringContaining("member 8 has since joined") }]);
});

test.each([
  ["another voter's", false, []],
  ["a standby's", true, [1n]],
])("after %s report, a sole voter on an older copy is elected: %s", (_, isStandby, leaders) => {
  const { guards, removed, run: runElections } = groupWithOlderCopies([1n], [1n]);
  removed.add(REPORTING_PEER);
  guards.get(1n)?.onRecordedIndex(6n, 100, isStandby);
  expect(runElections([])).toEqual(leaders);
});

test.each([
  ["has synced more than it has applied", { applied: 5, stableIndex: 7, lastIndex: 7 }, 5],
  [
    "has applied entries that replace a deposed leader's, before their sync",
    { applied: 6, stableIndex: 4, lastIndex: 7 },
    4,
  ],
  ["has applied entries beyond the end of its WAL", { applied: 6, stableIndex: 6, lastIndex: 3 }, 3],
])(
  "a member that %s reports only what it would keep in a power failure",
  (_, { applied, stableIndex, lastIndex }, reported) => {
    const guard = new OlderCopyGuard({
      client,
      raft: { basicStatus: () => ({ applied }), stableIndex },
      log: { lastIndex: () => lastIndex },
    });
    expect(guard.appliedIndexToReport()).toBe(reported);
  },
);

test("a member that has caught up with a leader ignores a later report of entries that it lacks", () => {
  const { guards, run: runElections } = groupWithOlderCopies([1n, 2n, 3n], [2n]);
  expect(runElections([])).toEqual([1n]);
  guards.get(2n)?.onRecordedIndex(REPORTING_PEER, 100);
  expect(guards.get(2n)?.appliedIndexToReport()).toBe(4);
});

test("a heartbeat does not end an older copy's wait for the entries that the leader has announced", () => {
  const { group, guards } = groupWithOlderCopies([1n, 2n], [2n]);
  const guard = guards.get(2n)!;
  group.cutOff.clear();
  const { term } = group.elect(1n).basicStatus();
  guard.shouldDrop(makeMessage({ type: MessageType.Announce, to: 2n, term, index: 5 }));
  guard.shouldDrop(makeMessage({ type: MessageType.Heartbeat, to: 2n, term }));
  guard.tick();
  expect(guard.appliedIndexToReport()).toBe(0);
});

test.each([
  ["the same request", { index: 20, term: 2, fingerprint: 18 }, false],
  ["another request", { index: 20, term: 2, fingerprint: 7 }, true],
  ["another request at a later entry", { index: 22, term: 2, fingerprint: 7 }, true],
  ["another request one entry later, as after a snapshot from etcd", { index: 21, term: 2, fingerprint: 7 }, false],
  ["another request one entry earlier", { index: 19, term: 2, fingerprint: 7 }, false],
  ["an unknown request", { index: 20, term: 2, fingerprint: 0 }, false],
  ["a request that this member has not applied yet", { index: 200, term: 20, fingerprint: 7 }, false],
  ["a term that this member lacks", { index: 20, term: 21, fingerprint: 7 }, false],
])("a peer whose term began with %s has diverged or not, whatever the log in memory holds", (_, start, expected) => {
  const guard = groupWithOlderCopies([1n, 2n], [1n]).guards.get(1n)!;
  expect(guard.end().termStarts).toEqual(starts.slice(4));
  expect(guard.contradicts({ ...emptyLog.end(), termStarts: [starts[0], start] })).toBe(expected);
});
