import { expect, test } from "vitest";
import { nextToReplace, replacementObstacle } from "#/operator/plan/cluster/membership/replace-damaged.ts";
import { memberDamage } from "#/operator/plan/cluster/member-damage.ts";
import type { Observation, Pod } from "#/operator/plan/cluster/observation.ts";
import { damageCondition } from "#/operator/plan/cluster/status/damage-condition.ts";
import { plan } from "#/operator/plan/plan.ts";
import type { Verification } from "#/operator/types/cluster/fault-report.ts";
import { timestamp } from "#/operator/types/condition.ts";
import {
  claim,
  NOW_MS,
  observed,
  pod,
  running,
  unreachable,
  voter,
  waiting,
} from "#/test/unit/operator/plan/observed.ts";

const HOUR_MS = 3_600_000;
const FINDINGS = [{ file: "1.val", reason: "corrupt", key: "k", revision: 2 }];
const DAMAGE = { since: timestamp(NOW_MS - 48 * HOUR_MS), findings: FINDINGS };
const RECORDED = {
  clusterId: "c1",
  members: [{ name: "x-2", id: "m2", phase: "Running", healthy: true, damage: DAMAGE }],
} as const;

const request = (ageMs = 1000, since = DAMAGE.since): string => `m2/${since}/${NOW_MS - ageMs}`;
const FIRST_OF_TWO = `m1/${timestamp(NOW_MS)}/${NOW_MS}`;

/** Returns a damaged pod. By default, a pass has just confirmed its damage. */
function damagedPod(ordinal: number, overrides: Partial<Verification> = {}): Pod {
  const verification = { request: ordinal === 1 ? FIRST_OF_TWO : request(), state: "Damaged", ...overrides } as const;
  return pod(ordinal, { process: running(ordinal, { damage: FINDINGS, verification }) });
}

const REFUSING = pod(2, { process: { kind: "Starting", memberId: "m2", damage: FINDINGS, refusesToStart: true } });

function verified(ordinal: number, overrides: Partial<Verification> = {}): Pod {
  const verification = { request: request(), state: "Clean", ...overrides } as const;
  return pod(ordinal, { process: running(ordinal, { damage: [], verification }) });
}

const defaultPod = (ordinal: number): Pod => (ordinal === 2 ? damagedPod(2) : verified(ordinal));

/** Returns a cluster in which x-2 is damaged, and the others have verified their data. `pods` replace some of its pods. */
function damaged(pods: readonly Pod[] = [], { cluster = {}, ...overrides } = {}, size = 3): Observation {
  const healthy = observed(size, { cluster: { replacesDamaged: true, ...cluster }, recorded: RECORDED });
  return {
    ...healthy,
    pods: healthy.pods.map(({ ordinal }) => pods.find((other) => other.ordinal === ordinal) ?? defaultPod(ordinal)),
    ...overrides,
  };
}

const withClaim = (ordinal: number, overrides: Parameters<typeof claim>[1], size = 3) => ({
  claims: Array.from({ length: size }, (_, index) => claim(index, index === ordinal ? overrides : {})),
});

test.each([
  ["runs", damagedPod(2)],
  ["refuses to start", REFUSING],
])("the claim and then the pod of a damaged member that %s are deleted", (_, victim) => {
  expect(plan(damaged([victim])).step).toEqual({ kind: "DeleteClaim", ordinal: 2, uid: "c2" });
  const next = damaged([victim], withClaim(2, { terminating: true }));
  expect(plan(next).step).toEqual({ kind: "DeletePod", name: "x-2", uid: "p2" });
});

test("a damaged leader transfers leadership first", () => {
  const leader = pod(2, { process: running(2, { damage: FINDINGS, isLeader: true, raftTerm: 3 }) });
  expect(plan(damaged([leader])).step).toMatchObject({ kind: "MoveLeader", from: { ordinal: 2 } });
});

test.each([
  ["was never asked", pod(1, { process: running(1, { damage: [] }) })],
  ["was asked before this damage was found", verified(1, { request: request(1000, timestamp(0)) })],
  ["was clean a day ago", verified(1, { request: request(24 * HOUR_MS) })],
  ["failed ten minutes ago", verified(1, { request: request(600_000), state: "Failed" })],
])("a member that %s verifies its data, even if the claim is being deleted", (_, other) => {
  const step = { kind: "VerifyData", pod: "x-1", podUid: "p1", request: request(0) };
  expect(plan(damaged([other])).step).toEqual(step);
  expect(plan(damaged([other], withClaim(2, { terminating: true }))).step).toEqual(step);
});

test.each([
  ["was never asked", { request: "" }, "VerifyData"],
  ["is verifying", { state: "Running" }, "Wait"],
  ["has found nothing, as after a repair by hand", { state: "Clean" }, "None"],
  ["found nothing just under ten minutes ago", { state: "Clean", request: request(599_999) }, "None"],
  ["found nothing ten minutes ago", { state: "Clean", request: request(600_000) }, "VerifyData"],
  ["has failed to read a file", { state: "Failed" }, "None"],
  ["confirmed the damage just under a day ago", { request: request(24 * HOUR_MS - 1) }, "DeleteClaim"],
  ["confirmed the damage a day ago", { request: request(24 * HOUR_MS) }, "VerifyData"],
] as const)(
  "the volume of a running member with a finding, which %s, is deleted only on a fresh confirmation",
  (_, verification, kind) => {
    const { step } = plan(damaged([damagedPod(2, verification)]));
    expect(step).toMatchObject({ kind, ...(kind === "VerifyData" && { pod: "x-2" }) });
  },
);

test("a member that refuses to start keeps its volume once it has withdrawn its finding", () => {
  const repaired = pod(2, { process: { ...REFUSING.process, damage: [] } });
  expect(plan(damaged([repaired])).step.kind).toBe("Wait");
});

test("the operator waits for a pass that is running", () => {
  expect(plan(damaged([verified(1, { state: "Running" })]))).toMatchObject({
    step: { kind: "Wait" },
    reason: "VerifyingData",
  });
});

const IMPAIRED = pod(1, { process: running(1, { healthy: false, impairment: "WalStalled", damage: [] }) });
const TWO_MEMBERS = observed(2, { cluster: { replacesDamaged: true }, pods: [verified(0), damagedPod(1)] });

test.each([
  ["spec.autoReplace.damagedData is not true", damaged([], { cluster: { replacesDamaged: false, nodeGoneForMs: 1 } })],
  ["spec.paused is true", damaged([], { cluster: { paused: true } })],
  ["it sees no quorum", damaged([unreachable(1), REFUSING], { members: undefined })],
  ["the cluster has fewer than three voters", TWO_MEMBERS],
  ["no other voter has intact data", damaged([damagedPod(0), damagedPod(1)])],
  ["x-1 is unhealthy", damaged([IMPAIRED])],
  ["x-1 is unhealthy", damaged([unreachable(1)], {}, 5)],
  ["the PVC of x-1 is being deleted", damaged([], withClaim(1, { terminating: true }))],
  ["x-1 failed to verify its data (EACCES)", damaged([verified(1, { state: "Failed", error: "EACCES" })])],
  ["its pod does not report the damage at present", damaged([unreachable(2)])],
  ["its pod or its PVC is missing, or belongs to another cluster", damaged([], withClaim(2, { isOwned: false }))],
  ["x-2 did not confirm its damage (it has found no damage)", damaged([damagedPod(2, { state: "Clean" })])],
  ["over quota", damaged([], withClaim(2, { replacementRefusal: "over quota" }))],
])("nothing is deleted, and the condition says that %s", (obstacle, observation) => {
  expect(["None", "Wait"]).toContain(plan(observation).step.kind);
  expect(damageCondition(observation)[0].message).toContain(`does not replace it, because ${obstacle}`);
});

test("a member that fails to start without a finding, as on a full disk, is not damaged", () => {
  const failing = pod(2, { process: { kind: "Starting", memberId: "m2", damage: [], message: "damaged: ENOSPC" } });
  const observation = damaged([failing], { recorded: { clusterId: "c1" } });
  expect([plan(observation).reason, damageCondition(observation)]).toEqual(["MemberUnhealthy", []]);
});

test.each([
  ["stays while the pod is silent", damaged([unreachable(2)]), DAMAGE],
  ["stays while the member starts", damaged([pod(2, { process: { kind: "Starting", damage: [] } })]), DAMAGE],
  ["ends when the member runs without a finding", damaged([verified(2)]), undefined],
  ["ends with the volume", damaged([waiting(2, "Empty")]), undefined],
  ["ends with the member", damaged([unreachable(2)], { members: [voter(0), voter(1), voter(2, "new")] }), undefined],
])("recorded damage %s", (_, observation, expected) => {
  expect(memberDamage(observation, 2)).toEqual(expected);
});

test("a member whose node is gone is replaced before a damaged one that waits for it", () => {
  const goneNode = { name: "n", since: timestamp(0) };
  const observation = damaged(
    [REFUSING, unreachable(4, { isUnscheduled: true })],
    {
      cluster: { nodeGoneForMs: 1 },
      recorded: { ...RECORDED, members: [...RECORDED.members, { name: "x-4", goneNode }] },
      ...withClaim(4, { node: { name: "n", state: "Gone" } }, 5),
    },
    5,
  );
  expect(plan(observation).step).toMatchObject({ kind: "DeleteClaim", ordinal: 4 });
});

const PROVEN = verified(0, { request: FIRST_OF_TWO });

test("with two damaged members of three, the intact one verifies its data, and the first is replaced", () => {
  expect(plan(damaged([damagedPod(1)])).step).toMatchObject({ kind: "VerifyData", pod: "x-0", request: FIRST_OF_TWO });
  const observation = damaged([PROVEN, damagedPod(1)]);
  expect(plan(observation).step).toMatchObject({ kind: "DeleteClaim", ordinal: 1 });
  expect(damageCondition(observation)[0].message).toMatch(
    /^x-1 has .*operator replaces it.*; x-2 has .*waits for the replacement of x-1$/,
  );
});

test.each([
  ["refuses to start", damaged([damagedPod(1), REFUSING]), { kind: "DeleteClaim", ordinal: 2 }],
  [
    "refuses to start while the other has lost its claim",
    damaged([damagedPod(1), REFUSING], withClaim(1, { terminating: true })),
    { kind: "DeleteClaim", ordinal: 2 },
  ],
  ["has lost its claim", damaged([damagedPod(1)], withClaim(2, { terminating: true })), { name: "x-2" }],
])("of two damaged members, the one that %s is replaced first", (_, observation, step) => {
  expect(plan(observation).step).toMatchObject(step);
});

test("the second damaged member waits until the first has been replaced", () => {
  const operation = { type: "Replace", phase: "DeletePod", target: "x-1", startedMs: NOW_MS, attempt: 1 };
  const observation = damaged([unreachable(1)], { recorded: { ...RECORDED, operation } });
  expect(plan(observation).step.kind).toBe("Wait");
  expect(damageCondition(observation)[0].message).toMatch(/waits for the replacement of x-1$/);
});

test("two members of five that refuse to start do not wait for each other", () => {
  const refusing = pod(3, { process: { ...REFUSING.process, memberId: "m3" } });
  expect(plan(damaged([REFUSING, refusing], {}, 5)).step).toMatchObject({ kind: "DeleteClaim", ordinal: 2 });
});

const refusingAt = (ordinal) => pod(ordinal, { process: { ...REFUSING.process, memberId: `m${ordinal}` } });
const UNHEALTHY_AND_DAMAGED = pod(3, { process: running(3, { healthy: false, damage: FINDINGS }) });

test.each([
  [
    "the finding is about another member's data",
    [pod(2, { process: { ...REFUSING.process, memberId: "other" } })],
    "its pod does not report the damage at present",
  ],
  ["another damaged member runs, but is unhealthy", [REFUSING, UNHEALTHY_AND_DAMAGED], "x-3 is unhealthy"],
  ["it serves, and another damaged member is down", [refusingAt(3)], "x-3 is unhealthy"],
  [
    "another member refuses to start without a finding",
    [REFUSING, pod(3, { process: { ...refusingAt(3).process, damage: [] } })],
    "x-3 is unhealthy",
  ],
])("a damaged member of five keeps its volume if %s", (_, pods, obstacle) => {
  expect(replacementObstacle(damaged(pods, {}, 5), voter(2))).toBe(obstacle);
});

test.each([
  ["no longer reports its damage", unreachable(2)],
  ["no longer confirms its damage", damagedPod(2, { state: "Clean" })],
])("once its claim is being deleted, the replacement continues for a member that %s", (_, victim) => {
  expect(plan(damaged([victim], withClaim(2, { terminating: true }))).step).toMatchObject({ kind: "DeletePod" });
});

test("the order of the member list does not change which damaged member is replaced first", () => {
  const observation = damaged([damagedPod(1)], { members: [voter(2), voter(1), voter(0)] });
  expect(nextToReplace(observation)).toEqual(voter(1));
});
