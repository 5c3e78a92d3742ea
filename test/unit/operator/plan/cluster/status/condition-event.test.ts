import { expect, test } from "vitest";
import { conditionEvent } from "#/operator/plan/cluster/status/condition-event.ts";

const READY = { type: "Ready", status: "False", reason: "ScalingUp", message: "before" };

test.each([
  [{ status: "Unknown" }, { reason: "ConditionChanged", note: "Ready=Unknown (ScalingUp): after" }],
  [{ reason: "RolloutBlocked" }, { reason: "ActionNeeded", note: "Ready=False (RolloutBlocked): after" }],
  [{}, undefined],
])("a new status or reason causes an event, and a new message does not: %j", (change, event) => {
  expect(conditionEvent([READY], [{ ...READY, message: "after", ...change }])).toEqual(event);
});
