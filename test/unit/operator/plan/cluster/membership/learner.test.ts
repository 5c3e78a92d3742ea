import { expect, test } from "vitest";
import { planLearner } from "#/operator/plan/cluster/membership/learner.ts";
import { learnerAt, NOW_MS, observed, pod, voter, waiting } from "#/test/unit/operator/plan/observed.ts";

const EMPTY = waiting(1, "Empty");
const damagedAs = (memberId) =>
  pod(1, { process: { kind: "Starting", memberId, damage: [{ file: "f", reason: "r" }] } });
const waitingAs = (volume, memberId) => pod(1, { process: { kind: "Waiting", volume, memberId } });
const during = (type) => ({
  recorded: { operation: { type, phase: "Wait", target: "x", startedMs: NOW_MS, attempt: 1 } },
});

test.each([
  ["is missing", "Wait", undefined, {}],
  ["is missing during a replacement", "Wait", undefined, { members: [voter(0), voter(1, "m8"), learnerAt(1)] }],
  ["has an empty volume", "GrantJoin", EMPTY, {}],
  ["is being deleted", "Wait", { ...EMPTY, terminating: true }, {}],
  ["is outdated", "DeletePod", { ...EMPTY, upToDate: false }, {}],
  ["only seems outdated", "GrantJoin", { ...EMPTY, upToDate: false }, { statefulSet: { templateObserved: false } }],
  ["has not used its permit", "GrantJoin", waitingAs("Granted", "m1"), {}],
  ["has lost the learner's data", "RemoveMember", waitingAs("Lost", "m1"), {}],
  ["has lost an earlier member's data", "GrantJoin", waitingAs("Lost", "m8"), {}],
  ["may have lost its disk during a resumption", "RemoveMember", EMPTY, during("Resume")],
  ["may have lost its disk during an abandoned restore", "RemoveMember", EMPTY, during("Bootstrap")],
  ["has found damage in the learner's data", "RemoveMember", damagedAs("m1"), {}],
  ["has found damage in a removed member's data", "DeleteClaim", damagedAs("m8"), {}],
])("if a learner's pod %s, the next step is %s", (_, kind, second, overrides) => {
  const pods = second ? [pod(0), second] : [pod(0)];
  expect(planLearner(observed(2, { members: [voter(0), learnerAt(1)], pods, ...overrides })).step.kind).toBe(kind);
});
