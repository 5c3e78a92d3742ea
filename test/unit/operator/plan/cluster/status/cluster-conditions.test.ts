import { expect, test } from "vitest";
import { clusterConditions } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import { learnerAt, observed, pod, running, unreachable, voter } from "#/test/unit/operator/plan/observed.ts";
import { cutOff, partner } from "../partner/sites.ts";

function conditionOf(type, overrides, { kind = "Wait", reason = "AsWanted" } = {}) {
  const conditions = clusterConditions(observed(3, overrides), { step: { kind }, reason, message: "the step" });
  return conditions.find((condition) => condition.type === type);
}

const summary = ({ status, reason }) => `${status} ${reason}`;
const refusal = (reason, key = "ApplyObject Service x") => ({ key, reason, message: "refused" });
const REFUSED = { refusals: [refusal("ObjectRefused")] };

test.each([
  ["None", "ExpandingVolumes", "True"],
  ["None", "GivenBack", "False"],
  ["Wait", "Paused", "False"],
  ["Wait", "ScalingUp", "True"],
  ["Wait", "MemberUnhealthy", "False"],
  ["Defragment", "AsWanted", "False"],
  ["ApplyObject", "RolloutBlocked", "False"],
  ["RemoveMember", "LearnerStuck", "True"],
])("with the step %s and the reason %s, Progressing is %s", (kind, reason, status) => {
  expect(summary(conditionOf("Progressing", {}, { kind, reason }))).toBe(`${status} ${reason}`);
});

test.each([
  ["None", "AsWanted", "refused"],
  ["Wait", "ObjectRefused", "refused"],
  ["AddLearner", "ScalingUp", "refused; meanwhile: the step"],
])("a refusal makes a serving cluster degraded and not ready, beside the step %s", (kind, reason, message) => {
  const [ready, degraded] = ["Ready", "Degraded"].map((type) => conditionOf(type, REFUSED, { kind, reason }));
  expect([summary(ready), ready.message, summary(degraded)]).toEqual([
    "False ObjectRefused",
    message,
    "True ObjectRefused",
  ]);
});

test.each([
  ["another owner's Service", [refusal("ObjectRefused"), refusal("ForeignObject")], "AsWanted", "False ForeignObject"],
  [
    "another owner's ConfigMap",
    [refusal("ForeignObject", "ApplyObject ConfigMap x")],
    "AsWanted",
    "True ClusterAvailable",
  ],
  ["a refusal during a pause", REFUSED.refusals, "Paused", "True ClusterAvailable"],
  ["members out of reach", [], "MembersUnreachable", "Unknown MembersUnreachable"],
])("Ready with %s", (_, refusals, reason, expected) => {
  expect(summary(conditionOf("Ready", { refusals }, { reason }))).toBe(expected);
});

const silent = (ordinal) => unreachable(ordinal, { ready: true });
const failing = (ordinal, fields = {}) => pod(ordinal, { process: running(ordinal, { healthy: false, ...fields }) });
const STANDBY = { partner: partner("Standby") };
const CUT_OFF = { ...STANDBY, members: undefined, pods: [cutOff(0), cutOff(1), cutOff(2)] };
const LEARNER = pod(2, { process: running(2, { isLearner: true }) });

test.each([
  ["a member serves before the ID is recorded", { recorded: {} }, "True ClusterAvailable"],
  ["only a learner is healthy", { members: undefined, pods: [failing(0), failing(1), LEARNER] }, "False QuorumLost"],
  [
    "all members are ready but silent",
    { members: undefined, pods: [0, 1, 2].map(silent) },
    "Unknown MembersUnreachable",
  ],
  [
    "a standby's members are ready but silent",
    { ...STANDBY, pods: [0, 1, 2].map(silent) },
    "Unknown MembersUnreachable",
  ],
  ["a standby's members have failed", { ...CUT_OFF, members: [voter(0)] }, "False MemberUnhealthy"],
  ["a standby has lost its primary", CUT_OFF, "False PartnerUnreachable"],
  [
    "a standby has diverged",
    { ...CUT_OFF, partner: partner("Standby", [], { diverged: ["x-0"] }) },
    "False PartnerDiverged",
  ],
  ["a cluster of size 0 still has its pods", { cluster: { desired: 0 } }, "True ClusterAvailable"],
])("Available, if %s", (_, overrides, expected) => {
  expect(summary(conditionOf("Available", overrides))).toBe(expected);
});

const withThird = (third, second = pod(1)) => ({ pods: [pod(0), second, third] });
const IMPAIRED = failing(2, { impairment: "WalStalled" });
const FIVE = [0, 1, 2, 3, 4].map((ordinal) => voter(ordinal));
const ofFive = (...last) => ({ members: FIVE, pods: [pod(0), pod(1), pod(2), ...last] });

test.each([
  ["a silent member", withThird(silent(2)), "True MembersUnreachable"],
  ["an impaired member", withThird(IMPAIRED), "True MemberImpaired"],
  ["a silent and a failed member", ofFive(silent(3), failing(4)), "True MemberUnhealthy"],
  [
    "an impaired member and a dead node",
    ofFive(failing(3, { impairment: "WalStalled" }), unreachable(4, { node: { name: "n", state: "Gone" } })),
    "True NodeGone",
  ],
  [
    "a learner that is starting",
    { ...withThird(unreachable(2)), members: [voter(0), voter(1), learnerAt(2)] },
    "False AllMembersHealthy",
  ],
  [
    "a pod that crashes before the bootstrap",
    { recorded: {}, members: undefined, pods: [unreachable(0, { hasCrashed: true })] },
    "True MemberUnhealthy",
  ],
  ["a standby without its primary", CUT_OFF, "True PartnerUnreachable"],
  ["no answer from any ready pod", { members: undefined, pods: [0, 1, 2].map(silent) }, "True MembersUnreachable"],
])("Degraded gives the most specific reason for %s", (_, overrides, expected) => {
  expect(summary(conditionOf("Degraded", overrides))).toBe(expected);
});

test.each([
  ["a quorum", withThird(failing(2)), /^2 of 3 voters are healthy$/],
  ["the primary's quorum", STANDBY, /^the primary has a quorum$/],
  [
    "no member list",
    { members: undefined, pods: [failing(0), unreachable(1)] },
    /quorum; x-1 does not .*; x-2 has no pod$/,
  ],
])("QuorumHealthy describes %s", (_, overrides, message) => {
  expect(conditionOf("QuorumHealthy", overrides).message).toMatch(message);
});

test.each([
  ["has no ID yet", { recorded: {} }],
  ["is hibernated", { cluster: { desired: 0 }, pods: [], statefulSet: { replicas: 0 } }],
])("members that are down do not degrade a cluster that %s", (_, overrides) => {
  expect(conditionOf("Degraded", { ...withThird(failing(2)), ...overrides })).toMatchObject({
    status: "False",
    message: "no pod reports a failure",
  });
});

test.each([
  [true, "False MemberUnhealthy"],
  [false, "False NoLeader"],
])("if no ready member serves, Available says whether there is a leader: %s", (isLeader, expected) => {
  const pods = [failing(0, { isLeader }), failing(1), failing(2)].map((each) => Object.assign(each, { ready: true }));
  expect(summary(conditionOf("Available", { pods }))).toBe(expected);
});

test("a refusal from before a pause does not degrade the paused cluster", () => {
  expect(summary(conditionOf("Degraded", REFUSED, { reason: "Paused" }))).toBe("False AllMembersHealthy");
});
