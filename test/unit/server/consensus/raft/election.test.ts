import { expect, test } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { ConfChangeType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { entryOfConfChange } from "#/server/consensus/raft/conf-change.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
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

/** Member 1, which has just heard from member 2, the leader of term 2. `ask` returns the response to a request. */
function follower(options = {}) {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n] }, options);
  group.elect(2n);
  group.isDropped = () => true;
  const raft = group.node(1n);
  const ask = (type, fields = {}) => {
    group.sent.length = 0;
    raft.step(makeMessage({ type: MessageType[type], from: 3n, to: 1n, term: 3, index: 2, logTerm: 2, ...fields }));
    group.settle();
    const [response] = group.sent;
    return response ? `${response.reject ? "rejected" : "granted"} in ${response.term}` : "ignored";
  };
  return { group, raft, ask };
}

test.each([
  ["another member", {}, {}, "ignored", 2],
  ["the target of a transfer", {}, { context: new TextEncoder().encode("CampaignTransfer") }, "granted in 3", 3],
  ["the leader itself", {}, { from: 2n }, "granted in 3", 3],
  ["another member, without the quorum check", { checkQuorum: false }, {}, "granted in 3", 3],
  ["another member, in the leader's term", {}, { term: 2 }, "rejected in 2", 2],
  ["another member, in an earlier term", {}, { term: 1 }, "ignored", 2],
])("a follower protects its leader's lease against a vote request from %s", (_, options, fields, response, term) => {
  const { raft, ask } = follower(options);
  expect([ask("Vote", fields), raft.basicStatus().term]).toEqual([response, term]);
});

test.each([
  [9, {}, "ignored"],
  [10, {}, "granted in 3"],
  [10, { index: 1 }, "rejected in 2"],
  [10, { term: 1 }, "rejected in 2"],
])("after %i silent ticks, a pre-vote with %o is %s, and changes no term or vote", (ticks, fields, response) => {
  const { group, raft, ask } = follower();
  group.tick(1n, ticks);
  group.settle();
  expect(ask("PreVote", fields)).toBe(response);
  expect(raft.basicStatus()).toMatchObject({ term: 2, vote: 2n });
});

test("a member repeats its vote for the same candidate, and each vote restarts its election timeout", () => {
  const { group, raft, ask } = follower({ checkQuorum: false });
  for (let round = 0; round < 3; round++) {
    expect(ask("Vote")).toBe("granted in 3");
    group.tick(1n, 9);
  }
  expect(raft.basicStatus()).toMatchObject({ role: "follower", vote: 3n });
});

test.each([
  ["App", { checkQuorum: true, preVote: false }, [2]],
  ["Heartbeat", { checkQuorum: false, preVote: true }, [2]],
  ["Heartbeat", { checkQuorum: false, preVote: false }, []],
])("a former leader's %s gets the current term only if no vote request would bring it: %o", (type, options, terms) => {
  const { group, raft, ask } = follower(options);
  ask(type, { term: 1 });
  expect([group.sent.map(({ term }) => term), raft.basicStatus().leader]).toEqual([terms, 2n]);
});
