import { describe, expect, test } from "vitest";
import { quorumLostAt } from "#/operator/plan/cluster/lifecycle/recovery-possible.ts";
import { partnerPrimary } from "#/operator/plan/cluster/partner/observed-partner.ts";
import { unlessSecondPrimary } from "#/operator/plan/cluster/partner/second-primary.ts";
import { clusterConditions } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import { plan } from "#/operator/plan/plan.ts";
import {
  claim,
  observed,
  pod,
  running,
  unreachable,
  replacing,
  restoreRequested,
} from "#/test/unit/operator/plan/observed.ts";
import { cutOff, failingOver, LOST_AT, OTHER_PRIMARY, partner, partnerPod, SITE, stoppedPrimary } from "./sites.ts";

const FOLLOWED = { partnerRole: "Standby" };
const REPLACED = { ...FOLLOWED, successor: "c2" };
const RESUME = { kind: "ScaleStatefulSet", replicas: 1 };
const marksOf = (observation) => plan(observation).step.marks;
const former = { clusterUid: "old", clusterId: "c1" };

/** An EtcdCluster that is created again beside its retained claim, and asked to adopt it. */
function adopting(marks, partnerPods?) {
  return observed(1, {
    cluster: { adopt: "old" },
    recorded: {},
    members: undefined,
    pods: [pod(0, { process: { kind: "Waiting", volume: "Foreign", memberId: "m0", former } })],
    claims: [claim(0, { isOwned: false, formerUid: "old", ...marks })],
    partner: partner("Primary", partnerPods),
  });
}

const atRevision = (revision) => [partnerPod(0, { clusterId: "c2", revision })];

describe("the claims record a successor", () => {
  test.each([
    ["a stopped site", stoppedPrimary(FOLLOWED, OTHER_PRIMARY)],
    ["a paused site", stoppedPrimary(FOLLOWED, OTHER_PRIMARY, { cluster: { paused: true } })],
    [
      "a site that is being deleted",
      stoppedPrimary(FOLLOWED, OTHER_PRIMARY, { cluster: { deletion: { policy: "Retain" } } }),
    ],
    ["a site that serves", observed(1, { claims: [claim(0, FOLLOWED)], partner: partner("Primary", OTHER_PRIMARY) })],
    ["a site in a switchover", stoppedPrimary(FOLLOWED, undefined, { partner: partner("Switching", OTHER_PRIMARY) })],
    ["retained claims", adopting(FOLLOWED, OTHER_PRIMARY)],
    ["claims from an older operator", stoppedPrimary({}, OTHER_PRIMARY)],
  ])("of %s", (_, observation) => {
    expect(marksOf(observation)).toEqual({ successor: "c2" });
  });

  test.each([
    ["this site has failed over", stoppedPrimary({ partnerRole: "Primary" }, OTHER_PRIMARY)],
    ["a switchover has made the partner the primary", stoppedPrimary(FOLLOWED, [partnerPod(0, {})])],
    [
      "the partner is the standby of an earlier cluster",
      stoppedPrimary(FOLLOWED, [partnerPod(0, { clusterId: "c0", site: { ...SITE, role: "Standby" } })]),
    ],
    ["the retained claims are a standby's", adopting({ isStandby: true }, OTHER_PRIMARY)],
    ["no role is recorded, and the partner's revision has not jumped", stoppedPrimary({}, atRevision(5e8))],
  ])("not if %s", (_, observation) => {
    expect(marksOf(observation)).toBeUndefined();
  });

  test("if no role is recorded, and the partner's revision has jumped", () => {
    expect(marksOf(stoppedPrimary({}, atRevision(5e8 + 1)))).toEqual({ successor: "c2" });
  });

  test("until the partner follows this site again", () => {
    const standby = partnerPod(0, { site: { ...SITE, role: "Standby" } }, "y0");
    const serving = (pods) => observed(1, { claims: [claim(0, REPLACED)], partner: partner("Primary", pods) });
    expect(marksOf(serving([standby]))).toEqual({ successor: null });
    expect(marksOf(serving([standby, ...OTHER_PRIMARY]))).toBeUndefined();
    expect(marksOf(stoppedPrimary(REPLACED, [standby]))).toBeUndefined();
  });
});

test.each([
  [
    "a primary with a standby",
    observed(1, { partner: partner("Primary", [partnerPod(0, undefined, "y0")]) }),
    "Standby",
  ],
  ["a standby", observed(1, { partner: partner("Standby") }), "Primary"],
  [
    "a standby before its switchover",
    observed(1, { partner: { ...partner("Standby"), requestedSwitchover: 1 } }),
    "Standby",
  ],
  ["a site in a switchover", observed(1, { partner: partner("Switching") }), "Standby"],
  ["a cluster that has dropped its partner", observed(1, { claims: [claim(0, FOLLOWED)] }), null],
])("the claims of %s record the partner's role", (_, observation, partnerRole) => {
  expect(marksOf(observation)).toEqual({ partnerRole });
});

function ignoring(ignoredSuccessor) {
  const stopped = stoppedPrimary(REPLACED, undefined, { cluster: { ignoredSuccessor } });
  return plan({ ...stopped, statefulSet: { ...stopped.statefulSet, holdsUntilJump: true } });
}

describe("while its successor is out of sight, a replaced site", () => {
  const restore = restoreRequested();
  test.each([
    ["resume", (marks) => stoppedPrimary(marks), RESUME, "PartnerIsPrimary"],
    [
      "resume without spec.partner",
      (marks) => stoppedPrimary(marks, [], { partner: undefined }),
      RESUME,
      "PartnerIsPrimary",
    ],
    ["adopt its volumes", adopting, { kind: "GrantAdopt" }, "PartnerIsPrimary"],
    [
      "restore in place",
      (marks) => stoppedPrimary(marks, undefined, restore),
      { kind: "BeginReplacement" },
      "RestoreBlocked",
    ],
  ])("does not %s", (_, build, usualStep, reason) => {
    expect(plan(build(FOLLOWED)).step).toMatchObject(usualStep);
    expect(plan(build(REPLACED))).toMatchObject({ step: { kind: "Wait" }, reason });
  });

  test("starts only if spec.ignoreSuccessor names that cluster", () => {
    expect([ignoring("c3").step.kind, ignoring("c2").step]).toMatchObject(["Wait", RESUME]);
  });

  test("keeps serving, and loses its pods with its quorum", () => {
    const serving = observed(1, { claims: [claim(0, REPLACED)], partner: partner("Primary") });
    expect(plan(serving).step.kind).toBe("None");
    const silent = (ready) => ({ ...serving, members: undefined, pods: [unreachable(0, { ready })] });
    expect([plan(silent(true)).step.kind, plan(silent(false)).step]).toEqual(["Wait", { ...RESUME, replicas: 0 }]);
  });
});

const JUMPED = { clusterId: "c2", revision: 1e9 };
const servingBeside = (rival, overrides = {}) =>
  observed(1, { claims: [claim(0, REPLACED)], partner: partner("Primary", [partnerPod(0, rival)]), ...overrides });

describe("a replaced site that serves", () => {
  test("stops once it sees its successor serve", () => {
    expect(plan(servingBeside(JUMPED))).toMatchObject({ step: { ...RESUME, replicas: 0 }, reason: "PartnerIsPrimary" });
  });

  test("does not get its stopping pods back if the link fails again", () => {
    const serving = servingBeside(undefined);
    expect(plan({ ...serving, statefulSet: { ...serving.statefulSet, replicas: 0 } }).step.kind).toBe("Wait");
  });

  test.each([
    ["the successor has no quorum", servingBeside({ ...JUMPED, healthy: false })],
    ["spec.ignoreSuccessor names it", servingBeside(JUMPED, { cluster: { ignoredSuccessor: "c2" } })],
    [
      "it may be the other's successor too",
      servingBeside(JUMPED, { pods: [pod(0, { process: running(0, { revision: 9e8 }) })] }),
    ],
  ])("continues if %s", (_, observation) => {
    expect(plan(observation).step.kind).toBe("None");
  });
});

test("a site that is not replaced waits only while its partner serves as a primary", () => {
  const promoted = { partnerRole: "Primary" };
  expect(plan(stoppedPrimary(promoted, OTHER_PRIMARY))).toMatchObject({
    step: { kind: "Wait" },
    reason: "PartnerIsPrimary",
  });
  expect(plan(stoppedPrimary(promoted)).step).toEqual(RESUME);
});

test("a failover beside a primary is refused, and the request no longer refers to the outage", () => {
  const beside = failingOver([cutOff(0)], { partner: partner("Standby", OTHER_PRIMARY) });
  expect(plan(beside)).toMatchObject({ step: { kind: "Wait" }, reason: "RecoveryBlocked" });
  expect(quorumLostAt(beside, plan(beside))).toBe("2026-01-02T03:04:05Z");
  const alone = failingOver([cutOff(0)]);
  expect(quorumLostAt(alone, plan(alone))).toBe(LOST_AT);
});

test.each([
  ["a paused site without pods", stoppedPrimary(FOLLOWED, undefined, { cluster: { paused: true } })],
  ["a replaced site", stoppedPrimary(REPLACED)],
])("%s says that it is fenced, and not that it has lost its quorum", (_, observation) => {
  const conditions = clusterConditions(observation, plan(observation));
  expect(conditions.find(({ type }) => type === "Available")).toMatchObject({ reason: "Fenced" });
  expect(conditions.map(({ reason }) => reason)).not.toContain("QuorumLost");
});

test.each([
  ["another cluster", { recorded: { clusterId: "c2" } }, "y-0"],
  ["this cluster", { recorded: { clusterId: "c1" } }, undefined],
  ["the cluster that a restore replaces", replacing({ wayBack: { clusterID: "c1" } }), undefined],
  ["another cluster than a restore replaces", replacing({ wayBack: { clusterID: "c2" } }), "y-0"],
  ["a cluster while this site has none", {}, undefined],
])("a partner without a quorum is a rival only with another cluster ID: it belongs to %s", (_, site, name) => {
  const pods = [partnerPod(0, { healthy: false })];
  expect(partnerPrimary({ partner: partner("Primary", pods), recorded: {}, ...site })?.name).toBe(name);
});

test.each([
  ["a standby's", [true, true], "ForeignVolume"],
  ["partly a primary's", [true, false], "PartnerIsPrimary"],
  ["absent", [], "PartnerIsPrimary"],
])("beside a primary, the advice to adopt is given only for a standby's volumes: they are %s", (_, marks, reason) => {
  const retained = marks.map((isStandby, ordinal) => claim(ordinal, { isOwned: false, formerUid: "old", isStandby }));
  const observation = { ...adopting({}, [partnerPod(0, {})]), claims: [...retained, claim(2)] };
  expect(
    unlessSecondPrimary(observation, { step: { kind: "Wait" }, reason: "ForeignVolume", advisesStart: true }).reason,
  ).toBe(reason);
});

test.each([
  ["Primary", "Wait"],
  ["Standby", "ScaleStatefulSet"],
])("the mark of a successor keeps only a primary from starting its pods: a site with the role %s", (role, kind) => {
  const observation = stoppedPrimary(REPLACED, undefined, { partner: partner(role) });
  expect(unlessSecondPrimary(observation, { step: RESUME, reason: "Resuming" }).step.kind).toBe(kind);
});

test.each([
  ["a bootstrap", {}, "PartnerIsPrimary"],
  ["a restore", replacing({ cause: "Restore" }), "RestoreBlocked"],
])("beside a primary, the seed of %s gets no permit", (_, overrides, reason) => {
  const observation = stoppedPrimary({}, [partnerPod(0, {})], { recorded: {}, ...overrides });
  expect(unlessSecondPrimary(observation, { step: { kind: "GrantSeed" } })).toMatchObject({
    step: { kind: "Wait" },
    reason,
  });
});

test.each([
  ["it is a primary, and the partner serves", {}, "Wait"],
  ["it is a standby", { partner: partner("Standby", OTHER_PRIMARY) }, "DeletePod"],
  ["it is asked to hibernate", { cluster: { desired: 0 } }, "DeletePod"],
  [
    "the partner has no quorum",
    { partner: partner("Primary", [partnerPod(0, { clusterId: "c2", healthy: false })]) },
    "DeletePod",
  ],
  [
    "it is rolling a restore back",
    { recorded: {}, ...replacing({ cause: "Restore", wayBack: { clusterID: "c1" } }) },
    "DeletePod",
  ],
])("a stopped site's steps are held up only if they could make it a second primary: %s", (_, overrides, kind) => {
  const observation = stoppedPrimary({ partnerRole: "Primary" }, OTHER_PRIMARY, overrides);
  expect(unlessSecondPrimary(observation, { step: { kind: "DeletePod" } }).step.kind).toBe(kind);
});

test.each([
  ["adopt volumes", "ForeignVolume", {}, true],
  ["wait for the bootstrap", "Bootstrapping", {}, false],
  [
    "adopt volumes beside a visible standby",
    "ForeignVolume",
    { partner: partner("Primary", [partnerPod(0, { site: { ...SITE, role: "Standby" } })]) },
    false,
  ],
])("advice that could make a primary warns of an unseen partner: the advice to %s", (_, reason, overrides, warns) => {
  const observation = stoppedPrimary({}, undefined, { recorded: {}, ...overrides });
  const { message } = unlessSecondPrimary(observation, {
    step: { kind: "Wait" },
    reason,
    message: "advice",
    advisesStart: reason === "ForeignVolume",
  });
  expect(message.includes("The operator cannot see y")).toBe(warns);
});

test("a successor stays on record while one of the partner's members belongs to another cluster", () => {
  const site = { ...SITE, role: "Standby" };
  const pods = [partnerPod(0, { site }, "y0"), partnerPod(1, { site, clusterId: "c2" })];
  expect(marksOf(observed(1, { claims: [claim(0, REPLACED)], partner: partner("Primary", pods) }))).toBeUndefined();
});
