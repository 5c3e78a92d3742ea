import { describe, expect, test } from "vitest";
import { divergedPods } from "#/operator/plan/cluster/partner/divergence.ts";
import { followPartner } from "#/operator/plan/cluster/partner/follow-partner.ts";
import { partnerConditions } from "#/operator/plan/cluster/partner/partner-status.ts";
import { plan } from "#/operator/plan/plan.ts";
import { memberCommonName } from "#/operator/resources/tls/cluster-certificates.ts";
import { claim, observed, pod, running, voter, waiting } from "#/test/unit/operator/plan/observed.ts";
import { OTHER_PRIMARY, partner, partnerPod, SITE } from "./sites.ts";

const STANDBY_SITE = { ...SITE, role: "Standby", peerNames: [memberCommonName("y")] };
const PRIMARY = [partnerPod(0, {}, "y0")];

function standby(partnerPods = PRIMARY, fields = {}, overrides = {}) {
  return observed(1, {
    pods: [pod(0, { process: running(0, { isLeader: false, site: STANDBY_SITE }) })],
    claims: [claim(0, { partnerRole: "Primary" })],
    partner: partner("Standby", partnerPods, fields),
    ...overrides,
  });
}

const NEW_SITE = { role: "Standby", hasHadData: false, ageMs: 0 };
const awaiting = (pods, overrides = {}) =>
  standby(
    pods,
    { isAwaited: true, mayBootstrap: true, report: NEW_SITE },
    { recorded: {}, pods: [waiting(0, "Empty")], members: undefined, ...overrides },
  );

describe("a new site", () => {
  const empty = { ...partnerPod(1), hasData: false };

  test("joins a partner that serves", () => {
    expect(plan(awaiting(PRIMARY, { members: [] })).step).toEqual({ kind: "LatchCluster", clusterId: "c1" });
  });

  test("bootstraps only if it sees that the partner has no data", () => {
    expect(plan(awaiting([{ ...empty, ordinal: 0 }])).step.kind).toBe("GrantSeed");
    for (const other of [partnerPod(0), { ...partnerPod(0), hasData: true }])
      expect(plan(awaiting([other]))).toMatchObject({ step: { kind: "Wait" }, reason: "StandbyBlocked" });
  });

  test("does not wait for a pod of the partner beyond its own size, unless that pod has data", () => {
    const first = { ...empty, ordinal: 0 };
    expect(plan(awaiting([first, partnerPod(1)])).step.kind).toBe("GrantSeed");
    expect(plan(awaiting([first, { ...partnerPod(1), hasData: true }])).message).toContain("y has the data");
  });

  test.each([
    ["its partner's name sorts first", [{ ...empty, ordinal: 0 }], { name: "a" }, {}, "for a to become the primary"],
    ["it may not bootstrap", [{ ...empty, ordinal: 0 }], { mayBootstrap: false }, {}, "remove spec.partner"],
    ["its partner has not reported", [{ ...empty, ordinal: 0 }], { report: undefined }, {}, "confirm that it is new"],
    ["the report is old", [{ ...empty, ordinal: 0 }], { report: { ...NEW_SITE, ageMs: 120_000 } }, {}, "confirm that"],
    ["the member list is unknown", PRIMARY, {}, { members: undefined }, "y has the data"],
    ["the partner is unhealthy", [partnerPod(0, { healthy: false })], {}, {}, "y responds, but has no quorum"],
    ["a switchover is under way", PRIMARY, { role: "Switching" }, {}, "a new cluster joins its partner"],
    ["the partner does not admit it", [{ ...PRIMARY[0], admitsMembers: false }], {}, {}, "name x in spec.partner of y"],
    ["its quota is too small", [partnerPod(0, { dbSizeQuota: 2 ** 32 })], {}, {}, "quotaBackendBytes to 4294967296"],
  ])("neither joins nor bootstraps if %s", (_, pods, fields, overrides, message) => {
    const observation = awaiting(pods, { members: [], ...overrides });
    expect(plan({ ...observation, partner: { ...observation.partner, ...fields } })).toMatchObject({
      step: { kind: "Wait" },
      message: expect.stringContaining(message),
    });
  });

  test.each([
    ["a partner that serves", PRIMARY],
    ["an empty partner", [{ ...empty, ordinal: 0 }]],
  ])("first starts its pods beside %s, unless it is hibernated", (_, pods) => {
    const bare = { members: [], pods: [], claims: [], statefulSet: undefined };
    expect(plan(awaiting(pods, bare)).step).toEqual({ kind: "ScaleStatefulSet", replicas: 1 });
    expect(plan(awaiting(pods, { ...bare, cluster: { desired: 0 } })).reason).toBe("Hibernated");
  });

  test("speaks of two new sites only if the partner has an empty volume", () => {
    expect(plan(awaiting([partnerPod(0)])).message).not.toContain("two new sites");
    expect(plan(awaiting([partnerPod(0), empty])).message).toContain("two new sites");
  });
});

test.each([
  ["the next number", standby(PRIMARY, { requestedSwitchover: 1 }), "SwitchingOver"],
  ["a used number", standby(PRIMARY, { requestedSwitchover: 1, usedSwitchover: 1 }), "AsWanted"],
  ["a skipped number", standby(PRIMARY, { requestedSwitchover: 2 }), "SwitchoverBlocked"],
  ["an unhealthy voter", standby([...PRIMARY, partnerPod(1)], { requestedSwitchover: 1 }), "SwitchoverBlocked"],
  [
    "a smaller quota",
    standby([partnerPod(0, { dbSizeQuota: 2 ** 32 })], { requestedSwitchover: 1 }),
    "SwitchoverBlocked",
  ],
])("the reason of a switchover with %s", (_, observation, reason) => {
  expect(plan(observation).reason).toBe(reason);
});

test("a deleted standby leaves the cluster first, and a deleted primary waits for it", () => {
  const cluster = { deletion: { policy: "Delete", startedMs: 0, volumeBackups: [] } };
  expect(plan(standby(PRIMARY, {}, { cluster })).step).toMatchObject({ kind: "RemoveMember", memberId: "m0" });
  const follower = partnerPod(0, { site: STANDBY_SITE }, "y0");
  const primary = observed(1, {
    cluster,
    claims: [claim(0, { partnerRole: "Standby" })],
    partner: partner("Primary", [follower]),
  });
  expect(plan(primary).reason).toBe("StandbyBlocked");
});

test.each([
  ["a member", {}, [voter(0)], [], []],
  ["a removed member", {}, [], ["m0"], []],
  ["a member that the primary has never heard of", {}, [], [], ["x-0"]],
  ["a member that has found it itself", { isDiverged: true }, [voter(0)], [], ["x-0"]],
  ["any member while the list is unknown", {}, undefined, [], []],
])("the volume of %s is compared with the primary", (_, fields, listed, removed, diverged) => {
  const volume = { pod: "x-0", memberId: "m0", isDiverged: false, wasToldOfRemoval: false, ...fields };
  expect(divergedPods([volume], listed, [{ ...SITE, removed }])).toEqual(diverged);
});

test.each([
  ["InSync", standby()],
  ["PartnerDiverged", standby(PRIMARY, { diverged: ["x-0"] })],
  ["TwoPrimaries", observed(1, { partner: partner("Primary", OTHER_PRIMARY) })],
  ["NoStandby", observed(1, { partner: partner("Primary") })],
  ["PartnerUnreachable", observed(1, { partner: partner("Primary", [partnerPod(0, undefined, "y0")]) })],
])("StandbyInSync has the reason %s", (reason, observation) => {
  expect(partnerConditions(observation, plan(observation))[0].reason).toBe(reason);
});

const CLOSED = [{ ...PRIMARY[0], admitsMembers: false }];
const MISPLACED = { misplaced: { id: "m7", ordinal: 1 } };

test.each([
  ["waits during a switchover", PRIMARY, { role: "Switching", ...MISPLACED }, {}, "SwitchingOver"],
  ["removes a member of the other role", PRIMARY, MISPLACED, {}, "ReplacingMember"],
  ["removes none without a member list", PRIMARY, MISPLACED, { members: undefined }, undefined],
  ["keeps its volumes if its primary has dropped it", CLOSED, {}, {}, "StandbyBlocked"],
  ["may hibernate all the same", CLOSED, {}, { cluster: { desired: 0 } }, undefined],
  ["needs no admission as the primary", CLOSED, { role: "Primary" }, {}, undefined],
  ["needs no admission by a silent pod", [{ ...partnerPod(0), admitsMembers: false }], {}, {}, undefined],
])("a paired site %s", (_, pods, fields, overrides, reason) => {
  expect(followPartner(standby(pods, fields, overrides))?.reason).toBe(reason);
});
