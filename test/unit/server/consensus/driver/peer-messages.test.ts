import { describe, expect, test, vi } from "vitest";
import { formatTermHistory, historyFrom } from "#/server/lib/base/term-history.ts";
import { ConfChangeTransition, ConfChangeType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { entryOfConfChange } from "#/server/consensus/raft/conf-change.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { BASE, entryAt, ScriptedMember, TICK_MS } from "./scripted-member.ts";

const PROPOSAL = { term: 0, from: 3n, entries: [entryAt(0, 0)] };
const AFTER_BASE = { index: BASE, logTerm: 1 };

describe("a Raft message", () => {
  test.each([
    ["a member", [], 3n],
    ["a removed member", [3n], 0n],
  ])("counts only if its sender has not been removed: %s", async (_, removedIds, leader) => {
    const member = new ScriptedMember({ removedIds });
    await member.receive("Heartbeat", { from: 3n });
    expect([member.log.status.leader, member.handlers.hasLeader()]).toEqual([leader, leader !== 0n]);
  });

  test("on which Raft throws ends the process instead of the request", async () => {
    const member = await new ScriptedMember().follow();
    await member.receive("Heartbeat", { commit: BASE + 100 });
    expect(member.failures.splice(0)).toEqual([expect.any(Error)]);
  });

  test.each([
    ["no safeguard is active", {}, () => undefined, 1],
    ["peers have reported this member's removal", { pastRemoval: { reporters: [2n] } }, () => undefined, 0],
    ["this member runs on an older copy", {}, ({ comparison }) => comparison.onRecordedIndex(3n, 99), 0],
  ])("that requests a vote gets it only if a vote is safe: %s", async (_, options, prepare, votes) => {
    const member = new ScriptedMember(options);
    prepare(member.handlers);
    await member.receive("Vote", AFTER_BASE);
    expect(member.take("VoteResp")).toMatchObject(Array.from({ length: votes }, () => ({ to: 2n, reject: false })));
  });

  test.each([
    ["an etcd beside a standby", true, true, []],
    ["an etcd without a standby", true, false, [BASE + 1]],
    ["Kvorum beside a standby", false, true, [BASE + 1]],
  ])("to the leader counts only if its sender can apply the log: %s", async (_, isEtcd, hasStandby, applied) => {
    const member = await new ScriptedMember().lead([]);
    member.network.isEtcd = () => isEtcd;
    member.client.mustRunKvorum = () => hasStandby;
    await member.receive("AppResp", { index: BASE + 1 });
    expect(member.applied).toEqual(applied);
  });

  test("from an etcd beside a standby is logged once for each process, and only a leader ignores it", async () => {
    const [leader, follower] = [await new ScriptedMember().lead([]), new ScriptedMember()];
    for (const { network, client } of [leader, follower]) network.isEtcd = client.mustRunKvorum = () => true;
    await leader.receive("HeartbeatResp");
    await leader.receive("HeartbeatResp");
    leader.handlers.onPeerProcess(2n);
    await leader.receive("HeartbeatResp");
    const line = [expect.stringContaining("ignoring a member that runs etcd"), { "remote-peer-id": "2" }];
    expect(leader.logger.error.mock.calls).toEqual([line, line]);
    await follower.receive("Heartbeat");
    expect(follower.take("HeartbeatResp")).toHaveLength(1);
  });

  test("makes a standby compare histories once for each process of its leader", async () => {
    const member = new ScriptedMember({ voters: [2n], learners: [1n] });
    member.client.isStandby = () => true;
    await member.receive("Heartbeat");
    await member.receive("Heartbeat");
    expect(member.network.fetchHistory.mock.calls).toEqual([[2n]]);
    member.handlers.onPeerProcess(2n);
    await member.receive("Heartbeat");
    expect([member.network.fetchHistory.mock.calls.length, member.take("HeartbeatResp").length]).toEqual([2, 3]);
  });
});

describe("a forwarded proposal", () => {
  test.each([
    ["a short pause", 900, () => undefined, 1, 1],
    ["a long pause", 4900, () => undefined, 0, 1],
    ["a long pause, if its sender disconnects", 4900, (handlers) => handlers.onPeerDisconnected(3n), 0, 0],
    ["a request timeout", 5000, () => undefined, 0, 0],
  ])("enters the log only if its client may still wait: after %s", async (_, pauseMs, then, atOnce, confirmed) => {
    const member = await new ScriptedMember().lead();
    const appended = () => member.log.lastEntry.index - BASE - 1;
    member.clock.nowMs += pauseMs;
    await member.receive("Prop", PROPOSAL);
    then(member.handlers);
    expect(appended()).toBe(atOnce);
    await member.receive("HeartbeatResp", { context: member.take("Heartbeat").at(-1).context });
    await member.run(20);
    expect(appended()).toBe(confirmed);
  });

  test.each([
    [0, 1],
    [2000, 0],
  ])("reaches a follower that has paused for %i ms, which passes on %i", async (pauseMs, count) => {
    const member = await new ScriptedMember().follow();
    member.clock.nowMs += pauseMs;
    await member.receive("Prop", PROPOSAL);
    expect(member.take("Prop")).toHaveLength(count);
  });
});

describe("a leadership transfer", () => {
  test("is not replaced by a second one", async () => {
    const member = await new ScriptedMember().lead();
    await member.receive("TransferLeader", { from: 2n });
    await member.receive("TransferLeader", { from: 3n });
    expect(member.take("TimeoutNow")).toMatchObject([{ to: 2n }]);
  });

  test("holds back forwarded proposals, which enter the log if it fails", async () => {
    const member = await new ScriptedMember().lead();
    await member.receive("TransferLeader");
    await member.receive("Prop", PROPOSAL);
    expect(member.log.lastEntry.index).toBe(BASE + 1);
    await member.run(1100);
    expect(member.log.lastEntry.index).toBe(BASE + 2);
  });

  test.each([
    [0, 2],
    [495, 2],
    [505, 0],
  ])("to a learner that is promoted %i ms later leads to %i vote requests", async (delayMs, requests) => {
    const member = await new ScriptedMember({ voters: [2n, 3n], learners: [1n] }).follow();
    await member.receive("TimeoutNow");
    await member.run(delayMs);
    member.log.applyConfChange({ id: 0n, type: ConfChangeType.AddNode, nodeId: 1n });
    await member.run(20);
    expect(member.take("Vote")).toHaveLength(requests);
  });

  test.each([
    [9, 2],
    [10, 0],
  ])("to a member whose store has stalled for %i ticks leads to %i vote requests", async (ticks, requests) => {
    const member = await new ScriptedMember().follow();
    void member.log.watchStore(new Promise(() => undefined));
    for (let tick = 0; tick < ticks; tick++) await member.run(TICK_MS).then(() => member.receive("Heartbeat"));
    await member.receive("TimeoutNow");
    expect(member.take("Vote")).toHaveLength(requests);
  });
});

const installedAt = (index) => ({ kept: [[index, "store"]], dropped: [], installed: [index] });

const snapshotMessage = ({ confState }, { at = 20, ...fields } = {}) => {
  const snapshot = { data: undefined, metadata: { index: at, term: 2, confState } };
  return makeMessage({ type: MessageType.Snap, from: 2n, to: 1n, term: 2, snapshot, ...fields });
};

/** Returns what has become of the received store. */
async function transfer(member, fields?) {
  await Promise.all([member.handlers.onSnapshot(snapshotMessage(member, fields), []), member.run()]);
  const { keepSnapshot, dropSnapshot, installSnapshot } = member.client.snapshots;
  const installed = installSnapshot.mock.calls.map(([{ metadata }]) => metadata.index);
  return { kept: keepSnapshot.mock.calls, dropped: dropSnapshot.mock.calls, installed };
}

describe("a snapshot from the leader", () => {
  const DROPPED = { kept: [], dropped: [["store"]], installed: [] };

  test.each([
    ["is ahead of the log", { at: 20 }, undefined, installedAt(20)],
    ["ends at the commit index", { at: BASE + 2 }, undefined, DROPPED],
    ["comes from a former leader", { from: 3n, term: 1 }, undefined, DROPPED],
    ["covers an entry that cannot be applied", { at: BASE + 2 }, BASE + 1, installedAt(BASE + 2)],
  ])("is either installed or deleted: it %s", async (_, fields, blockedAt, outcome) => {
    const member = new ScriptedMember();
    member.client.blockedAt = () => blockedAt;
    await member.receive("App", { ...AFTER_BASE, entries: [entryAt(BASE + 1), entryAt(BASE + 2)], commit: BASE + 2 });
    expect(await transfer(member, fields)).toEqual(outcome);
  });

  test("is saved with the term history of its message", async () => {
    const member = new ScriptedMember();
    const terms = historyFrom({ index: 20, term: 2 });
    await transfer(member, { context: new TextEncoder().encode(formatTermHistory(terms)) });
    expect(member.client.snapshots.receiveSnapshot.mock.calls[0][0]).toMatchObject({ index: 20, terms });
  });

  test.each([
    ["without metadata", { snapshot: undefined }, false, "no metadata"],
    ["on a standby that has diverged", {}, true, "holds entries that the snapshot lacks"],
  ])("is refused before it is saved: %s", async (_, fields, isFound, message) => {
    const member = new ScriptedMember();
    member.client.divergence.isFound = isFound;
    await expect(transfer(member, fields)).rejects.toThrow(message);
    expect(member.client.snapshots.receiveSnapshot).not.toHaveBeenCalled();
  });

  test("is deleted if a standby finds during the transfer that it has diverged", async () => {
    const member = new ScriptedMember();
    member.client.snapshots.receiveSnapshot.mockImplementation(async () => {
      member.client.divergence.isFound = true;
      return "store";
    });
    expect(await transfer(member)).toEqual(DROPPED);
  });

  test.each([
    ["until there is a leader", 3n, 400],
    ["for five seconds at most", undefined, 5000],
  ])("waits for an election that has begun during the transfer: %s", async (_, leader, waitMs) => {
    const member = new ScriptedMember();
    await member.receive("Vote", { ...AFTER_BASE, from: 3n, term: 3 });
    const onDone = vi.fn();
    void member.handlers.onSnapshot(snapshotMessage(member), []).then(onDone);
    await member.run(waitMs - 20);
    if (leader) await member.receive("Heartbeat", { from: leader, term: 3 });
    expect(onDone).not.toHaveBeenCalled();
    await member.run(20);
    expect(onDone).toHaveBeenCalled();
  });

  test.each([
    ["a former leader", {}, { term: 1 }, true],
    ["a leader that has the entries after it", {}, { index: 20 }, true],
    ["a leader that lacks an entry after it", {}, { index: 21 }, false],
    ["an etcd leader", {}, { index: 0 }, false],
    ["its own sender", {}, { from: 2n, index: 20 }, false],
    ["a former leader, once the log has overtaken it", { at: BASE }, { term: 1 }, false],
  ])("continues only if it is still useful when a second one comes from %s", async (_, first, second, continues) => {
    const member = await new ScriptedMember().follow();
    const [incoming, offered] = [first, { from: 3n, ...second }].map((fields) => snapshotMessage(member, fields));
    expect(member.handlers.isSnapshotStillUseful(incoming, offered)).toBe(continues);
  });
});

const appendsTo = (member, id) => member.take("App").filter(({ to }) => to === id);

describe("an event of the transport", () => {
  test("a leader sends only one append at a time to a follower that was unreachable", async () => {
    const member = await new ScriptedMember().lead();
    member.handlers.onUnreachable(3n);
    for (let i = 0; i < 3; i++) await member.receive("Prop", PROPOSAL);
    expect(member.take("App").map(({ to }) => to)).toEqual([2n, 3n, 2n, 2n]);
  });

  test.each([
    [true, { snapshots: 1, appends: 1 }],
    [false, { snapshots: 2, appends: 0 }],
  ])("a leader continues after a snapshot only if that was delivered: %s", async (isDelivered, expected) => {
    const member = await new ScriptedMember().lead([2n]);
    const metadata = { index: BASE, term: 1, confState: member.confState };
    member.client.snapshots.offerSnapshot.mockResolvedValue({
      metadata,
      terms: historyFrom(metadata),
      release: vi.fn(),
    });
    await member.receive("AppResp", { from: 3n, index: BASE, reject: true });
    await member.network.sendSnapshot.mock.calls[0][1].release();
    member.handlers.onSnapshotSent(3n, isDelivered);
    await member.receive("HeartbeatResp", { from: 3n });
    const snapshots = member.network.sendSnapshot.mock.calls.length;
    expect({ snapshots, appends: appendsTo(member, 3n).length }).toEqual(expected);
  });

  test("a member that has rejoined with an empty disk loses its progress, and its removal reports count again", async () => {
    const member = await new ScriptedMember({ refutedReporters: [3n] }).lead();
    member.handlers.onRejoined(3n);
    const { members } = await member.log.clusterProgress();
    expect([members.get(2n).match, members.get(3n).match]).toEqual([BASE + 1, 0]);
    expect(member.client.removal.onRemovalDisputed.mock.calls).toEqual([[{ unconfirmed: [], refuted: [] }]]);
  });

  test("the transport's check for a pause reports one before any tick", () => {
    const { clock, handlers, network } = new ScriptedMember();
    handlers.checkForPause();
    expect(network.afterPause).toHaveBeenCalledTimes(0);
    clock.nowMs += 1000;
    handlers.checkForPause();
    expect(network.afterPause).toHaveBeenCalledTimes(1);
  });

  test("a leader withholds a joint change from etcd, and warns once for each of its processes", async () => {
    const member = await new ScriptedMember().lead();
    member.network.isEtcd = (id) => id === 3n;
    const changes = [{ type: ConfChangeType.AddNode, nodeId: 4n }];
    const entry = entryOfConfChange({ changes, transition: ConfChangeTransition.JointImplicit });
    await member.receive("Prop", { ...PROPOSAL, entries: [entry] });
    await member.receive("HeartbeatResp", { from: 3n });
    expect(member.take("App").flatMap(({ to, entries }) => entries.map(() => to))).toEqual([2n]);
    expect(member.logger.warn).toHaveBeenCalledTimes(1);
    member.handlers.onPeerProcess(3n);
    await member.receive("HeartbeatResp", { from: 3n });
    expect(member.logger.warn).toHaveBeenCalledTimes(2);
  });
});
