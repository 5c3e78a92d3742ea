import { expect, test } from "vitest";
import type { Observation, Pod } from "#/operator/plan/cluster/observation.ts";
import { plan } from "#/operator/plan/plan.ts";
import { claim, observed, pod, running, unreachable, withVerdict } from "#/test/unit/operator/plan/observed.ts";
import { OTHER_PRIMARY, partner } from "./sites.ts";

const HELD = { replicas: 3, templateObserved: true, holdsUntilJump: true };
const UNHELD = { ...HELD, holdsUntilJump: false };
const claims = [0, 1, 2].map((ordinal) => claim(ordinal, { partnerRole: "Standby", successor: "c2" }));

/** Returns a member whose leader is x-1. */
const member = (ordinal: number, isHeld = true): Pod =>
  pod(ordinal, { process: running(ordinal, { isLeader: ordinal === 1, ...(isHeld && { holdsUntilJump: true }) }) });

/** Plans for a replaced site whose pod 0 is down. */
function planOverride(overrides: Partial<Observation>): ReturnType<typeof plan> {
  const pods = [unreachable(0, { ready: false }), member(1), member(2)];
  const site = observed(3, { claims, pods, partner: partner("Primary"), cluster: { ignoredSuccessor: "c2" } });
  return plan({ ...site, statefulSet: HELD, ...overrides });
}

test("a site that serves stops, and starts only once its template has the hold", () => {
  const stopped = { members: undefined, pods: [] };
  expect([
    planOverride({ statefulSet: UNHELD }).step,
    planOverride({ ...stopped, statefulSet: { ...UNHELD, replicas: 0 } }).step,
    planOverride({ ...stopped, statefulSet: { ...HELD, replicas: 0 } }).step,
  ]).toMatchObject([{ kind: "ScaleStatefulSet", replicas: 0 }, { kind: "Wait" }, { kind: "ScaleStatefulSet" }]);
});

test.each([
  ["all members hold their clients", [unreachable(0), member(1), member(2)], [0, 1, 2]],
  ["a silent pod is older than the hold", [unreachable(0, { upToDate: false }), member(1), member(2)], [1, 2]],
  ["the image has no hold", [unreachable(0), member(1, false), member(2, false)], [1]],
])("any quorum is promoted, and compares only volumes without later writes: %s", (_, pods, compared) => {
  const { step } = planOverride({ pods });
  expect(step).toMatchObject({ isOverride: true, promotion: { ordinal: 1 } });
  expect(withVerdict(step, "Compared")).toEqual(compared);
});

test.each([
  [
    "an older pod still serves",
    { pods: [{ ...member(0, false), terminating: true }, member(1), member(2)] },
    "Recovering",
  ],
  ["the successor is back", { partner: partner("Primary", OTHER_PRIMARY) }, "PartnerIsPrimary"],
])("the jump waits while %s", (_, overrides, reason) => {
  expect(planOverride(overrides)).toMatchObject({ step: { kind: "Wait" }, reason });
});
