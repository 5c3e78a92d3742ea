import { expect, test } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { ConfChangeType, EntryType, MessageType, type ConfState } from "#/server/lib/proto/raft-message.ts";
import { makeMessage, type MessageFields } from "#/server/consensus/raft/make-message.ts";
import { bytes, RawNodeGroup } from "./raw-node-group.ts";

const { Announce, App, AppResp, ReadIndexResp } = MessageType;

/** Elects member 1 in term 2. All members commit index 2, and later acknowledgments are lost. */
function setUp(confState: Partial<ConfState> = {}, isAcceptedBy: (id: NodeId) => boolean = () => true) {
  const earlyCommit = { isAcceptedBy, isAllowedFor: (data: Uint8Array) => data.length === 1 };
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n], ...confState }, { earlyCommit, checkQuorum: false });
  const leader = group.elect(1n);
  group.sent.length = 0;
  group.isDropped = ({ type }) => type === AppResp;
  return {
    group,
    leader,
    commits: () => [...group.nodes.values()].map(({ commit }) => commit),
    recipients: (type: MessageType) => group.sent.filter((sent) => sent.type === type).map(({ to }) => to),
    /** Gives member 2 a message from the leader. */
    deliver: (fields: Omit<MessageFields, "to">) =>
      group.node(2n).step(makeMessage({ from: 1n, to: 2n, term: 2, ...fields })),
    write: (...values: string[]) => {
      leader.propose(values.map(bytes));
      group.settle();
    },
    heal: (id = 1n) => {
      group.isDropped = () => false;
      group.tick(id, 1);
      group.settle();
    },
  };
}

const entry = (index: number, term = 2) => ({ type: EntryType.Normal, index, term, data: bytes("a") });

test.each([
  ["three voters", {}, [2, 3, 3]],
  ["two voters and a learner", { voters: [1n, 2n], learners: [3n] }, [2, 3, 2]],
  ["four voters", { voters: [1n, 2n, 3n, 4n] }, [2, 2, 2, 2]],
  ["a joint configuration", { votersOutgoing: [1n, 2n] }, [2, 2, 2]],
])("only a voter that forms a quorum with the leader commits early: %s", (_, confState, expected) => {
  const { write, commits } = setUp(confState);
  write("a");
  expect(commits()).toEqual(expected);
});

test("the announcement replaces the commit message, except for a peer that does not accept it", () => {
  const { group, write, commits, recipients } = setUp({}, (id) => id === 2n);
  group.isDropped = () => false;
  write("a");
  expect(commits()).toEqual([3, 3, 3]);
  expect([recipients(Announce), recipients(App)]).toEqual([[2n], [2n, 3n, 3n]]);
});

test.each(["a membership change", "an entry that may not commit early"])("%s suspends announcements", (kind) => {
  const { leader, write, heal, commits, recipients } = setUp();
  const change = { id: 0n, type: ConfChangeType.UpdateNode, nodeId: 3n, context: undefined };
  if (kind === "a membership change") leader.proposeConfChange(change);
  else write("revoke");
  write("a");
  expect([commits(), recipients(Announce)]).toEqual([[2, 2, 2], []]);
  heal();
  write("b");
  expect(recipients(Announce)).toEqual([2n, 3n]);
});

test("an unreachable follower suspends announcements until it replicates again", () => {
  const { leader, write, heal, recipients } = setUp();
  leader.reportUnreachable(3n);
  write("a");
  expect(recipients(Announce)).toEqual([]);
  heal();
  write("b");
  expect(new Set(recipients(Announce))).toEqual(new Set([2n, 3n]));
});

test("the leader announces only what it has synced", () => {
  const { leader } = setUp();
  leader.propose([bytes("a")]);
  expect(leader.ready().messages.map(({ type }) => type)).toEqual([App, App]);
  leader.advance();
  leader.propose([bytes("b")]);
  expect(leader.ready().messages.at(-1)).toMatchObject({ type: Announce, index: 3 });
});

test("an announcement that overtakes its entries takes effect with the follower's sync", () => {
  const { group, deliver } = setUp();
  deliver({ type: Announce, index: 3 });
  deliver({ type: App, index: 2, logTerm: 2, entries: [entry(3), entry(4)] });
  expect(group.node(2n).commit).toBe(2);
  group.settle();
  expect(group.node(2n).commit).toBe(3);
});

test("an announcement does not commit the entries of another term", () => {
  const { group, deliver } = setUp();
  deliver({ type: App, index: 2, logTerm: 2, entries: [entry(3)] });
  group.settle();
  deliver({ type: Announce, from: 3n, term: 3, index: 3, commit: 3 });
  group.settle();
  expect(group.node(2n).commit).toBe(2);
});

test("an entry that a torn write has stored without its term does not commit early", () => {
  const { group, deliver } = setUp();
  group.storages.get(2n)!.append([entry(3, 3)]);
  group.restart(2n);
  deliver({ type: Announce, from: 3n, term: 3, index: 3 });
  expect(group.node(2n).commit).toBe(2);
});

test("a follower accepts an append that begins below its early commit", () => {
  const { group, write, deliver } = setUp();
  write("a");
  deliver({ type: App, index: 2, logTerm: 2, entries: [entry(3), entry(4)] });
  expect(group.node(2n).ready().messages).toMatchObject([{ type: AppResp, index: 4, reject: false }]);
});

test("the leader reports the commit to a follower that has not acknowledged the entries", () => {
  const { group, write, commits } = setUp();
  group.isDropped = ({ type, from, to, commit }) => from === 3n || (type === Announce && to === 3n && commit < 3);
  write("a");
  expect(commits()).toEqual([3, 3, 3]);
});

test("the next heartbeat makes up for a lost announcement", () => {
  const { group, write, heal, commits } = setUp();
  group.isDropped = ({ type }) => type === Announce;
  write("a");
  heal();
  expect(commits()).toEqual([3, 3, 3]);
});

test("a read index covers an announcement, and is delivered once it is committed", () => {
  const { group, write, heal, recipients } = setUp({}, (id) => id === 2n);
  const readIndexes = () => [...group.readStates.values()].map((states) => states[0]?.index);
  write("a");
  for (const node of group.nodes.values()) node.readIndex(bytes("read"));
  group.settle();
  expect([readIndexes(), recipients(ReadIndexResp)]).toEqual([[undefined, 3, undefined], [2n]]);
  heal();
  expect(readIndexes()).toEqual([3, 3, 3]);
});

test("the leader announces a commit index only once to a follower that has not acknowledged its entries", () => {
  const { group, leader, write } = setUp();
  group.isDropped = ({ type, from }) => type === AppResp && from === 3n;
  write("a");
  const announcements = group.sent.filter(({ type, to }) => type === Announce && to === 3n);
  expect(announcements.map(({ commit }) => commit)).toEqual([2, 3]);
  expect(leader.ready().messages).toEqual([]);
});
