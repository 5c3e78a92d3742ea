import { expect, test } from "vitest";
import type { NodeId } from "../../../server/base/ids.ts";
import { ConfChangeType, MessageType } from "../../../server/proto/raft-message.ts";
import { entryOfConfChange } from "../../../server/raft/conf-change.ts";
import { makeMessage } from "../../../server/raft/make-message.ts";
import { bytes, RawNodeGroup } from "./raw-node-group.ts";

const OPTIONS = { checkQuorum: false, preVote: false };

/** Asks member 2 for its vote in term 5, for a log that ends at this entry. */
function isVoteGranted(group: RawNodeGroup, from: NodeId, last = { index: 1, logTerm: 1 }): boolean {
  group.node(2n).step(makeMessage({ type: MessageType.Vote, from, to: 2n, term: 5, ...last }));
  group.isDropped = () => true;
  group.settle();
  return !group.sent.findLast(({ type, to }) => type === MessageType.VoteResp && to === from)!.reject;
}

test("a member votes once per term, even across a restart", () => {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n] }, OPTIONS);
  expect([isVoteGranted(group, 1n), isVoteGranted(group, 3n)]).toEqual([true, false]);
  group.restart(2n);
  expect([isVoteGranted(group, 3n), isVoteGranted(group, 1n)]).toEqual([false, true]);
});

test.each([
  ["the same log", { index: 3, logTerm: 2 }, true],
  ["a shorter log of a later term", { index: 2, logTerm: 3 }, true],
  ["a shorter log of the same term", { index: 2, logTerm: 2 }, false],
  ["a longer log of an earlier term", { index: 9, logTerm: 1 }, false],
])("a member votes only for a log that is at least as up to date as its own: %s", (_, last, expected) => {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n] }, OPTIONS);
  group.elect(1n).propose([bytes("a")]);
  group.settle();
  expect(isVoteGranted(group, 3n, last)).toBe(expected);
});

test("a member campaigns only after it has applied a committed membership change", () => {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n] }, OPTIONS);
  const node = group.node(2n);
  const change = entryOfConfChange({ id: 0n, type: ConfChangeType.AddNode, nodeId: 4n, context: undefined });
  const entries = [{ ...change, index: 2, term: 2 }];
  node.step(
    makeMessage({ type: MessageType.App, from: 1n, to: 2n, term: 2, index: 1, logTerm: 1, entries, commit: 2 }),
  );
  node.campaign();
  expect(node.basicStatus().role).toBe("follower");
  group.settle();
  node.campaign();
  expect(node.basicStatus().role).toBe("candidate");
});

test("a leader that is elected again does not rely on the acknowledgments of its earlier term", () => {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n, 4n, 5n] }, OPTIONS);
  const leader = group.elect(1n);
  group.isDropped = ({ to }) => to > 2n;
  leader.propose([bytes("replaced")]);
  group.settle();

  group.isDropped = ({ to }) => to === 2n;
  group.elect(3n);
  group.elect(1n).propose([bytes("kept")]);
  group.settle();

  // Member 2 still has the replaced entry when the heartbeat brings a commit index.
  group.isDropped = () => false;
  group.tick(1n, 1);
  group.settle();
  expect(group.applied.get(2n)).toEqual(["kept"]);
});

test.each([
  ["the same entry", 2, ["mine"]],
  ["another entry", 3, []],
])("a candidate gets a learner's commit index with a rejection, and has %s there", (_, logTerm, applied) => {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n] }, OPTIONS);
  const node = group.elect(1n);
  group.cutOff.add(1n);
  node.propose([bytes("mine")]);
  group.settle();
  group.restart(1n).campaign();
  group.settle();
  const { term } = group.node(1n).basicStatus();
  const rejection = { type: MessageType.VoteResp, from: 2n, to: 1n, term, reject: true };
  group.node(1n).step(makeMessage({ ...rejection, commit: 3, logTerm }));
  group.settle();
  expect(group.applied.get(1n)).toEqual(applied);
});
