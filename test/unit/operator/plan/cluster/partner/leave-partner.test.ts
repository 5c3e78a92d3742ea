import { expect, test } from "vitest";
import { dropStandby } from "../../../../../../operator/plan/cluster/partner/leave-partner.ts";
import { observed } from "../../observed.ts";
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
