import { expect, test } from "vitest";
import { isHistoryUnknown } from "#/operator/plan/cluster/partner/site-members.ts";
import { observed } from "#/test/unit/operator/plan/observed.ts";
import { partner, partnerPod, STANDBY_SITE } from "./sites.ts";

const standbyWith = (member) => partner("Primary", [partnerPod(0, { site: STANDBY_SITE, ...member })]);

test.each([
  ["a standby's member has served a read", standbyWith({}), false],
  ["that member is unhealthy", standbyWith({ healthy: false }), true],
  ["that member is still a learner", standbyWith({ isLearner: true }), true],
  ["there is no partner", undefined, false],
])("the sites' common history is in doubt until the standby proves it: %s", (_, other, isUnknown) => {
  expect(isHistoryUnknown(observed(1, { partner: other }))).toBe(isUnknown);
});
