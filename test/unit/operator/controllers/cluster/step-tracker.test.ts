import { expect, test } from "vitest";
import { StepTracker } from "../../../../../operator/controllers/cluster/step-tracker.ts";
import type { Decision } from "../../../../../operator/plan/cluster/decision.ts";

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

test("a step is news once, however often it is asked for", () => {
  const memory = new StepTracker();
  expect(memory.recordStart("u", promote.step)).toBe(true);
  expect(memory.recordStart("u", promote.step)).toBe(false);
  expect(memory.recordStart("other", promote.step)).toBe(true);
  expect(memory.recordStart("u", remove.step)).toBe(true);
  expect(memory.recordStart("u", promote.step)).toBe(true);
});

test("why a step is not possible yet is told with that step, until another one comes", () => {
  const memory = new StepTracker();
  memory.recordStart("u", promote.step);
  expect(memory.withWaitReason("u", promote)).toBe(promote);
  expect(memory.recordWait("u", promote.step, "unhealthy cluster")).toBe(true);
  expect(memory.recordWait("u", promote.step, "unhealthy cluster")).toBe(false);
  expect(memory.withWaitReason("u", promote).message).toBe("x-3 catches up: unhealthy cluster");
  expect(memory.withWaitReason("u", remove)).toBe(remove);
  expect(memory.recordWait("u", promote.step, "it has not caught up yet")).toBe(true);
  expect(memory.recordStart("u", promote.step)).toBe(false);
  memory.forget("u");
  expect(memory.withWaitReason("u", promote)).toBe(promote);
});
