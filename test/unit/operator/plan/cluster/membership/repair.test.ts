import { expect, test } from "vitest";
import { removeLostVoter, repair } from "#/operator/plan/cluster/membership/repair.ts";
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

const REMOVAL = { type: "Renew", phase: "RemoveMember", target: "x-2", memberId: "m2", startedMs: NOW_MS, attempt: 1 };
const withSuccessor = { members: [voter(0), voter(1), voter(2, "m9")] };
const withClaims = (...last) => ({ claims: [claim(0), claim(1), ...last] });

/** Returns the step of a cluster whose operation has removed m2, the member of x-2. */
function stepAfterRemoval(third, operation = {}, overrides = {}) {
  const recorded = { clusterId: "c1", operation: { ...REMOVAL, ...operation } };
  return repair(observed(3, { members: [voter(0), voter(1)], pods: [pod(0), pod(1), third], recorded, ...overrides }))
    ?.step.kind;
}

test.each([
  ["first the claim", {}, {}, "DeleteClaim"],
  ["then the pod", { phase: "DeleteClaim" }, withClaims(claim(2, { terminating: true })), "DeletePod"],
  ["the pod, if the claim is already gone", { phase: "DeleteClaim" }, withClaims(), "DeletePod"],
])("the operator finishes the removal of a silent member: it deletes %s", (_, operation, overrides, kind) => {
  expect(stepAfterRemoval(unreachable(2), operation, overrides)).toBe(kind);
});

test.each([
  ["is being deleted", unreachable(2, { terminating: true }), {}, {}],
  ["was re-created after the removal", unreachable(2), { phase: "DeletePod" }, {}],
  ["has another member", unreachable(2), {}, withSuccessor],
  ["is still joining as that member", unreachable(2), { podUid: "p2", memberId: "m9" }, withSuccessor],
  ["runs a current member", pod(2, { process: running(2, { memberId: "m9" }) }), { podUid: "p2" }, withSuccessor],
])("the record of a removal does not cost a pod its volume if the pod %s", (_, third, operation, overrides) => {
  expect(stepAfterRemoval(third, operation, overrides)).toBeUndefined();
});

const lost = (terminating) => observed(3, { pods: [pod(0), pod(1), { ...waiting(2, "Empty"), terminating }] });

test("a voter with an empty volume is replaced only once its pod is there to stay", () => {
  expect([repair(lost(false)).step.kind, removeLostVoter(lost(false)).step.kind]).toEqual([
    "StartReplace",
    "RemoveMember",
  ]);
  expect([repair(lost(true)), removeLostVoter(lost(true))]).toEqual([undefined, undefined]);
});

test("a new member does not start on an empty volume whose claim is being deleted", () => {
  const pods = [pod(0), pod(1), waiting(2, "Empty")];
  const observation = observed(3, { pods, ...withClaims(claim(2, { terminating: true })) });
  expect(repair(observation).step).toEqual({ kind: "DeletePod", name: "x-2", uid: "p2" });
});
