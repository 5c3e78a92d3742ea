import { expect, test } from "vitest";
import { memberTable } from "#/operator/plan/cluster/status/member-table.ts";
import type { Observation, Pod } from "#/operator/plan/cluster/observation.ts";
import { recoveryPossible } from "#/operator/plan/cluster/lifecycle/recovery-possible.ts";
import { plan } from "#/operator/plan/plan.ts";
import {
  withVerdict,
  NOW_MS,
  observed,
  pod,
  running,
  unreachable,
  waiting,
  restoreRequested,
  snapshot,
} from "#/test/unit/operator/plan/observed.ts";
import type { Recovery } from "#/operator/plan/cluster/seeding/replacement.ts";

const BACKUP = snapshot(2, { name: "b", fromVolume: false, message: "no room" });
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
    recovery: { member: "x-2", isCurrent: true, snapshots: [BACKUP], ...recovery },
  });
}

function expectBegin({ step }, unread) {
  expect(step).toMatchObject({ kind: "BeginReplacement", survivor: 2 });
  expect(withVerdict(step, "Unknown")).toEqual(unread);
}

test.each<readonly [expectedMessage: string, observation: Observation]>([
  ["x-7 is not a surviving member: the pod does not exist", recovering({ member: "x-7" })],
  ["x-0 is waiting with an empty volume", recovering({ member: "x-0" })],
  ["a majority of the members is running", recovering({}, survivor(1))],
  [
    "EtcdBackup b failed (no room); increase spec.recovery.attempt",
    recovering({ snapshots: [{ ...BACKUP, state: "Failed" }] }),
  ],
  ["x-2 has accepted writes since", recovering({ snapshots: [{ ...BACKUP, revision: 6 }] })],
])("a recovery is blocked with the message: %s", (expectedMessage, observation) => {
  const { step, reason, message } = plan(observation);
  expect([step.kind, reason, message]).toEqual(["Wait", "RecoveryBlocked", expect.stringContaining(expectedMessage)]);
});

test("a learner is backed up too, and does not count toward a majority", () => {
  const learner = pod(1, { process: running(1, { healthy: false, isLearner: true, lastEntry }) });
  expect(plan(recovering({}, learner)).step).toEqual({ kind: "BackUpSurvivor", ordinal: 1, purpose: "Recovery" });
  const snapshots = [BACKUP, { ...BACKUP, ordinal: 1 }];
  expectBegin(plan(recovering({ snapshots }, learner)), []);
});

test("a recovery waits at most two minutes for a starting member", () => {
  const first = recovering({}, pod(1, { process: { kind: "Starting" } }));
  const recorded = { ...first.recorded, members: memberTable(first) };
  expect(plan(first).message).toContain("x-1 is starting");
  expect(plan({ ...first, recorded, nowMs: NOW_MS + 119_000 }).step.kind).toBe("Wait");
  expect(plan({ ...first, recorded, nowMs: NOW_MS + 120_000 }).step).toMatchObject({ kind: "BeginReplacement" });
});

test.each<readonly [what: string, secondPod: Pod, volumes: readonly number[]]>([
  ["does not respond", unreachable(1), [1]],
  ["has lost its log", waiting(1, "Lost"), [1]],
  ["has an empty volume", waiting(1, "Empty"), []],
])("a recovery records which volumes to back up, given a member that %s", (_, secondPod, volumes) => {
  expectBegin(plan(recovering({}, secondPod)), volumes);
});

test.each([
  ["whose log goes beyond its backup", { lastEntry: { index: 11, term: 2 } }],
  ["that does not report the end of its log", {}],
])("a recovery backs up the volume of a running member %s", (_, report) => {
  const process = running(2, { healthy: false, ...report });
  const pods = [waiting(0, "Empty"), waiting(1, "Empty"), pod(2, { process })];
  expectBegin(plan({ ...recovering(), pods }), [2]);
});

test("a survivor's backup is not restored if the cluster has a quorum and only the operator cannot reach the other members", () => {
  const pods = [unreachable(0), unreachable(1), pod(2)];
  expect(plan({ ...recovering(), pods }).step.kind).toBe("Wait");
  expect(plan(observed(3, { pods, ...restoreRequested({ isFromSurvivor: true }) })).step.kind).toBe("Wait");
});

test("without a quorum, the message includes the API server's error for a pod that cannot be created", () => {
  const statefulSet = { replicas: 3, templateObserved: true, problem: "exceeded quota" };
  const { message } = plan(observed(3, { members: undefined, pods: [survivor(2)], statefulSet }));
  expect(message).toContain("x-0 has no pod (exceeded quota)");
});

const damage = [{ file: "1.val", reason: "corrupt" }];

test.each([
  ["ends in another term", { index: 9, term: 1 }, [1]],
  ["is part of the survivor's", lastEntry, []],
])(
  "a recovery takes no snapshot of another, damaged member, and reads its volume only if needed: its log %s",
  (_, end, volumes) => {
    const learner = pod(1, { process: running(1, { healthy: false, isLearner: true, lastEntry: end, damage }) });
    expectBegin(plan(recovering({}, learner)), volumes);
  },
);

test("a recovery from a damaged member whose snapshot fails stops no pod, and advises no further attempt", () => {
  const { pods, ...observation } = recovering({ snapshots: [{ ...BACKUP, state: "Failed" }] });
  const damaged = pod(2, { process: running(2, { healthy: false, lastEntry, damage }) });
  const { reason, message } = plan({ ...observation, pods: pods.with(2, damaged) });
  expect([reason, message]).toEqual(["RecoveryBlocked", expect.stringContaining("name an intact member")]);
});

test("the status advises a recovery from the intact survivor, and says that the other one is damaged", () => {
  const damaged = pod(0, { process: running(0, { healthy: false, lastEntry, damage }) });
  const pods = [damaged, survivor(1), ...[2, 3, 4].map((ordinal) => waiting(ordinal, "Empty"))];
  const observation = observed(5, { members: undefined, pods });
  expect(recoveryPossible(observation, plan(observation)).message).toMatch(/^x-1 has .*x-0 has .*is damaged/);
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
  ["a wait for the quorum", unreachable(1), "BeginReplacement"],
  ["no step that may bring the quorum back", unreachable(1, { upToDate: false, problem: "OOMKilled" }), "DeletePod"],
  [
    "no wait for a person to resolve a conflict",
    pod(1, { process: running(1, { healthy: false, isLearner: true, clusterId: "c2" }) }),
    "Wait",
  ],
])("a recovery overrides %s", (_, secondPod, kind) => {
  expect(plan(recovering({}, secondPod)).step.kind).toBe(kind);
});

test.each([
  [
    "a person has named the older one",
    {},
    {},
    "RecoveryBlocked",
    /x-1 \(revision 9\) has newer data than x-2 \(revision 7\)/,
  ],
  ["a person insists on the older one", { insteadOf: "x-1" }, {}, "Recovering", /backing up x-1/],
  ["a person gives up another pod", { insteadOf: "x-11" }, {}, "RecoveryBlocked", /insteadOf to x-11,x-1$/],
  ["no member is named", { member: undefined }, {}, "Recovering", /backing up x-1/],
  [
    "its data may be wrong",
    { member: undefined },
    { memberId: "1", errors: ["memberID:1 alarm:CORRUPT"] },
    "RecoveryBlocked",
    /insteadOf to x-1/,
  ],
])("a running member has newer data, and %s", (_, request, report, reason, message) => {
  const data = { revision: 9, lastEntry: { index: 12, term: 2 } };
  const newer = pod(1, { process: running(1, { healthy: false, isLearner: true, ...data, ...report }) });
  expect(plan(recovering(request, newer))).toMatchObject({ reason, message: expect.stringMatching(message) });
});

test("a survivor with the CORRUPT alarm is the source only if it is named, and its volume is read", () => {
  const process = running(2, { healthy: false, lastEntry, memberId: "2", errors: ["memberID:2 alarm:CORRUPT"] });
  const pods = [waiting(0, "Empty"), waiting(1, "Empty"), pod(2, { process })];
  const snapshots = [{ ...BACKUP, state: "Partial" }];
  const [unnamed, named] = [undefined, "x-2"].map((member) => ({ ...recovering({ member, snapshots }), pods }));
  expect(plan(unnamed)).toMatchObject({ reason: "RecoveryBlocked", message: expect.stringContaining("member to x-2") });
  expect(recoveryPossible(unnamed, plan(unnamed)).message).toContain("{member: x-2, ");
  expectBegin(plan(named), [2]);
});

test("an operation keeps its phase while a survivor is backed up, in case the quorum returns", () => {
  const operation = { type: "Rollout", phase: "DeletePod", target: "x-1", startedMs: NOW_MS, attempt: 1 };
  const observation = { ...recovering({ snapshots: [] }), recorded: { clusterId: "c1", operation } };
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
