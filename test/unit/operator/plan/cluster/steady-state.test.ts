import { expect, test } from "vitest";
import { awaitMembers, steadyState } from "#/operator/plan/cluster/steady-state.ts";
import { claim, observed, pod, unreachable, voter } from "../observed.ts";

const decide = (observation) => awaitMembers(observation) ?? steadyState(observation);

test.each([
  ["a kept volume takes the place of a member", 3, { isKept: true }, undefined, "MembershipBlocked"],
  ["the members fit beside a kept volume", 2, { isKept: true }, undefined, "AsWanted"],
  ["the old copy is about to make room", 3, { isKept: true }, "c3", "AsWanted"],
  ["no volume is kept", 3, {}, undefined, "AsWanted"],
])("the user is asked to release a volume only if that is needed: %s", (_, desired, marks, oldCopyUid, reason) => {
  const claims = [claim(0), claim(1), claim(2, marks), claim(3)];
  expect(decide(observed(2, { cluster: { desired }, claims, recorded: { oldCopyUid } })).reason).toBe(reason);
});

test.each([
  ["all of them have ready pods", { ready: true }, "MembersUnreachable"],
  ["one of them has a pod that is not ready", {}, "MemberUnhealthy"],
])("silent members count as out of reach only if their pods are ready: %s", (_, last, reason) => {
  const pods = [pod(0), pod(1), pod(2), unreachable(3, { ready: true }), unreachable(4, last)];
  expect(decide(observed(5, { pods })).reason).toBe(reason);
});

test("a scale-down lasts until the pod of the removed member has stopped", () => {
  expect(decide(observed(2, { cluster: { desired: 1 }, members: [voter(0)] }))).toMatchObject({
    reason: "ScalingDown",
    message: "waiting for x-1 to stop",
  });
});
