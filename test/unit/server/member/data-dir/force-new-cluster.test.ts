import { expect, test } from "vitest";
import { forceNewCluster } from "#/server/member/data-dir/force-new-cluster.ts";
import type { RecoveredLog } from "#/server/lib/ports/log.ts";
import {
  ConfChangeTransition,
  ConfChangeType,
  EntryType,
  type ConfState,
  type Entry,
} from "#/server/lib/proto/raft-message.ts";
import { confChangeOfEntry, entryOfConfChange, leaveJointChange } from "#/server/consensus/raft/conf-change.ts";
import type { WalAppend } from "#/server/storage/wal/wal.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";

const SELF = 1n;
const EMPTY: ConfState = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };

/**
 * Builds a log of normal entries 1 to 10 in term 3, of which 8 are committed and 5 applied. `changes` replaces the
 * entries at the given indexes.
 */
function logWith(confState: Partial<ConfState>, changes: ReadonlyMap<number, Entry> = new Map()): RecoveredLog {
  const entries = Array.from({ length: 10 }, (_, position): Entry => {
    const index = position + 1;
    const entry = changes.get(index) ?? { type: EntryType.Normal, data: undefined };
    return { ...entry, term: 3, index };
  });
  const hardState = { term: 4, vote: 2n, commit: 8 };
  return { snapshot: undefined, entries, hardState, appliedIndex: 5, confState: { ...EMPTY, ...confState } };
}

async function runForceNewCluster(log: RecoveredLog) {
  const appended: WalAppend[] = [];
  const wal = { append: async (append: WalAppend) => void appended.push(append) };
  const forced = await forceNewCluster({
    selfId: SELF,
    wal,
    log,
    logger: silentLogger,
    members: [],
    check: async () => undefined,
  });
  const changes = forced.entries
    .filter(({ term }) => term === 4)
    .map((entry) => {
      const change = confChangeOfEntry(entry);
      return change === undefined ? "other" : "changes" in change ? "leave joint" : `remove ${String(change.nodeId)}`;
    });
  return { forced, appended, changes };
}

const addNodeEntry = (nodeId: bigint, type = ConfChangeType.AddNode): Entry =>
  entryOfConfChange({ id: 0n, type, nodeId, context: undefined });
const enterJoint = entryOfConfChange({
  transition: ConfChangeTransition.JointImplicit,
  changes: [{ type: ConfChangeType.AddNode, nodeId: 4n }],
  context: undefined,
});

test("commits and syncs the removals in the current term, after every write that may have been acknowledged", async () => {
  const { forced, appended, changes } = await runForceNewCluster(logWith({ voters: [1n, 2n, 3n] }));
  expect(changes).toEqual(["remove 2", "remove 3"]);
  expect(forced.entries.map(({ index, term }) => [index, term]).slice(7)).toEqual([
    [8, 3],
    [9, 3],
    [10, 3],
    [11, 4],
    [12, 4],
  ]);
  expect(forced.hardState).toEqual({ term: 4, vote: 2n, commit: 12 });
  expect(appended).toEqual([{ entries: forced.entries.slice(10), hardState: forced.hardState, sync: true }]);
});

test.each<[string, Partial<ConfState>, ReadonlyMap<number, Entry>, readonly string[]]>([
  ["learners as well as voters", { voters: [1n], learners: [2n] }, new Map(), ["remove 2"]],
  ["a member that was added after the applied index", { voters: [1n] }, new Map([[7, addNodeEntry(5n)]]), ["remove 5"]],
  [
    "both halves of a joint configuration, after leaving it",
    { voters: [1n, 2n], votersOutgoing: [1n, 3n], learnersNext: [4n] },
    new Map(),
    ["leave joint", "remove 2", "remove 3", "remove 4"],
  ],
  [
    "a member of a joint configuration that was entered after the applied index",
    { voters: [1n] },
    new Map([[6, enterJoint]]),
    ["leave joint", "remove 4"],
  ],
  [
    "a member that was added by a completed joint change, without leaving the joint configuration again",
    { voters: [1n] },
    new Map([
      [6, enterJoint],
      [7, entryOfConfChange(leaveJointChange)],
    ]),
    ["remove 4"],
  ],
])("removes %s", async (_what, confState, pending, expected) => {
  expect((await runForceNewCluster(logWith(confState, pending))).changes).toEqual(expected);
});

test("an uncommitted entry that adds a member is dropped", async () => {
  expect((await runForceNewCluster(logWith({ voters: [1n, 2n] }, new Map([[9, addNodeEntry(5n)]])))).changes).toEqual([
    "remove 2",
  ]);
});

test("the log is unchanged if the member is already the only one in its cluster", async () => {
  const log = logWith({ voters: [1n] });
  const { forced, appended } = await runForceNewCluster(log);
  expect(forced).toBe(log);
  expect(appended).toEqual([]);
});

test.each([
  ["a learner", { voters: [2n], learners: [1n] }],
  ["removed", { voters: [2n] }],
])("a member that is %s cannot force a new cluster", async (_what, confState) => {
  await expect(runForceNewCluster(logWith(confState))).rejects.toThrow("is not a voter");
});

test("a learner that was promoted after the applied index counts as a voter", async () => {
  const { changes } = await runForceNewCluster(
    logWith({ voters: [2n], learners: [1n] }, new Map([[8, addNodeEntry(SELF)]])),
  );
  expect(changes).toEqual(["remove 2"]);
});

test("a removal of the last voter, which cannot be applied, does not prevent forcing a new cluster", async () => {
  const removal = entryOfConfChange({ id: 0n, type: ConfChangeType.RemoveNode, nodeId: SELF, context: undefined });
  const { changes } = await runForceNewCluster(logWith({ voters: [1n], learners: [2n] }, new Map([[7, removal]])));
  expect(changes).toEqual(["remove 2"]);
});

test.each([
  [[2, 3], true],
  [[2, 4], false],
  [[2], false],
])("a promotion that expects the voters %j makes a learner beside 2 and 3 a voter: %s", async (among, isVoter) => {
  const context = Buffer.from(JSON.stringify({ id: 1, isPromote: true, among }));
  const promotion = entryOfConfChange({ id: 0n, type: ConfChangeType.AddNode, nodeId: SELF, context });
  const forcing = runForceNewCluster(logWith({ voters: [2n, 3n], learners: [1n] }, new Map([[8, promotion]])));
  if (isVoter) expect((await forcing).changes).toEqual(["remove 2", "remove 3"]);
  else await expect(forcing).rejects.toThrow("is not a voter");
});

test.each([
  ["removed", ConfChangeType.RemoveNode],
  ["demoted", ConfChangeType.AddLearnerNode],
])("a voter that was %s after the applied index cannot force a new cluster", async (_, type) => {
  const log = logWith({ voters: [1n, 2n] }, new Map([[7, addNodeEntry(SELF, type)]]));
  await expect(runForceNewCluster(log)).rejects.toThrow("is not a voter");
});

test("a voter whose URLs were updated after the applied index is still a voter", async () => {
  const log = logWith({ voters: [1n, 2n] }, new Map([[7, addNodeEntry(SELF, ConfChangeType.UpdateNode)]]));
  expect((await runForceNewCluster(log)).changes).toEqual(["remove 2"]);
});

test("the safety check gets the last kept entry, and the other members that no entry has removed", async () => {
  const members = [1n, 2n, 3n].map((id) => ({ id, peerUrls: [`http://m${id}`] }));
  const changes = new Map([
    [6, addNodeEntry(2n, ConfChangeType.UpdateNode)],
    [7, addNodeEntry(3n, ConfChangeType.RemoveNode)],
  ]);
  const checks = [];
  await forceNewCluster({
    selfId: SELF,
    wal: { append: async () => {} },
    log: logWith({ voters: [1n, 2n, 3n] }, changes),
    logger: silentLogger,
    members,
    check: async (...parameters) => void checks.push(parameters),
  });
  expect(checks).toEqual([[[members[1]], { index: 10, term: 3 }]]);
});
