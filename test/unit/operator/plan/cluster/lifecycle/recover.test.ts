import { expect, test } from "vitest";
import { memberTable } from "../../../../../../operator/plan/cluster/status/member-table.ts";
import type { Observation, Pod } from "../../../../../../operator/plan/cluster/observation.ts";
import { recoveryPossible } from "../../../../../../operator/plan/cluster/lifecycle/recovery-possible.ts";
import { plan } from "../../../../../../operator/plan/plan.ts";
import { NOW_MS, observed, pod, running, unreachable, waiting } from "../../observed.ts";
import type { Recovery } from "../../../../../../operator/plan/cluster/seeding/replacement.ts";

const BACKUP = { ordinal: 2, name: "b", state: "Verified", revision: 7, raftIndex: 10, message: "no room" } as const;
const lastEntry = { index: 10, term: 2 };
const survivor = (ordinal: number): Pod => pod(ordinal, { process: running(ordinal, { healthy: false, lastEntry }) });

/**
 * Returns a cluster that has lost its quorum and is to be rebuilt from a surviving member. x-0 has lost its disk, and
 * x-2 is the chosen survivor and has been backed up.
 */
function recovering(recovery: Partial<Recovery> = {}, secondPod = unreachable(1)): Observation {
  const pods = [waiting(0, "Empty"), secondPod, survivor(2)];
  return observed(3, {
    members: undefined,
    pods,
    recovery: { member: "x-2", isCurrent: true, backups: [BACKUP], ...recovery },
  });
}

test.each<readonly [expectedMessage: string, observation: Observation]>([
  ["x-7 is not a surviving member: the pod does not exist", recovering({ member: "x-7" })],
  ["x-0 is waiting with an empty volume", recovering({ member: "x-0" })],
  ["a majority of the members is running", recovering({}, survivor(1))],
  [
    "EtcdBackup b failed (no room); increase spec.recovery.attempt",
    recovering({ backups: [{ ...BACKUP, state: "Failed" }] }),
  ],
  ["x-2 has accepted writes since", recovering({ backups: [{ ...BACKUP, revision: 6 }] })],
])("a recovery is blocked with the message: %s", (expectedMessage, observation) => {
  const { step, reason, message } = plan(observation);
  expect([step.kind, reason, message]).toEqual(["Wait", "RecoveryBlocked", expect.stringContaining(expectedMessage)]);
});

test("a learner is backed up too, and does not count toward a majority", () => {
  const learner = pod(1, { process: running(1, { healthy: false, isLearner: true, revision: 9, lastEntry }) });
  expect(plan(recovering({}, learner)).step).toEqual({ kind: "BackUpSurvivor", ordinal: 1 });
  const backups = [BACKUP, { ...BACKUP, ordinal: 1, revision: 9 }];
  expect(plan(recovering({ backups }, learner)).step).toEqual({ kind: "BeginReplacement", survivor: 2 });
});

test("a recovery waits at most two minutes for a starting member", () => {
  const first = recovering({}, pod(1, { process: { kind: "Starting" } }));
  const recorded = { ...first.recorded, members: memberTable(first) };
  expect(plan(first).message).toContain("x-1 is starting");
  expect(plan({ ...first, recorded, nowMs: NOW_MS + 119_000 }).step.kind).toBe("Wait");
  expect(plan({ ...first, recorded, nowMs: NOW_MS + 120_000 }).step).toMatchObject({ kind: "BeginReplacement" });
});

test.each<readonly [what: string, secondPod: Pod, volumes: readonly number[] | undefined]>([
  ["does not respond", unreachable(1), [1]],
  ["has lost its log", waiting(1, "Lost"), [1]],
  ["has an empty volume", waiting(1, "Empty"), undefined],
])("a recovery records which volumes to back up, given a member that %s", (_, secondPod, volumes) => {
  expect(plan(recovering({}, secondPod)).step).toEqual({ kind: "BeginReplacement", survivor: 2, volumes });
});

test.each([
  ["whose log goes beyond its backup", { lastEntry: { index: 11, term: 2 } }],
  ["that does not report the end of its log", {}],
])("a recovery backs up the volume of a running member %s", (_, report) => {
  const process = running(2, { healthy: false, ...report });
  const pods = [waiting(0, "Empty"), waiting(1, "Empty"), pod(2, { process })];
  expect(plan({ ...recovering(), pods }).step).toEqual({ kind: "BeginReplacement", survivor: 2, volumes: [2] });
});

test.each<readonly [what: string, volume: Partial<SurvivorBackup>, kind: string]>([
  ["has later entries", { raftIndex: 11 }, "UseSurvivorVolume"],
  ["is recorded as the source already", { raftIndex: 11, isSource: true }, "CreateRestoreJob"],
  ["is behind, because its log is damaged", { raftIndex: 8 }, "CreateRestoreJob"],
  ["is unreadable", { state: "Unreadable", raftIndex: 0 }, "CreateRestoreJob"],
])("the next step of a recovery, if the backup of the survivor's volume %s", (_, volume, kind) => {
  const observation: Observation = {
    ...recovering({ volumes: [{ ordinal: 2, backup: { ...BACKUP, ...volume } }] }),
    pods: [],
    recorded: {},
    statefulSet: { replicas: 0, templateObserved: true },
    inPlaceRestore: { isRequested: false, inProgress: { isAbandoned: false, canRollBack: true } },
    seedRestore: { store: "s", hasStore: true, job: { kind: "Missing" } },
  };
  expect(plan(observation).step.kind).toBe(kind);
});

test("a survivor's backup is not restored if the cluster has a quorum and only the operator cannot reach the other members", () => {
  const pods = [unreachable(0), unreachable(1), pod(2)];
  expect(plan({ ...recovering(), pods }).step.kind).toBe("Wait");
  expect(plan(observed(3, { pods, inPlaceRestore: { isRequested: true, isFromSurvivor: true } })).step.kind).toBe(
    "Wait",
  );
});

test("without a quorum, the message includes the API server's error for a pod that cannot be created", () => {
  const statefulSet = { replicas: 3, templateObserved: true, problem: "exceeded quota" };
  const { message } = plan(observed(3, { members: undefined, pods: [survivor(2)], statefulSet }));
  expect(message).toContain("x-0 has no pod (exceeded quota)");
});

const damage = [{ file: "1.val", reason: "corrupt" }];

test("a recovery does not wait for the snapshot of another, damaged member, and reads its volume instead", () => {
  const learner = pod(1, { process: running(1, { healthy: false, isLearner: true, lastEntry, damage }) });
  expect(plan(recovering({}, learner)).step).toEqual({ kind: "BeginReplacement", survivor: 2, volumes: [1] });
});

test("a recovery from a damaged member whose snapshot fails stops no pod, and advises no further attempt", () => {
  const { pods, ...observation } = recovering({ backups: [{ ...BACKUP, state: "Failed" }] });
  const damaged = pod(2, { process: running(2, { healthy: false, lastEntry, damage }) });
  const { reason, message } = plan({ ...observation, pods: pods.with(2, damaged) });
  expect([reason, message]).toEqual(["RecoveryBlocked", expect.stringContaining("name an intact member")]);
});

test("the status advises a recovery from the intact survivor, and says that the other one is damaged", () => {
  const damaged = pod(0, { process: running(0, { healthy: false, lastEntry, damage }) });
  const pods = [damaged, survivor(1), ...[2, 3, 4].map((ordinal) => waiting(ordinal, "Empty"))];
  const observation = observed(5, { members: undefined, pods });
  expect(recoveryPossible(observation, plan(observation)).message).toMatch(/x-0 has .*is damaged.*member: x-1,/);
});

test.each([
  [false, "RecoveryBlocked"],
  [true, "Recovering"],
])("beside a newer, damaged member whose PVC is deleted (%s), a recovery reports %s", (terminating, expected) => {
  const newer = { healthy: false, isLearner: true, lastEntry: { index: 11, term: 2 }, damage };
  const observation = recovering({}, pod(1, { process: running(1, newer) }));
  const claims = observation.claims.map((claim) => (claim.ordinal === 1 ? { ...claim, terminating } : claim));
  expect(plan({ ...observation, claims }).reason).toBe(expected);
});

test("a recovery waits for a starting member until two minutes after its last progress", () => {
  const lastProgressMs = NOW_MS + 3_600_000;
  const first = recovering({}, pod(1, { process: { kind: "Starting" }, lastProgressMs }));
  const recorded = { ...first.recorded, members: memberTable(first) };
  const steps = [119_999, 120_000].map((ms) => plan({ ...first, recorded, nowMs: lastProgressMs + ms }).step.kind);
  expect(steps).toEqual(["Wait", "BeginReplacement"]);
});

test.each([
  ["a wait for the quorum", "Wait", "QuorumLost", "BeginReplacement"],
  ["no step that may bring the quorum back", "DeletePod", "QuorumLost", "DeletePod"],
  ["no wait for a person to resolve a conflict", "Wait", "ClusterIDMismatch", "Wait"],
])("a recovery overrides %s", (_, planned, reason, kind) => {
  expect(recover(recovering(), { step: { kind: planned }, reason, message: "" }).step.kind).toBe(kind);
});

test("an operation keeps its phase while a survivor is backed up, in case the quorum returns", () => {
  const operation = { type: "Rollout", phase: "DeletePod", target: "x-1", startedMs: NOW_MS, attempt: 1 };
  const observation = { ...recovering({ backups: [] }), recorded: { clusterId: "c1", operation } };
  expect(plan(observation)).toMatchObject({ step: { kind: "BackUpSurvivor" }, operation });
});

test.each([
  ["another member has waited", { name: "x-0", phase: "Waiting" }],
  ["it was unreachable", { name: "x-1", phase: "Unreachable" }],
])("a recovery waits for a member that has only just started, although %s for an hour", (_, row) => {
  const members = [{ ...row, lastTransitionTime: new Date(NOW_MS - 3_600_000).toISOString() }];
  const observation = recovering({}, pod(1, { process: { kind: "Starting" } }));
  expect(plan({ ...observation, recorded: { clusterId: "c1", members } }).message).toContain("x-1 is starting");
});
