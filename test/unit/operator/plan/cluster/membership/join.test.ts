import { expect, test } from "vitest";
import { join } from "#/operator/plan/cluster/membership/join.ts";
import { NOW_MS, observed, pod, unreachable, voter, waiting } from "#/test/unit/operator/plan/observed.ts";

const LIMIT_MS = 300_000;
const operationOf = (type, ageMs = 0, fields = {}) => ({
  type,
  phase: "Wait",
  target: "x-2",
  startedMs: NOW_MS - ageMs,
  attempt: 1,
  ...fields,
});
const onNode = (state) => unreachable(2, { node: { name: "n", state } });

/** Returns the decision for a cluster with the members x-0 and x-1, and these further pods. */
function decide(pods, operation?) {
  return join(
    observed(2 + pods.length, {
      members: [voter(0), voter(1)],
      pods: [pod(0), pod(1), ...pods],
      recorded: { clusterId: "c1", operation },
    }),
  );
}

test.each([
  ["a renewal", "is still in time", unreachable(2), operationOf("Renew", LIMIT_MS - 1), "RenewingVolume"],
  ["a renewal", "is five minutes late", unreachable(2), operationOf("Renew", LIMIT_MS), "RenewalBlocked"],
  ["a renewal", "is on an unreachable node", onNode("Unreachable"), operationOf("Renew"), "RenewalBlocked"],
  ["a renewal", "is on a deleted node", onNode("Gone"), operationOf("Renew"), "RenewingVolume"],
  ["a renewal", "has a foreign volume", waiting(2, "Foreign"), operationOf("Renew", LIMIT_MS), "ForeignVolume"],
  ["a scale-up", "is five minutes late", unreachable(2), operationOf("ScaleUp", LIMIT_MS), "ScalingUp"],
  ["a scale-up", "is on an unreachable node", onNode("Unreachable"), operationOf("ScaleUp"), "ScalingUp"],
  ["a scale-up", "has data of its own", waiting(2, "Owned"), operationOf("ScaleUp"), "ScalingUp"],
  [
    "a scale-up",
    "is being deleted",
    { ...waiting(2, "Empty"), terminating: true },
    operationOf("ScaleUp"),
    "ScalingUp",
  ],
])("%s waits for a pod that %s, and reports whether it is blocked", (_type, _pod, third, operation, reason) => {
  expect(decide([third], operation)).toMatchObject({ step: { kind: "Wait" }, reason, operation });
});

test("a pod that is waiting to join does not wait for a lower one that cannot start", () => {
  expect(decide([unreachable(2), waiting(3, "Empty"), waiting(4, "Empty")]).step).toEqual({
    kind: "AddLearner",
    ordinal: 3,
  });
});

test.each([
  ["the first learner of a scale-up", operationOf("ScaleUp"), "ScalingUp", 1],
  ["the second learner of a scale-up", operationOf("ScaleUp", 0, { memberId: "m2" }), "ScalingUp", 2],
  ["the first learner of a renewal", operationOf("Renew", 0, { memberId: "m2" }), "RenewingVolume", 1],
  ["the second learner of a renewal", operationOf("Renew", 0, { podUid: "p" }), "RenewingVolume", 2],
  ["a learner during another pod's renewal", operationOf("Renew", 0, { target: "x-1", podUid: "p" }), "ScalingUp", 1],
])("the operation counts the learners that it has added: %s", (_, operation, reason, attempt) => {
  expect(decide([waiting(2, "Empty")], operation)).toMatchObject({ reason, operation: { target: "x-2", attempt } });
});
