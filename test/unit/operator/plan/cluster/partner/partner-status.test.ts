import { expect, test } from "vitest";
import { plan } from "#/operator/plan/plan.ts";
import { partnerConditions, partnerStatus } from "#/operator/plan/cluster/partner/partner-status.ts";
import { timestamp } from "#/operator/types/condition.ts";
import { claim, NOW_MS, observed, unreachable } from "#/test/unit/operator/plan/observed.ts";
import { cutOff, failingOver, partner, partnerPod, STANDBY_SITE } from "./sites.ts";

/** Returns a primary at revision 7, whose standby has these members. */
function primaryOf(standby, overrides = {}) {
  const pods = standby.map((member, ordinal) => partnerPod(ordinal, member && { site: STANDBY_SITE, ...member }));
  return observed(1, { partner: partner("Primary", pods, overrides) });
}

test.each([
  ["is behind", [{ revision: 2 }, { revision: 4 }], 3, true],
  ["is level, and was probed later", [{ revision: 9 }], 0, true],
  ["is cut off and behind", [{ revision: 6, healthy: false }], 1, false],
  ["is cut off at the same revision", [{ healthy: false }], undefined, false],
  ["does not respond", [undefined], undefined, false],
  ["belongs to another cluster", [{ revision: 2, clusterId: "c2" }], undefined, false],
])(
  "the status has the lag of a standby's newest member if that is known: it %s",
  (_, standby, lagRevisions, isLevel) => {
    expect(partnerStatus(primaryOf(standby), undefined, false)).toEqual({
      name: "y",
      namespace: "ns",
      role: "Primary",
      switchovers: 0,
      lagRevisions,
      lastSyncTime: isLevel ? timestamp(NOW_MS) : undefined,
    });
  },
);

test.each([
  [9000, false, 5, 9000],
  [9000, true, 3, 9000],
  [10_000, false, 3, 0],
])(
  "the lag is refreshed every 10 s, or with the other figures: after %i ms, with them: %s",
  (ageMs, withStats, lagRevisions, newAgeMs) => {
    const observation = primaryOf([{ revision: 4 }], { lastSyncTime: timestamp(NOW_MS - ageMs) });
    expect(partnerStatus(observation, { lagRevisions: 5 }, withStats)).toMatchObject({
      lagRevisions,
      lastSyncTime: timestamp(NOW_MS - newAgeMs),
    });
  },
);

test.each([
  ["no member runs yet", unreachable(1), "Resume", "Resuming"],
  ["a member runs", cutOff(1), "Resume", "PartnerUnreachable"],
  ["it is not resuming", unreachable(1), "ScaleUp", "PartnerUnreachable"],
])("a standby without a quorum blames its primary unless it is just starting: %s", (_, second, type, reason) => {
  const recorded = { clusterId: "c1", operation: { type, target: "x", startedMs: NOW_MS } };
  expect(plan(failingOver([unreachable(0), second], { recorded, recovery: undefined }))).toMatchObject({
    step: { kind: "Wait" },
    reason,
  });
});

test("a level member does not refresh the time of the last sync while another has diverged", () => {
  const observation = observed(2, { partner: partner("Standby", [partnerPod(0, {})], { diverged: ["x-1"] }) });
  expect(partnerStatus(observation, undefined, false).lastSyncTime).toBeUndefined();
});

test("a standby that sees no member of its primary reports no lag", () => {
  expect(partnerStatus(observed(1, { partner: partner("Standby") }), undefined, false).lagRevisions).toBeUndefined();
});

test.each([
  ["stays during an in-place restore, which may be rolled back", { inProgress: { kind: "Restore" } }, { name: "y" }],
  ["goes otherwise", undefined, undefined],
])("the status of a partner that is gone %s", (_, replacement, status) => {
  expect(partnerStatus(observed(1, { replacement }), { name: "y" }, false)).toEqual(status);
});

const READY = { status: "True", reason: "InSync", message: "" };
const REPORT = { role: "Standby", hasHadData: true, switchover: READY, failover: READY, ageMs: 0 };

test.each([
  ["is ready", {}, REPORT, "True InSync, True InSync"],
  ["has stopped", {}, { ...REPORT, ageMs: 120_000 }, "False SwitchoverBlocked, False FailoverImpeded"],
  ["has never reported", {}, undefined, "Unknown PartnerUnreachable, Unknown PartnerUnreachable"],
  ["is out of reach", undefined, undefined, "False SwitchoverBlocked, Unknown PartnerUnreachable"],
  ["has missed a switchover", {}, { ...REPORT, role: "Primary" }, "False SwitchingOver, Unknown PartnerUnreachable"],
])(
  "a primary says whether a switchover and a failover are possible if the standby's operator %s",
  (_, member, report, expected) => {
    const pods = [partnerPod(0, member && { site: STANDBY_SITE }, "y0")];
    const observation = observed(1, { partner: partner("Primary", pods, { report }) });
    const [, ...possible] = partnerConditions(observation, plan(observation));
    expect(possible.map(({ status, reason }) => `${status} ${reason}`).join(", ")).toBe(expected);
  },
);

test("a standby cannot fail over while the volume of its only member is tied to a cordoned node", () => {
  const claims = [claim(0, { node: { name: "n", state: "Ready", isCordoned: true } })];
  const observation = observed(1, { claims, partner: partner("Standby", [partnerPod(0, {})]) });
  expect(partnerConditions(observation, plan(observation)).at(-1)).toMatchObject({
    status: "False",
    message: expect.stringContaining("uncordon"),
  });
});
