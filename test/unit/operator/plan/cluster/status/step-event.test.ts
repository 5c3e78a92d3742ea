import { expect, test } from "vitest";
import { stepEvent, stepNote } from "#/operator/plan/cluster/status/step-event.ts";

const message = "the decision's message";

test.each([
  [{ kind: "DeleteClaim", ordinal: 1 }, "ClaimDeleted", message],
  [{ kind: "Defragment", pod: "x-1" }, "DefragmentationStarted", "defragmenting x-1"],
  [{ kind: "DisarmCorrupt", memberId: "m1" }, "AlarmDisarmed", "CORRUPT, because member m1"],
  [{ kind: "DisarmNoSpace" }, "AlarmDisarmed", "NOSPACE"],
])("the step %j is recorded as the event %s", (step, reason, note) => {
  expect(stepEvent({ step, message })).toEqual({ reason, action: step.kind, note: expect.stringContaining(note) });
});

test.each([
  [{ keptCopy: "true" }, message],
  [{ partnerRole: "Primary" }, "the PVC with ordinal 1"],
])("marking a claim with %j is no event, and is described by: %s", (marks, note) => {
  const decision = { step: { kind: "MarkClaim", ordinal: 1, marks }, message };
  expect([stepEvent(decision), stepNote(decision)]).toEqual([undefined, expect.stringContaining(note)]);
});
