import { expect, test } from "vitest";
import { ConfChangeTransition, ConfChangeType, EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { makeMessage, type MessageFields } from "#/server/consensus/raft/make-message.ts";
import { bytes, RawNodeGroup } from "./raw-node-group.ts";

function setUp(): RawNodeGroup {
  const earlyCommit = { isAcceptedBy: () => true, isAllowedFor: () => true };
  const options = { asyncStorageWrites: true, maxUnstableApplySize: Infinity, checkQuorum: false, earlyCommit };
  return new RawNodeGroup({ voters: [1n, 2n, 3n] }, options);
}

/** Gives member 2 a message from a peer. */
function deliver(group: RawNodeGroup, fields: Omit<MessageFields, "to">): void {
  group.node(2n).step(makeMessage({ ...fields, to: 2n }));
}

/** Returns an append that follows the first entry, with entries of the given terms. */
function append(from: bigint, term: number, entryTerms: readonly number[]): Omit<MessageFields, "to"> {
  const entries = entryTerms.map((entryTerm, i) => ({
    type: EntryType.Normal,
    index: 2 + i,
    term: entryTerm,
    data: undefined,
  }));
  return { type: MessageType.App, from, term, index: 1, logTerm: 1, entries };
}

test("a vote waits for the voter's sync", () => {
  const group = setUp();
  group.stalledDisks.add(2n);
  deliver(group, { type: MessageType.Vote, from: 1n, term: 2, index: 1, logTerm: 1 });
  group.settle();
  expect(group.sent).toEqual([]);
  group.stalledDisks.clear();
  group.settle();
  expect(group.sent).toMatchObject([{ type: MessageType.VoteResp, to: 1n, reject: false }]);
});

test("a member with a stalled disk starts no new term, and wins once its disk works", () => {
  const group = setUp();
  group.stalledDisks.add(1n);
  expect(group.elect(1n).basicStatus()).toMatchObject({ role: "pre-candidate", term: 1 });
  group.stalledDisks.clear();
  group.settle();
  expect(group.node(1n).basicStatus()).toMatchObject({ role: "leader", term: 2 });
});

test("a candidate that loses its unsynced term in a power failure does not lead that term twice", () => {
  const group = setUp();
  group.stalledDisks.add(1n);
  // Both peers vote for member 1, but only member 2 receives its entries.
  group.isDropped = ({ to, entries }) => to === 3n && entries.length > 0;
  group.elect(1n).propose([bytes("lost")]);
  group.settle();

  group.restart(1n);
  group.stalledDisks.clear();
  group.isDropped = () => false;
  group.cutOff.add(2n);
  group.elect(1n).propose([bytes("kept")]);
  group.settle();
  group.cutOff.clear();
  group.tick(1n, 1);
  group.settle();
  expect([...group.applied.values()]).toEqual([["kept"], ["kept"], ["kept"]]);
});

test("a sync of an earlier term does not commit the entries that replaced it", () => {
  const group = setUp();
  group.isDropped = () => true;
  deliver(group, append(1n, 2, [2, 2]));
  group.settle();
  group.stalledDisks.add(2n);
  deliver(group, append(3n, 3, [3]));
  deliver(group, { type: MessageType.Announce, from: 3n, term: 3, index: 2 });
  group.settle();
  expect(group.node(2n).commit).toBe(1);
  group.stalledDisks.clear();
  group.settle();
  expect(group.node(2n).commit).toBe(2);
});

test("an entry that was replaced and restored is not stable while the write of its replacement is pending", () => {
  const group = setUp();
  const node = group.node(2n);
  const [firstWrite] = [append(1n, 2, [2]), append(3n, 3, [3]), append(1n, 4, [2])].map((message) => {
    deliver(group, message);
    return node.ready().messages.find(({ type }) => type === MessageType.StorageAppend)!;
  });
  group.storages.get(2n)!.append(firstWrite!.entries);
  for (const response of firstWrite!.responses) if (response.to === 2n) node.step(response);
  expect(node.stableIndex).toBe(1);
});

test("a snapshot is stable only once it is written", () => {
  const group = setUp();
  group.stalledDisks.add(2n);
  const { confState } = group.storages.get(2n)!.initialState();
  const snapshot = { data: undefined, metadata: { index: 10, term: 2, confState } };
  deliver(group, { type: MessageType.Snap, from: 1n, term: 2, snapshot });
  group.settle();
  expect(group.node(2n).stableIndex).toBe(1);
  group.stalledDisks.clear();
  group.settle();
  expect(group.node(2n).stableIndex).toBe(10);
});

const addLearner = { type: ConfChangeType.AddLearnerNode, nodeId: 4n };

test.each([
  ["ConfChange", { id: 0n, ...addLearner, context: undefined }],
  ["ConfChangeV2", { transition: ConfChangeTransition.Auto, changes: [addLearner], context: undefined }],
])("a follower applies a write before its own sync, but not a %s", (_, change) => {
  const group = setUp();
  const leader = group.elect(1n);
  const learners = () => [...group.node(2n).status().configuration.learners];
  group.stalledDisks.add(2n);
  leader.propose([bytes("a")]);
  leader.proposeConfChange(change);
  group.settle();
  expect([group.node(2n).commit, group.applied.get(2n), learners()]).toEqual([leader.commit, ["a"], []]);
  group.stalledDisks.clear();
  group.settle();
  expect(learners()).toEqual([4n]);
});
