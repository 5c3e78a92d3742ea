import { expect, test } from "vitest";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { RawNodeGroup } from "./raw-node-group.ts";

const TERM = 9;
const confState = { voters: [1n, 2n, 3n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const entriesAfter = (index, terms) =>
  terms.map((term, offset) => ({ type: EntryType.Normal, index: index + offset + 1, term, data: undefined }));

/** Member 1, whose entries 1 to 5 have the terms 1, 2, 2, 4 and 4. It has committed entry 3. */
function setUp() {
  const group = new RawNodeGroup(confState);
  group.isDropped = () => true;
  const raft = group.node(1n);
  const receive = (fields) => {
    raft.step(makeMessage({ from: 2n, to: 1n, term: TERM, ...fields }));
    group.settle();
    return group.sent.at(-1);
  };
  const append = (index, logTerm, terms, commit = 0) =>
    receive({ type: MessageType.App, index, logTerm, entries: entriesAfter(index, terms), commit });
  append(1, 1, [2, 2, 4, 4], 3);
  const terms = () => Array.from({ length: raft.lastEntryId.index }, (_, at) => raft.termAt(at + 1) ?? "-").join("");
  return { raft, receive, append, terms };
}

test.each([
  ["continues the log", [5, 4, [5], 6], { index: 6, reject: false }, "122445", 6],
  ["replaces uncommitted entries", [3, 2, [5], 3], { index: 4, reject: false }, "1225", 3],
  ["repeats a part of the log", [3, 2, [4], 9], { index: 4, reject: false }, "12244", 4],
  ["begins below the commit index", [1, 1, [2, 2, 5], 4], { index: 3, reject: false }, "12244", 3],
  ["leaves a gap", [8, 5, [5], 8], { index: 8, reject: true, rejectHint: 5, logTerm: 4 }, "12244", 3],
  ["follows another entry", [5, 3, [5], 6], { index: 5, reject: true, rejectHint: 3, logTerm: 2 }, "12244", 3],
])("a follower commits only what matches its leader's log: an append that %s", (_, fields, response, log, commit) => {
  const { raft, append, terms } = setUp();
  expect(append(...fields)).toMatchObject({ type: MessageType.AppResp, ...response });
  expect([terms(), raft.commit]).toEqual([log, commit]);
});

test.each([
  ["before the append", [3, 3, []]],
  ["at the append's end", [1, 1, [2, 3]]],
])("a follower throws if a committed entry differs from the leader's %s", (_, fields) => {
  expect(() => setUp().append(...fields)).toThrow(expect.objectContaining({ name: "LogDivergedError" }));
});

test("a follower remembers the highest commit index of its leader, until the term ends", () => {
  const { raft, append, receive } = setUp();
  append(20, 5, [], 20);
  append(5, 4, [], 3);
  expect([raft.commit, raft.knownCommit]).toEqual([3, 20]);
  receive({ type: MessageType.Heartbeat, term: TERM + 1 });
  expect(raft.knownCommit).toBe(3);
});

test.each([
  ["ends at the commit index", 3, 2, {}, "12244", 3],
  ["ends at an entry of the log", 4, 4, {}, "12244", 4],
  ["ends at another entry", 4, 5, {}, "---5", 4],
  ["has it as a learner", 6, 5, { voters: [2n], learners: [1n] }, "-----5", 6],
  ["has it as an outgoing voter", 6, 5, { voters: [2n], votersOutgoing: [1n, 2n] }, "-----5", 6],
  ["does not have it as a member", 6, 5, { voters: [2n] }, "12244", 3],
])("a follower replaces its log only if it has to: a snapshot that %s", (_, index, term, members, log, commit) => {
  const { raft, receive, terms } = setUp();
  const snapshot = { data: undefined, metadata: { index, term, confState: { ...confState, ...members } } };
  expect(receive({ type: MessageType.Snap, snapshot })).toMatchObject({ type: MessageType.AppResp, index: commit });
  expect([terms(), raft.commit]).toEqual([log, commit]);
});

test("a follower that has lost its leader ignores a snapshot of an earlier term", () => {
  const { raft, receive, append, terms } = setUp();
  append(3, 2, [], 20);
  const message = { type: MessageType.Snap, term: TERM - 1, snapshot: { metadata: { index: 10, term: 4, confState } } };
  expect(raft.canAcceptSnapshot(makeMessage(message))).toBe(true);
  raft.forgetLeader();
  expect(raft.canAcceptSnapshot(makeMessage(message))).toBe(false);
  receive(message);
  expect(terms()).toBe("12244");
});
