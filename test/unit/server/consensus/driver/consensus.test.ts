import { describe, expect, test, vi } from "vitest";
import { ConfChangeTransition, ConfChangeType } from "#/server/lib/proto/raft-message.ts";
import { BASE, entryAt, ScriptedMember, TICK_MS } from "./scripted-member.ts";

const { AddLearnerNode, RemoveNode } = ConfChangeType;
const AFTER_BASE = { index: BASE, logTerm: 1 };
const simpleChange = (type, nodeId) => ({ id: 1n, type, nodeId, context: undefined });
const targets = (messages) => messages.map(({ to }) => to);

/** Holds back the WAL's appends. Returns a function that completes them. */
function stallWal({ wal }) {
  const { promise, resolve } = Promise.withResolvers();
  wal.append.mockReturnValue(promise);
  return resolve;
}

function queueProposal({ client, log }) {
  const settle = (result) => (client.proposals.hasQueued = result !== "accepted");
  client.proposals = { hasQueued: true, nextBatch: () => ({ data: [Uint8Array.of(1)], settle }) };
  log.wake();
}

describe("an input takes effect without waiting for a tick", () => {
  test.each([
    ["a proposal", queueProposal, "App", [2n, 3n]],
    ["a membership change", ({ log }) => void log.proposeConfChange(simpleChange(AddLearnerNode, 4n)), "App", [2n, 3n]],
    ["a new member", ({ log }) => log.applyConfChange(simpleChange(AddLearnerNode, 4n)), "App", [4n]],
    ["a transfer", ({ log }) => log.transferLeader(3n), "TimeoutNow", [3n]],
    ["a peer's connection", ({ handlers }) => handlers.onPeerConnected(3n), "Heartbeat", [3n]],
  ])("on a leader: %s", async (_, act, type, expected) => {
    const member = await new ScriptedMember().lead();
    act(member);
    await member.run();
    expect(targets(member.take(type))).toEqual(expected);
  });

  test.each(["readIndex", "confirmLeader"])("%s sends its request during the call", async (method) => {
    const member = await new ScriptedMember().follow();
    member.log[method](Uint8Array.of(7));
    expect(member.take("ReadIndex")).toMatchObject([{ to: 2n, entries: [{ data: Uint8Array.of(7) }] }]);
  });

  test.each([
    [1n, [2n, 3n]],
    [0n, []],
  ])("the first member of a new cluster campaigns when a peer connects: the smallest ID is %i", async (id, asked) => {
    const member = new ScriptedMember({ isFirstStart: true, initialPeers: [{ id }, { id: 2n }] });
    member.handlers.onPeerConnected(2n);
    await member.run();
    expect(targets(member.take("PreVote"))).toEqual(asked);
  });

  test.each([
    [{}, [2n, 3n]],
    [{ hasFastElection: false }, []],
    [{ preVote: false }, []],
    [{ pastRemoval: { reporters: [3n] } }, []],
  ])("a follower whose leader is gone campaigns unless its settings forbid that: %o", async (options, asked) => {
    const member = await new ScriptedMember(options).follow();
    member.handlers.onPeerGone(2n);
    await member.run(20);
    expect(targets([...member.take("PreVote"), ...member.take("Vote")])).toEqual(asked);
  });
});

const reportRemoval =
  (...ids) =>
  ({ handlers }) =>
    ids.forEach((id) => handlers.onRemoved(id));
const supersede = ({ handlers }) => handlers.onDataMismatch(9n, "superseded");
const olderCopy = ({ handlers }) => handlers.comparison.onRecordedIndex(2n, 99);

describe("a member without a leader", () => {
  test.each([
    ["nothing is wrong", {}, () => undefined, true],
    ["one peer reports its removal", {}, reportRemoval(2n), false],
    ["a quorum reports its removal", {}, reportRemoval(2n, 3n), false],
    ["its removal was reported before its start", { pastRemoval: { reporters: [2n] } }, () => undefined, false],
    ["its cluster works without it at its first start", { isFirstStart: true }, supersede, false],
    ["that is claimed at a later start", { isFirstStart: false }, supersede, true],
    ["it is the sole voter", { voters: [1n], learners: [2n] }, () => undefined, true],
    ["it is the sole voter of an older copy", { voters: [1n], learners: [2n] }, olderCopy, false],
  ])("campaigns only if that is safe: %s", async (_, options, prepare, campaigns) => {
    const member = new ScriptedMember(options);
    prepare(member);
    await member.run(1200);
    expect(member.take("PreVote").length > 0 || member.leadership.isLeader).toBe(campaigns);
  });

  test("stops voting when it tells the state machine of its removal", async () => {
    const member = new ScriptedMember();
    reportRemoval(2n, 3n)(member);
    await member.receive("Vote", AFTER_BASE);
    expect([member.client.removal.onRemoved.mock.calls, member.take("VoteResp")]).toEqual([[[[2n, 3n]]], []]);
  });

  test.each([
    ["at its first start", { isFirstStart: true }],
    ["after a reported removal", { isFirstStart: false, pastRemoval: { reporters: [2n] } }],
  ])("tells the state machine that its cluster works without it: %s", (_, options) => {
    const member = new ScriptedMember(options);
    supersede(member);
    expect(member.client.removal.onSuperseded.mock.calls).toEqual([[[9n]]]);
  });

  test("saves an unconfirmed removal report until it has a leader", async () => {
    const member = new ScriptedMember();
    reportRemoval(3n)(member);
    await member.follow();
    expect(member.client.removal.onRemovalDisputed.mock.calls.map(([{ unconfirmed }]) => unconfirmed)).toEqual([
      [3n],
      [],
    ]);
  });

  test.each([
    ["a reported removal", { pastRemoval: { reporters: [2n] } }, () => undefined],
    ["a start on an older copy", {}, olderCopy],
  ])("votes again after %s once it has caught up with a leader", async (_, options, prepare) => {
    const member = new ScriptedMember(options);
    prepare(member);
    await member.receive("App", { ...AFTER_BASE, entries: [entryAt(BASE + 1)], commit: BASE + 1 });
    await member.run(TICK_MS);
    await member.receive("Vote", { term: 3, index: BASE + 1, logTerm: 2 });
    expect(member.take("VoteResp")).toMatchObject([{ reject: false }]);
  });

  test("asks the voters for their histories if it belongs to a standby", async () => {
    const member = new ScriptedMember({ voters: [2n, 3n], learners: [1n] });
    member.client.isStandby = () => true;
    await member.run(TICK_MS);
    expect(member.network.fetchHistory.mock.calls).toEqual([[2n], [3n]]);
  });

  test("drops a membership change", async () => {
    expect(await new ScriptedMember().log.proposeConfChange(simpleChange(AddLearnerNode, 4n))).toBe("dropped");
  });
});

describe("a follower whose leader is silent", () => {
  test.each([
    ["a Kvorum member", false, false, [3n]],
    ["an etcd", true, false, []],
    ["from a standby", false, true, []],
  ])("reports that only to Kvorum members, and never from a standby: %s", async (_, isEtcd, isStandby, told) => {
    const member = await new ScriptedMember().follow();
    member.network.isEtcd = () => isEtcd;
    member.client.isStandby = () => isStandby;
    await member.run(3 * TICK_MS);
    expect([targets(member.take("HeartbeatResp")), targets(member.take("ReadIndex"))]).toEqual([told, [2n]]);
  });

  test("sends its clients away, and keeps its proposals until it hears from the leader", async () => {
    const member = await new ScriptedMember().follow();
    await member.run(5 * TICK_MS);
    queueProposal(member);
    await member.run(50);
    expect([member.take("Prop"), member.client.onImpairment.mock.calls]).toEqual([[], [["no-leader", 500, false]]]);
    await member.receive("Heartbeat");
    expect(targets(member.take("Prop"))).toEqual([2n]);
  });
});

describe("a leader", () => {
  test("transfers its leadership before a simple change removes it, but removes a follower at once", async () => {
    const [first, second] = [await new ScriptedMember().lead(), await new ScriptedMember().lead()];
    expect(await first.log.proposeConfChange(simpleChange(RemoveNode, 1n))).toBe("dropped");
    expect(await second.log.proposeConfChange(simpleChange(RemoveNode, 3n))).toBe("accepted");
    await Promise.all([first.run(), second.run()]);
    expect([targets(first.take("TimeoutNow")), second.take("TimeoutNow")]).toEqual([[2n], []]);
  });

  test("transfers its leadership once it has applied a joint change that removes it", async () => {
    const member = await new ScriptedMember().lead();
    const changes = [{ type: RemoveNode, nodeId: 1n }];
    const proposal = { changes, transition: ConfChangeTransition.JointImplicit };
    member.log.applyConfChange(proposal);
    queueProposal(member);
    await member.run();
    for (const from of [3n, 2n]) await member.receive("AppResp", { from, index: BASE + 2 });
    expect(targets(member.take("TimeoutNow"))).toEqual([2n]);
  });

  test("drops a second membership change while the first is not applied", async () => {
    const { log } = await new ScriptedMember().lead();
    const propose = (id) => log.proposeConfChange(simpleChange(AddLearnerNode, id));
    expect([await propose(4n), await propose(5n)]).toEqual(["accepted", "dropped"]);
  });

  test.each([
    ["its WAL has stalled", stallWal, 10],
    ["it cannot apply an entry", ({ client }) => (client.blockedAt = () => BASE + 2), 20],
  ])("resigns when %s", async (_, impair, ticks) => {
    const member = await new ScriptedMember().lead();
    impair(member);
    queueProposal(member);
    await member.run();
    for (let tick = 0; tick < ticks; tick++) {
      expect(member.take("TimeoutNow")).toEqual([]);
      await member.run(TICK_MS - 20);
      for (const from of [2n, 3n]) await member.receive("AppResp", { from, index: BASE + 2 });
      await member.run(20);
    }
    expect(targets(member.take("TimeoutNow"))).toEqual([2n]);
  });

  test.each([
    [0, 0],
    [100, 0],
    [101, 2],
  ])("whose tick is %i ms late counts %i late heartbeats", async (lateMs, count) => {
    const member = await new ScriptedMember().lead();
    await member.run(TICK_MS);
    member.clock.nowMs += TICK_MS + lateMs;
    await member.run();
    expect(member.stats.lateHeartbeats).toBe(count);
  });

  test("reports each member's progress, which is unconfirmed after a long pause", async () => {
    const member = await new ScriptedMember({ learners: [4n] }).lead([2n]);
    const { isLeaderConfirmed, members } = await member.log.clusterProgress();
    const matches = [...members].map(([id, { match }]) => `${id}:${match}`);
    expect([isLeaderConfirmed, matches]).toEqual([true, ["1:6", "2:6", "3:0", "4:0"]]);
    member.clock.nowMs += 1000;
    expect((await member.log.clusterProgress()).isLeaderConfirmed).toBe(false);
  });
});

describe("the peers", () => {
  test.each([
    ["the members", {}, [2n, 3n]],
    ["the initial peers while there are no members", { members: [] }, [7n]],
  ])("at the start are %s", (_, options, ids) => {
    const { peers, handlers } = new ScriptedMember({ initialPeers: [{ id: 1n }, { id: 7n }], ...options });
    expect(peers.map(({ id }) => id)).toEqual(ids);
    expect([...ids, 9n].map(handlers.isKnown)).toEqual([...ids.map(() => true), false]);
  });

  test.each([
    ["another member", 4n, 1],
    ["this member", 1n, 0],
  ])("follow the membership, but never include this member: changes of %s", (_, id, calls) => {
    const { log, handlers, network } = new ScriptedMember({ members: [] });
    const states = [() => log.addMember({ id }), () => log.updateMember({ id }), () => log.removeMember(id)].map(
      (change) => {
        change();
        return `known ${handlers.isKnown(id)}, removed ${handlers.isRemoved(id)}`;
      },
    );
    expect(states).toEqual(["known true, removed false", "known true, removed false", "known false, removed true"]);
    for (const spy of [network.addPeer, network.updatePeer, network.removePeer])
      expect(spy).toHaveBeenCalledTimes(calls);
  });
});

describe("the log", () => {
  const threeEntries = { ...AFTER_BASE, entries: [1, 2, 3].map((n) => entryAt(BASE + n)), commit: BASE + 3 };

  test("is read only once the applied entries are synced", async () => {
    const member = new ScriptedMember({ appliesBeforeSync: true });
    const completeWrites = stallWal(member);
    await member.receive("App", threeEntries);
    const read = member.log.read(BASE + 1, Infinity);
    completeWrites();
    expect((await read).map(({ index }) => index)).toEqual([BASE + 2, BASE + 3]);
    expect(await member.log.read(BASE + 3, Infinity)).toEqual([]);
  });

  test("is read from the last compaction on", async () => {
    const member = new ScriptedMember({ catchUpEntries: 10, catchUpBytes: 10 });
    await member.receive("App", threeEntries);
    await member.log.compact({ index: BASE + 2, confState: member.confState });
    expect(await member.log.read(0, 0)).toEqual([entryAt(BASE + 3)]);
  });

  test.each([
    [BASE + 2, BASE + 3],
    [BASE, BASE + 1],
  ])("is trimmed only as far as the peers have reported: %i", async (reported, first) => {
    const member = new ScriptedMember();
    member.network.reportedIndex = () => reported;
    const entries = threeEntries.entries.map((entry) => ({ ...entry, data: Uint8Array.of(1) }));
    await member.receive("App", { ...threeEntries, entries });
    member.log.trim({ index: BASE + 2, confState: member.confState }, 0);
    expect((await member.log.read(0, 0))[0].index).toBe(first);
  });
});

describe("a member that stops", () => {
  test.each([
    ["a leader", (member) => member.lead()],
    ["a follower whose leader is gone", async (member) => (await member.follow()).handlers.onPeerGone(2n)],
    ["a member with a queued proposal", async (member) => queueProposal(member)],
  ])("leaves no timer that does anything: %s", async (_, prepare) => {
    const member = new ScriptedMember();
    await prepare(member);
    await member.run();
    await member.log.stop();
    const activity = () => [member.log.status, member.sent.length, member.wal.append.mock.calls.length];
    const before = activity();
    await member.run(2500);
    expect([activity(), member.client.onImpairment.mock.calls]).toEqual([before, []]);
    expect(member.network.close).toHaveBeenCalledTimes(1);
  });

  test.each([
    ["its WAL", stallWal],
    [
      "its connections",
      ({ network }) => {
        const { promise, resolve } = Promise.withResolvers();
        network.close.mockReturnValue(promise);
        return resolve;
      },
    ],
  ])("waits for %s", async (_, stall) => {
    const member = new ScriptedMember();
    const resume = stall(member);
    await member.receive("App", { ...AFTER_BASE, entries: [entryAt(BASE + 1)] });
    const onStopped = vi.fn();
    void member.log.stop().then(onStopped);
    await member.run();
    expect(onStopped).not.toHaveBeenCalled();
    resume();
    await member.run();
    expect(onStopped).toHaveBeenCalled();
  });

  test("writes a commit index that it has deferred", async () => {
    const member = new ScriptedMember();
    await member.receive("App", { ...AFTER_BASE, entries: [entryAt(BASE + 1)] });
    await member.receive("Heartbeat", { commit: BASE + 1 });
    await member.log.stop();
    expect(member.wal.append.mock.calls.slice(-2).flat()).toEqual([
      { entries: [], hardState: { term: 2, vote: 0n, commit: BASE + 1 }, sync: false, isDeferred: true },
      { entries: [], sync: false },
    ]);
  });
});
