import { describe, expect, test, vi } from "vitest";
import { MemoryStore } from "../../../support/storage/memory-store.ts";
import { memberJson } from "../../../../server/cluster/member-json.ts";
import { TestLeadership } from "../../../support/members/test-leadership.ts";
import { MemberChanges, type MemberChangesOptions } from "../../../../server/replica/members/member-changes.ts";
import { INTERNAL_CONTEXT } from "../../../../server/replica/proposals.ts";
import type { MemberProgress, ClusterProgress } from "../../../../server/ports/log.ts";
import { ConfChangeType } from "../../../../server/proto/raft-message.ts";
import { ManualClock } from "../../../support/time/manual-clock.ts";
import { TestMachine } from "../../../support/storage/test-machine.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/**
 * The state of a member. A `fresh` voter has only just connected, and an `unstarted` one has no name yet. All kinds but
 * `learner` and `successor` are voters. A `successor` replaces member 2, and has its peer URL.
 */
type MemberKind = "healthy" | "fresh" | "down" | "unstarted" | "learner" | "successor";

type ChangesLog = MemberChangesOptions["log"];

/**
 * Creates `MemberChanges` for the first of these members, which is the leader. The fake log rejects any change that
 * passes the checks with the error "proposed".
 */
function createMemberChanges(
  kinds: readonly MemberKind[],
  match: readonly number[] = [],
  { clock = new ManualClock(), log = {} }: { readonly clock?: ManualClock; readonly log?: Partial<ChangesLog> } = {},
) {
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
  leadership.update(1n, true, 0);
  return new MemberChanges({
    clock,
    leadership,
    selfId: 1n,
    replica: { machine, store: new MemoryStore(), storeFolder: "", confState },
    log: fakeLog,
    nextId: () => 1n,
    strictReconfigCheck: true,
    requestTimeoutMs: 1000,
    moveLeaderFrom: () => Promise.resolve(),
    canUseJoint: () => Promise.resolve(true),
    canSwap: () => Promise.resolve(true),
    canShareUrl: () => Promise.resolve(true),
  });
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
