import { describe, expect, test } from "vitest";
import { shrink } from "#/operator/plan/cluster/membership/replicas.ts";
import { backupReadiness } from "#/operator/plan/backup/backup-readiness.ts";
import { clusterStatus } from "#/operator/plan/cluster/status/cluster-status.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { majoritySurvives } from "#/operator/plan/cluster/lifecycle/survivors.ts";
import { memberTable } from "#/operator/plan/cluster/status/member-table.ts";
import { markClaimsFirst } from "#/operator/plan/cluster/storage/claim-marks.ts";
import { unknownMemberId, unlessLastCopy } from "#/operator/plan/cluster/storage/volume-deletion.ts";
import { plan } from "#/operator/plan/plan.ts";
import { ordinalsForMembers } from "#/operator/types/cluster/ordinal-limit.ts";
import {
  promoting,
  claim,
  learnerAt,
  NOW_MS,
  observed,
  pod,
  running,
  unreachable,
  voter,
  waiting,
  replacing,
} from "#/test/unit/operator/plan/observed.ts";
import { partner, SITE } from "../partner/sites.ts";

const leader = (removed) => pod(0, { process: running(0, { site: { ...SITE, removed } }) });
const deletion = (policy) => ({ deletion: { policy, startedMs: NOW_MS, volumeBackups: [] } });
const inProgress = (fields) => replacing({ cause: "Restore", ...fields });
const KEPT = { claims: [claim(0), claim(1, { isKept: true })] };
const STANDBY = { partner: partner("Standby") };
const pending = (unbound, fields) => ({
  members: undefined,
  pods: [unreachable(1)],
  claims: [claim(0), claim(1, { unbound: { phase: "Pending", ...unbound }, ...fields })],
});
const freed = (uid) => ({
  pods: [pod(0), unreachable(1)],
  recorded: { clusterId: "c1", members: [{ name: "x-1", volume: { uid, verdict: "Removed" } }] },
});
const DAMAGED = {
  cluster: { replacesDamaged: true },
  pods: [pod(0), pod(1, { process: running(1, { damage: [{}] }) }), pod(2)],
};
const LEFT_BEHIND = { ...waiting(1, "Empty"), isForFormerData: true, terminating: true };
const removal = { type: "Renew", phase: "RemoveMember", target: "x-1", memberId: "m1", startedMs: NOW_MS, attempt: 1 };

test.each([
  ["of a removed member", { pods: [leader(["m1"]), pod(1)] }, "DeleteClaim"],
  ["of a member that the cluster has never heard of", { pods: [leader([]), pod(1)] }, "MarkClaim"],
  [
    "of a silent pod with such a member",
    { pods: [leader([]), unreachable(1)], recorded: { clusterId: "c1", members: [{ name: "x-1", id: "m1" }] } },
    "MarkClaim",
  ],
  ["of such a member beyond spec.replicas", { pods: [leader([]), pod(1)], cluster: { desired: 1 } }, "MarkClaim"],
  ["of a silent pod whose member is not known", { pods: [leader(["m1"]), unreachable(1)] }, "MarkClaim"],
  ["of a silent pod that the status knows as freed", freed("c1"), "DeleteClaim"],
  ["that has replaced the one which the status knows as freed", freed("earlier"), "MarkClaim"],
  ["with another cluster's data", { pods: [leader([]), waiting(1, "Foreign")] }, "MarkClaim"],
  ["of the only voter", { members: [voter(1)] }, "Wait"],
  ["of the only voter, whose damage spec.autoReplace covers", { ...DAMAGED, members: [voter(1)] }, "Wait"],
  ["whose pod is left from a rollback, and calls it empty", { pods: [pod(0), LEFT_BEHIND] }, "MarkClaim"],
  [
    "of the seed, whose pod calls it empty",
    { ...inProgress({ ordinal: 1 }), members: undefined, pods: [waiting(1, "Empty")] },
    "Wait",
  ],
  ["without a quorum", { members: undefined }, "Wait"],
  ["that is empty, without a quorum", { members: undefined, pods: [waiting(1, "Empty")] }, "DeleteClaim"],
  ["that is pending, without a quorum", pending({}), "DeleteClaim"],
  ["that is pending for an existing volume, without a quorum", pending({ hasSource: true }), "Wait"],
  [
    "of a standby's member that accepts its removal",
    { ...STANDBY, pods: [pod(1, { process: { kind: "Waiting", volume: "Owned", memberId: "m1" } })] },
    "DeleteClaim",
  ],
  ["of a standby's member that still runs", STANDBY, "Wait"],
  ["of a standby's silent pod", { ...STANDBY, pods: [unreachable(1)] }, "MarkClaim"],
  [
    "of a standby's silent pod that the operator has removed",
    { ...STANDBY, pods: [unreachable(1)], recorded: { clusterId: "c1", operation: removal } },
    "DeleteClaim",
  ],
  ["in a restore", inProgress({}), "DeleteClaim"],
  ["that a failover has not compared", promoting(), "MarkClaim"],
  ["that is the only other copy after a failover", { recorded: { clusterId: "c1", oldCopyUid: "c1" } }, "Wait"],
  ["that is kept, in a restore", { ...KEPT, ...inProgress({}) }, "Wait"],
  ["that is kept, beyond spec.replicas", { ...KEPT, cluster: { desired: 1 } }, "Wait"],
  ["that is kept, after a final backup", { ...KEPT, cluster: deletion("SnapshotThenDelete") }, "Wait"],
  ["that is kept, with the policy Delete", { ...KEPT, cluster: deletion("Delete") }, "DeleteClaim"],
])("the verdict on the deletion of a volume %s", (_, overrides, kind) => {
  const decision = { step: { kind: "DeleteClaim", ordinal: 1, uid: "c1" }, reason: "ScalingDown", message: "" };
  expect(unlessLastCopy(observed(2, { members: [voter(0)], ...overrides }), decision).step.kind).toBe(kind);
});

test("a kept claim that was created again keeps its mark until it is bound", () => {
  const decision = { step: { kind: "Wait" }, reason: "QuorumLost", message: "" };
  expect(markClaimsFirst(observed(2, pending({}, { isKept: true })), decision)).toBe(decision);
});

test("the status remembers the unknown member of a pod that falls silent", () => {
  const observation = observed(2, { members: [voter(0)], pods: [leader([]), pod(1)] });
  expect(memberTable(observation).map(({ id }) => id)).toEqual(["m0", "m1"]);
});

test.each([
  [3, [], undefined, 3],
  [3, [1, 2], undefined, 5],
  [3, [2], 1, 4],
  [2, [1], 2, 4],
  [2, [1], 3, 3],
  [3, [], 1, 3],
  [2, [], 1, 3],
  [1, [], 0, 2],
  [1, [2], undefined, 1],
  [0, [0], undefined, 0],
  [5, [1, 2, 3, 4], undefined, 7],
])("%i members beside the kept copies %j and the old copy %s need %i ordinals", (replicas, kept, old, limit) => {
  expect(ordinalsForMembers(replicas, { kept, old })).toBe(limit);
});

const keeping = (copy, overrides = {}) =>
  observed(3, {
    pods: [pod(0), copy, pod(2)],
    members: [voter(0), voter(2)],
    claims: [claim(0), claim(1, { isKept: true, isSuperseded: true }), claim(2)],
    ...overrides,
    cluster: { desired: 2, ...overrides.cluster },
  });

const reporting = (ordinal) =>
  pod(ordinal, { process: running(ordinal, { plainConnections: 1, policy: { checksum: "a" } }) });

const wholeBackup = (ordinal) => ({ name: "b", ordinal, state: "Whole", raftTerm: 1, raftIndex: 1, terminating: true });

describe("a cluster of two with a kept copy at ordinal 1", () => {
  const foreign = waiting(1, "Foreign");

  test.each([
    ["waits", foreign],
    ["has been silent for an hour", unreachable(1, { unresponsiveSinceMs: NOW_MS - 3_600_000 })],
  ])("matches its spec while that pod %s", (_, copy) => {
    expect(plan(keeping(copy)).reason).toBe("AsWanted");
  });

  test.each([waiting(1, "Empty"), waiting(1, "Owned")])("drops the mark if the volume is $process.volume", (copy) => {
    expect(plan(keeping(copy)).step).toMatchObject({ kind: "MarkClaim", marks: { keptCopy: null } });
  });

  test("leaves that pod out of its status", () => {
    const observation = keeping(foreign, {
      cluster: { tls: { mode: "Optional" } },
      pods: [reporting(0), foreign, reporting(2)],
      policy: { isRequested: true, desired: { checksum: "a" } },
    });
    const backups = backupReadiness({ clusterUid: "u", backups: [], schedules: [], lastBackup: undefined });
    const status = clusterStatus(observation, plan(observation), etcdCluster(), { shouldRefreshStats: true, backups });
    expect(status).toMatchObject({
      replicas: 2,
      members: [{ name: "x-0" }, { name: "x-2" }],
      tls: { plainConnections: 2 },
    });
    const reasons = status.conditions.map(({ reason }) => reason);
    expect(reasons).toEqual(expect.arrayContaining(["AllMembersHealthy", "PolicyLoaded", "CopyKept"]));
  });

  test("does not count that pod toward its majority", () => {
    const members = [0, 2, 3];
    const claims = [0, 1, 2, 3].map((ordinal) => claim(ordinal, { isKept: !members.includes(ordinal) }));
    expect(majoritySurvives(observed(4, { members: undefined, pods: [pod(0), pod(2)], claims }))).toBe(true);
  });

  test("takes no final backup from it, and leaves it behind", () => {
    const stopped = { members: undefined, pods: [], statefulSet: { replicas: 0, templateObserved: true } };
    const deleting = (fields, claims = keeping(foreign).claims) => {
      const cluster = { deletion: { ...deletion("SnapshotThenDelete").deletion, ...fields } };
      return plan(keeping(foreign, { ...stopped, claims, cluster })).step;
    };
    expect(deleting({ volumeBackups: [wholeBackup(0)] })).toMatchObject({ kind: "FinalBackup", ordinal: 2 });
    expect(deleting({ finalBackup: wholeBackup(0) }, [claim(1, { isKept: true })]).kind).toBe("RemoveFinalizer");
  });
});

const DELETION = { step: { kind: "DeleteClaim", ordinal: 1, uid: "c1" }, reason: "ReplacingMember", message: "" };
const REPLACED = { members: [voter(0), learnerAt(1, "m9")] };
const THREE = { members: [0, 1, 2].map((ordinal) => voter(ordinal)), pods: [pod(0), unreachable(1), pod(2)] };
const GONE = { claims: [claim(1, { node: { name: "n", state: "Gone" } })] };
const SILENT = { members: [voter(0)], pods: [leader([]), unreachable(1)] };

test.each([
  [
    "spec.autoReplace.nodeGoneFor covers a member's volume",
    { ...THREE, ...GONE, cluster: { nodeGoneForMs: 1 } },
    "DeleteClaim",
  ],
  ["it covers none whose node exists", { ...THREE, cluster: { nodeGoneForMs: 1 } }, "Wait"],
  ["spec.autoReplace.damagedData covers a damaged one", { ...THREE, ...DAMAGED }, "DeleteClaim"],
  ["it covers no intact one", { ...THREE, cluster: { replacesDamaged: true } }, "Wait"],
  ["nothing covers one whose member a learner has followed", REPLACED, "MarkClaim"],
  ["spec.autoReplace covers no volume without a member", { cluster: { replacesDamaged: true } }, "MarkClaim"],
  ["an in-place restore covers every volume", inProgress({}), "DeleteClaim"],
  ["so does the restore of a new cluster", { seedRestore: {} }, "DeleteClaim"],
  ["a failover without a quorum covers none", { ...promoting({ compared: [1] }), members: undefined }, "MarkClaim"],
  [
    "a standby's removal of another member covers none",
    { ...STANDBY, ...SILENT, recorded: { operation: { ...removal, target: "x-2" } } },
    "MarkClaim",
  ],
])("data that the cluster does not know is deleted only with consent: %s", (_, overrides, kind) => {
  const observation = observed(2, { members: [voter(0)], pods: [leader([]), pod(1)], ...overrides });
  expect(unlessLastCopy(observation, DELETION).step.kind).toBe(kind);
});

test.each([
  ["has diverged", pod(1, { process: { kind: "Waiting", volume: "Owned", diverged: true } }), {}],
  ["looks empty during a restore", waiting(1, "Empty"), inProgress({})],
  ["looks empty to a pod that a rollback has left behind", LEFT_BEHIND, {}],
  ["is being deleted", waiting(1, "Empty"), { claims: [claim(1, { isKept: true, terminating: true })] }],
])("a kept volume keeps its mark if it %s", (_, second, overrides) => {
  const observation = observed(2, { ...KEPT, members: [voter(0)], pods: [pod(0), second], ...overrides });
  expect(markClaimsFirst(observation, DELETION)).toBe(DELETION);
});

const behind = pod(2, { process: running(2, { healthy: false, site: { ...SITE, removed: ["m1"] } }) });
const recordedAs = (fields) => ({ recorded: { clusterId: "c1", members: [{ name: "x-1", id: "m1", ...fields }] } });

test.each([
  ["has accepted its removal", { pods: [leader([]), waiting(1, "Owned")], ...recordedAs({}) }, "DeleteClaim"],
  ["only an unhealthy member lists as removed", { pods: [leader([]), pod(1), behind] }, "MarkClaim"],
  ["has no pod, and is unknown to the cluster", { pods: [leader([])], ...recordedAs({}) }, "MarkClaim"],
  ["has left a standby, and has no pod", { ...STANDBY, pods: [pod(0)] }, "MarkClaim"],
  [
    "has left a standby with damaged data",
    { ...STANDBY, ...SILENT, ...recordedAs({ damage: { since: "", findings: [] } }) },
    "DeleteClaim",
  ],
  ["a standby still lists", { ...STANDBY, ...SILENT, members: [voter(0), voter(1)] }, "Wait"],
  ["has rejoined since its volume was kept", { ...KEPT, members: [voter(0), voter(1)] }, "Wait"],
])("the verdict on the volume of a member that %s", (_, overrides, kind) => {
  const observation = observed(2, { members: [voter(0)], ...overrides });
  expect(unlessLastCopy(observation, DELETION).step.kind).toBe(kind);
});

test.each([
  ["a scale-down deletes a surplus claim", {}, "DeleteClaim"],
  ["a scale-down passes over a kept claim", { isKept: true }, "ScaleStatefulSet"],
])("%s", (_, fields, kind) => {
  const claims = [claim(0), claim(2, fields)];
  expect(shrink(observed(3, { cluster: { desired: 1 }, members: [voter(0)], claims }))?.step.kind).toBe(kind);
});

test.each([
  ["keeps a volume", unlessLastCopy, { members: [voter(0)], pods: [leader([]), pod(1)] }],
  ["updates a mark", markClaimsFirst, KEPT],
])("the recorded operation continues while the operator %s", (_, rule, overrides) => {
  const operation = { ...removal, target: "x-2", memberId: "m2" };
  const observation = observed(2, { recorded: { clusterId: "c1", operation }, ...overrides });
  expect(rule(observation, DELETION)).toMatchObject({ step: { kind: "MarkClaim" }, operation });
});

test.each([
  ["is marked with the site's role", {}, [], "MarkClaim"],
  ["is left unchanged if it belongs to another cluster", { isOwned: false }, [], "DeleteClaim"],
  ["holds up no step if its mark was just refused", {}, [{ key: "MarkClaim 0", retryAtMs: NOW_MS + 1 }], "DeleteClaim"],
])("the claim of a standby %s", (_, fields, refusals, kind) => {
  const observation = observed(1, { ...STANDBY, claims: [claim(0, fields)], refusals });
  expect(markClaimsFirst(observation, DELETION).step.kind).toBe(kind);
});

test("a volume's member counts as unknown only if the member list could be read", () => {
  const pods = [leader([]), pod(1)];
  expect(unknownMemberId(observed(1, { pods }), 1)).toBe("m1");
  expect(unknownMemberId(observed(1, { pods, members: undefined }), 1)).toBeUndefined();
});
