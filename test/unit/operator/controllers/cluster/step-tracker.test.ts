import { expect, test } from "vitest";
import { StepTracker } from "#/operator/controllers/cluster/step-tracker.ts";
import type { Decision } from "#/operator/plan/cluster/decision.ts";

const promote: Decision = {
  step: { kind: "Promote", memberId: "a3", ordinal: 3 },
  reason: "LearnerCatchingUp",
  message: "x-3 catches up",
};
const remove: Decision = {
  step: { kind: "RemoveMember", memberId: "a3", ordinal: 3 },
  reason: "ScalingDown",
  message: "x-3 leaves",
};

test("a step counts as new only if it differs from the cluster's previous step", () => {
  const tracker = new StepTracker();
  expect(tracker.recordStart("u", promote.step)).toBe(true);
  expect(tracker.recordStart("u", promote.step)).toBe(false);
  expect(tracker.recordStart("other", promote.step)).toBe(true);
  expect(tracker.recordStart("u", remove.step)).toBe(true);
  expect(tracker.recordStart("u", promote.step)).toBe(true);
});

test("the reason why a step is waiting is appended only to that step's message, until the cluster is removed from the tracker", () => {
  const tracker = new StepTracker();
  tracker.recordStart("u", promote.step);
  expect(tracker.withWaitReason("u", promote)).toBe(promote);
  expect(tracker.recordWait("u", promote.step, "unhealthy cluster")).toBe(true);
  expect(tracker.recordWait("u", promote.step, "unhealthy cluster")).toBe(false);
  expect(tracker.withWaitReason("u", promote).message).toBe("x-3 catches up: unhealthy cluster");
  expect(tracker.withWaitReason("u", remove)).toBe(remove);
  expect(tracker.recordWait("u", promote.step, "it has not caught up yet")).toBe(true);
  expect(tracker.recordStart("u", promote.step)).toBe(false);
  tracker.forget("u");
  expect(tracker.withWaitReason("u", promote)).toBe(promote);
});
