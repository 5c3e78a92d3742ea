import { expect, test } from "vitest";
import { keepOldCopy } from "#/operator/plan/cluster/partner/old-copy.ts";
import { claim, NOW_MS, observed, pod, running, voter } from "#/test/unit/operator/plan/observed.ts";

const operation = { type: "ScaleUp", phase: "Promote", target: "x-2" };
const pass = (state, fields = {}) => ({ verification: { request: `c1/${NOW_MS}`, state, ...fields } });
const FAILED = pass("Failed", { error: "EIO" });
const DAMAGED = { damage: [{ file: "f", reason: "r" }] };

/** The members x-0 and x-2 report `first` and `second`, and x-1 has the old copy. The other rules give the step `kind`. */
function decide(first, second, { kind = "None", ...overrides } = {}) {
  const pods = Object.entries({ 0: first, 2: second }).map(([ordinal, report]) =>
    pod(Number(ordinal), { process: running(Number(ordinal), { damage: [], ...report }) }),
  );
  const recorded = { clusterId: "c1", oldCopyUid: "c1", operation };
  const observation = observed(3, { pods, members: [voter(0), voter(2)], recorded, ...overrides });
  return keepOldCopy(observation, { step: { kind } });
}

test.each([
  [
    "a member is asked to verify its data",
    {},
    {},
    { kind: "VerifyData", pod: "x-0", podUid: "p0", request: `c1/${NOW_MS}` },
  ],
  ["one clean pass releases the old copy", FAILED, pass("Clean"), { kind: "DeleteClaim", ordinal: 1, uid: "c1" }],
])("%s, without a change to the operation in progress", (_, first, second, step) => {
  const decision = decide(first, second, { kind: "Other" });
  expect([decision.step, decision.operation]).toEqual([step, operation]);
});

test.each([
  ["a pass is running", FAILED, pass("Running"), {}],
  ["the second member is unhealthy", pass("Clean"), { healthy: false }, {}],
  [
    "the second member's claim is being deleted",
    pass("Clean"),
    {},
    { claims: [claim(0), claim(1), claim(2, { terminating: true })] },
  ],
])("the old copy stays while %s, and delays no other work", (_, first, second, overrides) => {
  expect(decide(first, second, overrides)).toMatchObject({ step: { kind: "Wait" }, reason: "VerifyingData" });
  expect(decide(first, second, { ...overrides, kind: "Other" }).step.kind).toBe("Other");
});

test.each([
  ["a pass has failed", FAILED, {}, /but EIO: keep a copy.*data-x-1/],
  ["a member is damaged, even beside a clean one", pass("Clean"), DAMAGED, /found damage: keep a copy.*data-x-1/],
])("the old copy stays for a salvage if %s", (_, first, second, message) => {
  expect(decide(first, second)).toMatchObject({
    step: { kind: "Wait" },
    reason: "MembershipBlocked",
    message: expect.stringMatching(message),
  });
  expect(decide(first, second, { kind: "Other" }).step.kind).toBe("Other");
});

test("the salvage is advised in place of a wait, if no member could send its data to another", () => {
  expect(decide(DAMAGED, DAMAGED, { kind: "Wait" }).message).toMatch(/keep a copy.*data-x-1/);
  expect(decide(pass("Clean"), DAMAGED, { kind: "Wait" }).message).toBeUndefined();
});
