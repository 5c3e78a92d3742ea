import { describe, expect, test, vi } from "vitest";
import { MemoryStore } from "../../../support/memory-store.ts";
import { memberJson } from "../../../../server/cluster/member-json.ts";
import { Leadership } from "../../../../server/replica/leadership.ts";
import { MemberChanges, type MemberChangesOptions } from "../../../../server/replica/members/member-changes.ts";
import { INTERNAL_CONTEXT } from "../../../../server/replica/proposals.ts";
import type { MemberProgress, ClusterProgress } from "../../../../server/ports/log.ts";
import { ConfChangeType } from "../../../../server/proto/raft-message.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { TestMachine } from "../../../support/test-machine.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/**
 * The state of a member. A `fresh` voter has only just connected, and an `unstarted` one has no name yet. All kinds but
 * `learner` are voters.
 */
type MemberKind = "healthy" | "fresh" | "down" | "unstarted" | "learner";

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
    const isLearner = kind === "learner";
    const name = kind === "unstarted" ? "" : `m${String(id)}`;
    const peerUrls = [`http://${String(id)}:2380`];
    const context = memberJson({ id, name, peerUrls, clientUrls: [], isLearner, replaces: undefined });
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
      isCurrent: true,
      members: new Map(kinds.map((_, position) => [BigInt(position + 1), memberProgress(BigInt(position + 1))])),
    }),
    proposeConfChange: () => Promise.reject(new Error("proposed")),
    withdrawProposals: () => undefined,
    ...log,
  };
  const leadership = new Leadership();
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
  });
}

const settle = (): Promise<unknown> => new Promise(setImmediate);

/** Returns a fake `proposeConfChange` that drops proposals until `canPropose` returns true. */
function proposeIf(canPropose: () => boolean): ChangesLog["proposeConfChange"] {
  return () => (canPropose() ? Promise.reject(new Error("proposed")) : Promise.resolve("dropped"));
}

describe("a change that nobody waits for any more is never begun", () => {
  test("when there is no way to a leader until its time is over", async () => {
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

  test("when its caller hangs up", async () => {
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

describe("with the strict reconfiguration check, as etcd", () => {
  // etcd server/etcdserver/api/membership: IsReadyToAddVotingMember; server.go: mayAddMember.
  test.each<[string, readonly MemberKind[], string]>([
    ["one member may grow to two", ["healthy"], "proposed"],
    ["no third is added while the second has not started", ["healthy", "unstarted"], "not-enough-started"],
    ["a third may come when two are healthy", ["healthy", "healthy"], "proposed"],
    ["a third may not come while one of two is down", ["healthy", "down"], "unhealthy"],
    ["a third may not come while one of two is only just connected", ["healthy", "fresh"], "unhealthy"],
    ["a fourth may come when three are healthy", ["healthy", "healthy", "healthy"], "proposed"],
    ["a fourth may not come while one of three is down", ["healthy", "healthy", "down"], "unhealthy"],
    ["learners do not count", ["healthy", "healthy", "learner"], "proposed"],
  ])("voters: %s", async (_, kinds, expected) => {
    await expect(createMemberChanges(kinds).add(["http://new:2380"], false, INTERNAL_CONTEXT)).rejects.toThrow(
      expected,
    );
  });

  // etcd: mayRemoveMember, IsReadyToRemoveVotingMember.
  test.each<[string, readonly MemberKind[], bigint, string]>([
    ["one of three healthy ones may go", ["healthy", "healthy", "healthy"], 2n, "proposed"],
    ["one that is down may go", ["healthy", "healthy", "down"], 3n, "proposed"],
    ["a healthy one may not go while another is down", ["healthy", "healthy", "down"], 2n, "unhealthy"],
    ["one of two may go", ["healthy", "healthy"], 2n, "proposed"],
    ["the started one of two may not go", ["healthy", "unstarted"], 1n, "not-enough-started"],
    ["one that never started may go", ["healthy", "unstarted"], 2n, "proposed"],
    ["a learner may always go", ["healthy", "down", "learner"], 3n, "proposed"],
  ])("removal: %s", async (_, kinds, id, expected) => {
    await expect(createMemberChanges(kinds).remove(id, INTERNAL_CONTEXT)).rejects.toThrow(expected);
  });

  test.each<[string, boolean, string]>([
    ["who is heard again is healthy as before", true, "proposed"],
    ["who says nothing is not", false, "unhealthy"],
  ])("after a standstill nobody is trusted before it is heard: %s", async (_, isBack, expected) => {
    const clock = new ManualClock();
    let isSeenSincePause = false;
    const clusterProgress = async (): Promise<ClusterProgress> => {
      const progress = { match: 0, activeSinceMs: clock.nowMs - 60_000, isSeenSincePause };
      return { isCurrent: clock.nowMs > 20, members: new Map([1n, 2n].map((id) => [id, progress])) };
    };
    const changes = createMemberChanges(["healthy", "healthy"], [], { clock, log: { clusterProgress } });
    let outcome = "waiting";
    const request = changes.add(["http://new:2380"], false, INTERNAL_CONTEXT).catch((error: unknown) => {
      outcome = (error as Error).message;
    });
    for (let polls = 0; polls < 200; polls++) {
      await settle();
      if (polls < 5) expect(outcome).toBe("waiting");
      else isSeenSincePause = isBack;
      clock.advance(10);
    }
    await request;
    expect(outcome).toBe(expected);
  });

  // etcd: isLearnerReady, with readyPercentThreshold 0.9.
  test.each<[string, readonly MemberKind[], readonly number[], bigint, string]>([
    ["a learner with nine tenths of the log may vote", ["healthy", "learner"], [100, 90], 2n, "proposed"],
    ["one with less may not", ["healthy", "learner"], [100, 89], 2n, "learner-not-ready"],
    ["a voter is no learner", ["healthy", "healthy"], [100, 100], 2n, "member-not-learner"],
    ["nobody is promoted whom nobody knows", ["healthy"], [100], 9n, "member-not-found"],
  ])("promotion: %s", async (_, kinds, match, id, expected) => {
    await expect(createMemberChanges(kinds, match).promote(id, INTERNAL_CONTEXT)).rejects.toThrow(expected);
  });
});
