import { describe, expect, test, vi } from "vitest";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { memberJson } from "#/server/state/cluster/member-json.ts";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import { ConfChangeQueue } from "#/server/member/tasks/members/conf-change-queue.ts";
import { MemberChanges } from "#/server/member/tasks/members/member-changes.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import type { Log, MemberProgress, ClusterProgress } from "#/server/lib/ports/log.ts";
import { ConfChangeType } from "#/server/lib/proto/raft-message.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/**
 * The state of a member. A `fresh` voter has only just connected, and an `unstarted` one has no name yet. All kinds but
 * `learner` and `successor` are voters. A `successor` replaces member 2, and has its peer URL.
 */
type MemberKind = "healthy" | "fresh" | "down" | "unstarted" | "learner" | "successor";

const yes = () => Promise.resolve(true);

type ChangesLog = Pick<Log, "proposeConfChange" | "clusterProgress" | "withdrawProposals">;

/**
 * Creates `MemberChanges` for the first of these members, which is the leader. The fake log rejects any change that
 * passes the checks with the error "proposed".
 */
function createMemberChanges(
  kinds: readonly MemberKind[],
  match: readonly number[] = [],
  { clock = new ManualClock(), log = {}, leader = 1n, votersOutgoing = [], ...options } = {},
) {
  const { allAreKvorum = yes, canSwap = yes, canShareUrl = yes } = options;
  const { machine } = new TestMachine();
  kinds.forEach((kind, position) => {
    const id = BigInt(position + 1);
    const replaces = kind === "successor" ? 2n : undefined;
    const isLearner = kind === "learner" || kind === "successor";
    const name = kind === "unstarted" ? "" : `m${String(id)}`;
    const peerUrls = [`http://${String(replaces ?? id)}:2380`];
    const context = memberJson({ id, name, peerUrls, clientUrls: [], isLearner, replaces });
    const type = isLearner ? ConfChangeType.AddLearnerNode : ConfChangeType.AddNode;
    const change = { id: 0n, type, nodeId: id, context: new TextEncoder().encode(context) };
    machine.applyConfChange({ index: position + 1, term: 1 }, change);
  });
  const activeSinceMs = (id: bigint) => {
    const kind = kinds[Number(id) - 1];
    if (kind === "down" || kind === "unstarted") return undefined;
    return clock.nowMs - (kind === "fresh" ? 1000 : 60_000);
  };
  const memberProgress = (id: bigint): MemberProgress => ({
    match: match[Number(id) - 1] ?? 0,
    activeSinceMs: activeSinceMs(id),
    isSeenSincePause: true,
  });
  const fakeLog: ChangesLog = {
    clusterProgress: async () => ({
      isLeaderConfirmed: true,
      members: new Map(kinds.map((_, position) => [BigInt(position + 1), memberProgress(BigInt(position + 1))])),
    }),
    proposeConfChange: () => Promise.reject(new Error("proposed")),
    withdrawProposals: () => undefined,
    ...log,
  };
  const leadership = new TestLeadership();
  leadership.update(leader, leader === 1n, 0);
  let lastId = 0n;
  const parts = {
    clock,
    leadership,
    selfId: 1n,
    replica: { machine, store: new MemoryStore(), storeFolder: "", confState: { ...confState, votersOutgoing } },
    log: fakeLog,
    nextId: () => ++lastId,
    strictReconfigCheck: true,
    requestTimeoutMs: 1000,
    leaderTransfer: { transferFrom: () => Promise.resolve() },
    peerVersions: { allAreKvorum, canSwap, canShareUrl },
    ...options,
  };
  const queue = new ConfChangeQueue(parts);
  return Object.assign(new MemberChanges({ ...parts, confChanges: queue }), { queue });
}

const settle = (): Promise<unknown> => new Promise(setImmediate);

/** Returns a fake `proposeConfChange` that drops proposals until `canPropose` returns true. */
function proposeIf(canPropose: () => boolean): ChangesLog["proposeConfChange"] {
  return () => (canPropose() ? Promise.reject(new Error("proposed")) : Promise.resolve("dropped"));
}

describe("an abandoned membership change", () => {
  test("a change is never proposed if it times out before a leader is reachable", async () => {
    const clock = new ManualClock();
    let canPropose = false;
    const withdrawProposals = vi.fn();
    const log = { withdrawProposals, proposeConfChange: proposeIf(() => canPropose) };
    const changes = createMemberChanges(["healthy"], [], { clock, log });
    const failed = expect(changes.add(["http://new:2380"], false, INTERNAL_CONTEXT)).rejects.toThrow("timeout");
    await settle();
    clock.advance(1000);
    canPropose = true;
    clock.advance(100);
    // If the change had been proposed, the fake log would have failed it with "proposed".
    await failed;
    expect(withdrawProposals).toHaveBeenCalled();
  });

  test("a change is never proposed if its caller disconnects first", async () => {
    const clock = new ManualClock();
    const context = { isCancelled: false };
    let canPropose = false;
    const changes = createMemberChanges(["healthy"], [], {
      clock,
      log: { proposeConfChange: proposeIf(() => canPropose) },
    });
    const failed = expect(changes.add(["http://new:2380"], false, context)).rejects.toThrow("canceled");
    await settle();
    context.isCancelled = true;
    canPropose = true;
    clock.advance(100);
    await failed;
  });
});

describe("the strict reconfiguration check matches etcd's", () => {
  // etcd server/etcdserver/api/membership: IsReadyToAddVotingMember; server.go: mayAddMember.
  test.each<[string, readonly MemberKind[], string]>([
    ["allows a second voter", ["healthy"], "proposed"],
    ["rejects a second voter while the first has not started", ["unstarted"], "not-enough-started"],
    ["rejects a third voter while the second has not started", ["healthy", "unstarted"], "not-enough-started"],
    ["allows a third voter when two are healthy", ["healthy", "healthy"], "proposed"],
    ["rejects a third voter while one of two is down", ["healthy", "down"], "unhealthy"],
    ["rejects a third voter while one of two has only just connected", ["healthy", "fresh"], "unhealthy"],
    ["allows a fourth voter when three are healthy", ["healthy", "healthy", "healthy"], "proposed"],
    ["rejects a fourth voter while one of three is down", ["healthy", "healthy", "down"], "unhealthy"],
    ["does not count learners", ["healthy", "healthy", "learner"], "proposed"],
  ])("addition: %s", async (_, kinds, expected) => {
    await expect(createMemberChanges(kinds).add(["http://new:2380"], false, INTERNAL_CONTEXT)).rejects.toThrow(
      expected,
    );
  });

  // etcd: mayRemoveMember, IsReadyToRemoveVotingMember.
  test.each<[string, readonly MemberKind[], bigint, string]>([
    ["allows removing one of three healthy voters", ["healthy", "healthy", "healthy"], 2n, "proposed"],
    ["allows removing a voter that is down", ["healthy", "healthy", "down"], 3n, "proposed"],
    ["rejects removing a healthy voter while another is down", ["healthy", "healthy", "down"], 2n, "unhealthy"],
    ["allows removing one of two voters", ["healthy", "healthy"], 2n, "proposed"],
    ["rejects removing the only started voter of two", ["healthy", "unstarted"], 1n, "not-enough-started"],
    ["allows removing a voter that never started", ["healthy", "unstarted"], 2n, "proposed"],
    ["always allows removing a learner", ["healthy", "down", "learner"], 3n, "proposed"],
  ])("removal: %s", async (_, kinds, id, expected) => {
    await expect(createMemberChanges(kinds).remove(id, INTERNAL_CONTEXT)).rejects.toThrow(expected);
  });

  test.each<[string, boolean, string]>([
    ["a peer that responds again is healthy", true, "proposed"],
    ["a silent peer is unhealthy", false, "unhealthy"],
  ])(
    "after a process pause, a change waits for a message from each peer: %s",
    async (_, isPeerResponding, expected) => {
      const clock = new ManualClock();
      let isSeenSincePause = false;
      const clusterProgress = async (): Promise<ClusterProgress> => {
        const progress = { match: 0, activeSinceMs: clock.nowMs - 60_000, isSeenSincePause };
        return { isLeaderConfirmed: clock.nowMs > 20, members: new Map([1n, 2n].map((id) => [id, progress])) };
      };
      const changes = createMemberChanges(["healthy", "healthy"], [], { clock, log: { clusterProgress } });
      let outcome = "waiting";
      const request = changes.add(["http://new:2380"], false, INTERNAL_CONTEXT).catch((error: unknown) => {
        outcome = (error as Error).message;
      });
      for (let polls = 0; polls < 200; polls++) {
        await settle();
        if (polls < 5) expect(outcome).toBe("waiting");
        else isSeenSincePause = isPeerResponding;
        clock.advance(10);
      }
      await request;
      expect(outcome).toBe(expected);
    },
  );

  // etcd: isLearnerReady, with readyPercentThreshold 0.9.
  test.each<[string, readonly MemberKind[], readonly number[], bigint, string]>([
    ["allows a learner that has 90 percent of the log", ["healthy", "learner"], [100, 90], 2n, "proposed"],
    [
      "rejects a learner that has less than 90 percent of the log",
      ["healthy", "learner"],
      [100, 89],
      2n,
      "learner-not-ready",
    ],
    ["rejects a voter", ["healthy", "healthy"], [100, 100], 2n, "member-not-learner"],
    ["rejects a learner with a voter's peer URL", ["healthy", "healthy", "successor"], [9, 9, 9], 3n, "peer-url-exist"],
    ["rejects an unknown member", ["healthy"], [100], 9n, "member-not-found"],
  ])("promotion: %s", async (_, kinds, match, id, expected) => {
    await expect(createMemberChanges(kinds, match).promote(id, INTERNAL_CONTEXT)).rejects.toThrow(expected);
  });
});

const THREE = ["healthy", "healthy", "healthy"];
const NEW_URLS = ["http://new:2380"];
const no = () => Promise.resolve(false);
const addVoter = (changes) => changes.add(NEW_URLS, false, INTERNAL_CONTEXT);
const addLearner = (changes) => changes.add(NEW_URLS, true, INTERNAL_CONTEXT);
const addSuccessor = (urls) => (changes) => changes.add(urls, true, INTERNAL_CONTEXT, 2n);
const remove = (id) => (changes) => changes.remove(id, INTERNAL_CONTEXT);
const promote = (id) => (changes) => changes.promote(id, INTERNAL_CONTEXT);
const swap = (successor, replaced) => (changes) => changes.swapMembers(successor, replaced, INTERNAL_CONTEXT);
const update = (changes) => changes.update(2n, NEW_URLS, INTERNAL_CONTEXT);

/** Its log accepts every change, and the test applies them. `outcomes` lists the requests that have ended. */
function setUp(kinds, options = {}) {
  const [clock, proposed, outcomes, moves] = [new ManualClock(), [], [], []];
  const proposeConfChange = async (change) => (proposed.push(change), "accepted");
  const log = { proposeConfChange, withdrawProposals: vi.fn() };
  const leaderTransfer = { transferFrom: async (id) => void moves.push(id) };
  const changes = createMemberChanges(kinds, [], { clock, log, leaderTransfer, ...options });
  const request = async (call) => {
    void call(changes).then(
      () => outcomes.push("done"),
      ({ message }) => outcomes.push(message),
    );
    await settle();
  };
  const apply = async (change, { fault, isJoint = false } = {}) => {
    changes.queue.onApplied({ fault }, change, isJoint);
    await settle();
  };
  return { clock, log, changes, proposed, outcomes, moves, request, apply };
}

test.each([
  ["a fourth voter", THREE, {}, addVoter, "joint"],
  [
    "a fourth voter while a member does not respond",
    THREE,
    { allAreKvorum: async (must) => !must },
    addVoter,
    "simple",
  ],
  ["a second voter, whose vote is needed", ["healthy"], {}, addVoter, "simple"],
  ["a third voter", ["healthy", "healthy"], {}, addVoter, "joint"],
  ["an unchecked voter", ["healthy", "unstarted"], { strictReconfigCheck: false }, addVoter, "simple"],
  ["a learner", THREE, {}, addLearner, "simple"],
  ["a learner while a voter is down", ["healthy", "healthy", "down"], {}, addLearner, "unhealthy"],
  ["a learner while a voter has not started", ["healthy", "unstarted"], {}, addLearner, "unhealthy"],
  ["a successor for a voter that is down", ["healthy", "down", "healthy"], {}, addSuccessor(NEW_URLS), "simple"],
  ["a successor without a quorum", ["healthy", "down", "down"], {}, addSuccessor(NEW_URLS), "unhealthy"],
  ["a successor with a new URL beside etcd", THREE, { canShareUrl: no }, addSuccessor(NEW_URLS), "simple"],
  ["a successor with the same URL", THREE, {}, addSuccessor(["http://2:2380"]), "simple"],
  ["the same beside etcd", THREE, { canShareUrl: no }, addSuccessor(["http://2:2380"]), "not-capable"],
  ["an update", THREE, {}, update, "simple"],
  ["a learner's removal", ["healthy", "down", "learner"], {}, remove(3n), "simple"],
  ["a voter's removal", THREE, { allAreKvorum: async (must) => !must }, remove(2n), "joint"],
  ["a voter's removal beside etcd", THREE, { allAreKvorum: no }, remove(2n), "simple"],
  ["an unchecked removal", ["healthy", "healthy", "down"], { strictReconfigCheck: false }, remove(2n), "joint"],
  ["a promotion", ["healthy", "learner"], {}, promote(2n), "joint"],
  ["a promotion on a follower", ["healthy", "learner"], { leader: 3n }, promote(2n), "not-leader"],
  ["a promotion before a voter starts", ["healthy", "unstarted", "learner"], {}, promote(3n), "not-enough-started"],
  ["the same unchecked", ["healthy", "unstarted", "learner"], { strictReconfigCheck: false }, promote(3n), "joint"],
  ["a swap", [...THREE, "successor"], { allAreKvorum: no }, swap(4n, 2n), "joint"],
  ["a swap beside etcd", [...THREE, "successor"], { canSwap: no }, swap(4n, 1n), "not-capable"],
  ["a swap of the leader", [...THREE, "learner"], {}, swap(4n, 1n), "leader-changed"],
  ["a swap of the sole voter", ["healthy", "learner"], {}, swap(2n, 1n), "joint"],
  ["a swap with a voter", THREE, {}, swap(3n, 1n), "member-not-learner"],
])("a change of voters is joint if the members allow that: %s", async (_, kinds, options, call, expected) => {
  const { request, proposed, outcomes } = setUp(kinds, options);
  await request(call);
  expect([...proposed.map((change) => ("changes" in change ? "joint" : "simple")), ...outcomes]).toEqual([expected]);
});

describe("a requested change", () => {
  test("names the voters against which it was checked, and moves the leader from a member that leaves", async () => {
    const { request, proposed, moves } = setUp([...THREE, "learner"]);
    await request(remove(2n));
    await request(swap(4n, 1n));
    expect(JSON.parse(new TextDecoder().decode(proposed[0].context))).toEqual({ changeId: 1, among: [1, 2, 3] });
    expect(moves).toEqual([2n, 1n]);
  });

  test("is not proposed as a simple change if a swap has become impossible", async () => {
    const canSwap = vi.fn(no).mockResolvedValueOnce(true);
    const { request, proposed, outcomes } = setUp([...THREE, "successor"], { canSwap });
    await request(swap(4n, 2n));
    expect([proposed, outcomes]).toEqual([[], ["not-capable"]]);
  });

  test("is checked again after the members have been polled", async () => {
    const kinds = [...THREE];
    const { request, proposed, outcomes } = setUp(kinds, { allAreKvorum: async () => (kinds[2] = "down") });
    await request(remove(2n));
    expect([proposed, outcomes]).toEqual([[], ["unhealthy"]]);
  });

  test.each([
    ["when the cluster has left its joint configuration", THREE, []],
    ["at once if too few voters have started for that", ["healthy", "unstarted", "unstarted"], ["done"]],
  ])("ends %s", async (_, kinds, whileJoint) => {
    const { request, apply, proposed, outcomes } = setUp(kinds, { strictReconfigCheck: false });
    await request(remove(2n));
    await apply(proposed[0], { isJoint: true });
    expect(outcomes).toEqual(whileJoint);
    await apply({ changes: [] });
    expect(outcomes).toEqual(["done"]);
  });

  test("waits for the one before it, also if that fails, but an invalid one fails at once", async () => {
    const { request, apply, proposed, outcomes } = setUp(THREE);
    for (const call of [update, update, promote(9n)]) await request(call);
    await apply({ id: 77n }, { fault: "member-exist" });
    expect([proposed.length, outcomes]).toEqual([1, ["member-not-found"]]);
    await apply(proposed[0], { fault: "peer-url-exist" });
    await apply(proposed[1]);
    expect(outcomes).toEqual(["member-not-found", "peer-url-exist", "done"]);
  });

  test("is proposed again if another member's change came first, and leaves no timer", async () => {
    const { clock, log, request, apply, proposed, outcomes } = setUp(THREE);
    await request(update);
    await apply(proposed[0], { fault: "members-changed" });
    expect([proposed.length, outcomes]).toEqual([2, []]);
    await apply(proposed[1]);
    clock.advance(5000);
    expect([outcomes, log.withdrawProposals.mock.calls]).toEqual([["done"], []]);
  });

  test.each([
    ["once the configuration is not joint", (clock) => clock.advance(100), 1, []],
    ["never after a pause beyond its timeout", (clock) => [(clock.nowMs += 900), clock.advance(100)], 0, ["timeout"]],
  ])("is proposed %s", async (_, wait, count, expected) => {
    const votersOutgoing = [1n];
    const { clock, request, proposed, outcomes } = setUp(THREE, { votersOutgoing });
    await request(update);
    expect(proposed).toEqual([]);
    votersOutgoing.pop();
    wait(clock);
    await settle();
    expect([proposed.length, outcomes]).toEqual([count, expected]);
  });

  test.each([
    ["its timeout", update, ({ clock }) => clock.advance(1000), ["timeout"]],
    ["a stop", update, ({ changes }) => changes.queue.fail(), ["stopped"]],
    ["a report of the removal of this member", remove(1n), ({ changes }) => changes.onSelfRemoved(), ["done"]],
    ["no such report if it removes another", remove(2n), ({ changes }) => changes.onSelfRemoved(), []],
  ])("that is never applied ends with %s", async (_, call, interrupt, expected) => {
    const member = setUp(THREE);
    await member.request(call);
    interrupt(member);
    await settle();
    expect(member.outcomes).toEqual(expected);
  });
});
