import { describe, expect, test } from "vitest";
import { ImpairmentDetector } from "#/server/consensus/driver/impairment-detector.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { emptyConfiguration } from "#/server/consensus/raft/configuration.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";

const { Heartbeat, HeartbeatResp } = MessageType;

/** The detector of member 1. It records the tick of everything that it does. */
function setUp({ leader = 2n, voters = [1n, 2n, 3n], learners = [], knownCommit = 8, ...options } = {}) {
  const leadership = new TestLeadership();
  const configuration = { ...emptyConfiguration, incoming: new Set(voters), learners: new Set(learners) };
  const status = { id: 1n, role: leader === 1n ? "leader" : "follower", configuration };
  const at = { changes: [], probes: [], reports: [], resignations: [], forgets: [] };
  const connected = new Set();
  let now = 0;
  const detector = new ImpairmentDetector({
    selfId: 1n,
    leadership,
    raft: { status: () => status, stableIndex: 7, knownCommit, forgetLeader: () => at.forgets.push(now) },
    electionTicks: 10,
    redirectsClients: true,
    isConnected: (id) => connected.has(id),
    probeLeader: () => at.probes.push(now),
    sendLossReports: () => at.reports.push(now),
    resign: (cause) => at.resignations.push([now, cause]),
    onChange: (cause, ticks, movesStreams) => at.changes.push([now, cause, ticks, movesStreams]),
    ...options,
  });
  // The start of the process counts as a loss that all members share, so it must lie in the past.
  if (leader !== 0n) for (let i = 0; i < 50; i++) detector.contact.tick(configuration);
  leadership.update(leader, leader === 1n, 0);
  /** Before each tick, the given message arrives. */
  const run = (ticks, type?, from?) => {
    for (let i = 0; i < ticks; i++) {
      if (from) detector.contact.onMessage(makeMessage({ type, from, to: 1n, term: 1 }));
      now++;
      detector.tick();
    }
  };
  const runInContact = (ticks) => run(ticks, leader === 1n ? HeartbeatResp : Heartbeat, 2n);
  const stall = (disk) => void detector[disk].watch(new Promise(() => undefined));
  return { detector, at, connected, run, runInContact, stall };
}

describe("a member that hears nothing", () => {
  test("asks its leader once, then reports the loss, sends clients away, moves streams, and recovers", () => {
    const { at, run, runInContact } = setUp();
    run(21);
    runInContact(30);
    expect(at).toEqual({
      probes: [3],
      reports: Array.from({ length: 19 }, (_, i) => 3 + i),
      changes: [
        [5, "no-leader", 5, false],
        [20, "no-leader", 20, true],
        [22, undefined, 1, false],
      ],
      resignations: [],
      forgets: [],
    });
  });

  test.each([
    ["a leader", { leader: 1n }, [], [5, "no-quorum", 5, false]],
    ["a member that has never had a leader", { leader: 0n }, [3], [30, "no-leader", 30, true]],
    ["a follower with a long election timeout", { electionTicks: 40 }, [10], [20, "no-leader", 20, false]],
    ["the learner of a sole voter", { voters: [2n], learners: [1n] }, [3], [5, "no-leader", 5, false]],
    ["a sole voter", { leader: 0n, voters: [1n] }, [3], undefined],
    ["a member without the gate ClientRedirect", { redirectsClients: false }, [], undefined],
  ])("is impaired after a time that depends on its role: %s", (_, options, probes, change) => {
    const { at, run } = setUp(options);
    run(40);
    expect([at.probes, at.changes[0]]).toEqual([probes, change]);
  });

  test.each([
    [true, 2, false],
    [true, 3, true],
    [false, 3, false],
  ])("with ClientRedirect %s, holds its proposals after %i ticks: %s", (redirectsClients, ticks, holds) => {
    const { detector, run } = setUp({ redirectsClients });
    run(ticks);
    expect(detector.holdsProposals).toBe(holds);
  });

  test("forgets its leader after two election timeouts if it is a learner", () => {
    const { at, run } = setUp({ voters: [2n, 3n], learners: [1n], redirectsClients: false });
    run(40);
    expect(at.forgets).toEqual([20]);
  });

  test("is not impaired while a quorum waits for an election, and keeps its streams for a while afterwards", () => {
    const { at, run } = setUp();
    run(30, HeartbeatResp, 3n);
    run(30);
    expect(at.changes).toEqual([
      [33, "no-leader", 33, false],
      [50, "no-leader", 50, true],
    ]);
  });

  test.each([
    ["no port refuses connections", {}, [], [], 20],
    ["one of two other voters is gone", {}, [2n], [], 70],
    ["a connected voter reports no loss", {}, [2n], [3n], 20],
    ["one of four other voters is gone", { voters: [1n, 2n, 3n, 4n, 5n] }, [2n], [], 20],
    ["there is only one other voter", { voters: [1n, 2n] }, [], [], undefined],
  ])("moves its streams only if the others may have a quorum: %s", (_, options, gone, connectedIds, tick) => {
    const { detector, at, connected, run } = setUp(options);
    for (const id of gone) detector.onPeerGone(id);
    for (const id of connectedIds) connected.add(id);
    run(80);
    expect(at.changes.find((change) => change[3])?.[0]).toBe(tick);
  });

  test("does not count a peer as gone that has connected since", () => {
    const { detector, at, connected, run } = setUp();
    detector.onPeerGone(2n);
    connected.add(2n);
    run(1);
    connected.clear();
    run(20);
    expect(at.changes.at(-1)).toEqual([20, "no-leader", 20, true]);
  });
});

describe("a member whose disk has stalled", () => {
  const WAL_CHANGES = [
    [10, "wal-stalled", 10, false],
    [20, "wal-stalled", 20, true],
  ];

  test.each([
    ["a follower's WAL", "wal", {}, WAL_CHANGES, []],
    ["a leader's WAL", "wal", { leader: 1n }, WAL_CHANGES, [10, 40, 70]],
    ["a leader's WAL without ClientRedirect", "wal", { leader: 1n, redirectsClients: false }, [], [10, 40, 70]],
    ["a leader's WAL while nothing commits", "wal", { leader: 1n, knownCommit: 7 }, [], []],
    ["a leader's store", "store", { leader: 1n }, [[50, "store-stalled", 50, true]], [50]],
    ["a leader's store without ClientRedirect", "store", { leader: 1n, redirectsClients: false }, [], []],
  ])("gives up its clients and its leadership if another member can serve: %s", (_, disk, options, changes, ticks) => {
    const { at, stall, runInContact } = setUp(options);
    stall(disk);
    runInContact(75);
    expect([at.changes, at.resignations]).toEqual([changes, ticks.map((tick) => [tick, `${disk}-stalled`])]);
  });

  test.each(["wal", "store"])("declines leadership once its %s has stalled for an election timeout", (disk) => {
    const { detector, stall, runInContact } = setUp();
    stall(disk);
    runInContact(9);
    expect(detector.declinesLeadership).toBe(false);
    runInContact(1);
    expect(detector.declinesLeadership).toBe(true);
  });
});
