import { describe, expect, test } from "vitest";
import {
  dropStandby,
  isDeleting,
  leaveBeforeDeletion,
  reportHeldDeletion,
} from "#/operator/plan/cluster/partner/leave-partner.ts";
import { NOW_MS, observed } from "#/test/unit/operator/plan/observed.ts";
import { partner, partnerPod } from "./sites.ts";

const STANDBY = [partnerPod(0), partnerPod(1, undefined, "y1")];
const decisionFor = (pods, isRequested) =>
  dropStandby(observed(1, { partner: partner("Primary", pods, { isRequested }) }));

test("a primary removes its standby's members once the spec has lost the partner", () => {
  expect(decisionFor(STANDBY, false)).toEqual({
    step: { kind: "RemoveMember", memberId: "y1" },
    reason: "ScalingDown",
    message: expect.stringContaining("y-1"),
  });
  expect([decisionFor(STANDBY, true), decisionFor([partnerPod(0)], false)]).toEqual([undefined, undefined]);
});

/** Plans the deletion of a site. The rules of a cluster that is not being deleted choose the step `living`. */
function deleted(role, { deletion = {}, pods = STANDBY, fields = {}, living = "None", ...overrides }) {
  const cluster = { deletion: { startedMs: NOW_MS, ...deletion } };
  const observation = observed(1, { cluster, partner: partner(role, pods, fields), ...overrides });
  if (isDeleting(observation)) return leaveBeforeDeletion(observation);
  return reportHeldDeletion(observation, { step: { kind: living }, reason: "Living", message: "" });
}

test.each([
  ["removes its member", {}, "RemoveMember"],
  ["goes on once it has no member", { members: [] }, undefined],
  ["waits for a quorum", { members: undefined, deletion: { startedMs: NOW_MS - 59_999 } }, "Wait"],
  ["gives up after a minute", { members: undefined, deletion: { startedMs: NOW_MS - 60_000 } }, undefined],
])("a deleted standby %s", (_, changes, kind) => {
  expect(deleted("Standby", changes)?.step.kind).toBe(kind);
});

describe("a deleted primary", () => {
  test.each([
    ["a listed member", { pods: [partnerPod(0, undefined, "y0")] }, "None", "StandbyBlocked"],
    ["a member that responds", { pods: [partnerPod(0, {})] }, "None", "StandbyBlocked"],
    ["a member, while it waits itself", { living: "Wait" }, "Wait", "StandbyBlocked"],
    ["a member, and is still repaired", { living: "AddLearner" }, "AddLearner", "Living"],
  ])("keeps serving a standby with %s", (_, changes, kind, reason) => {
    expect(deleted("Primary", changes)).toMatchObject({ step: { kind }, reason });
  });

  test.each([
    ["has no standby", { pods: [partnerPod(0)] }],
    ["has no spec.partner", { fields: { isRequested: false } }],
    ["has no StatefulSet", { statefulSet: undefined }],
    ["loses its pods anyway", { deletion: { isForeground: true } }],
  ])("does not wait if it %s", (_, changes) => {
    expect(deleted("Primary", changes)).toBeUndefined();
  });
});

test.each([
  ["it leaves its objects behind", { deletion: { isOrphaning: true } }],
  ["its deletion has begun", { recorded: { clusterId: "c1", operation: { type: "Delete" } } }],
  ["it has no cluster", { recorded: {} }],
  ["the sites have diverged", { fields: { diverged: ["x-0"] } }],
  ["the partner is another cluster", { pods: [partnerPod(0, { clusterId: "c2" })] }],
])("a deleted site ignores its partner if %s", (_, changes) => {
  expect([deleted("Primary", changes), deleted("Standby", changes)]).toEqual([undefined, undefined]);
});
