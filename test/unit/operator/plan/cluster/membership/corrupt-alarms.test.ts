import { expect, test } from "vitest";
import { disarmFormerAlarm } from "#/operator/plan/cluster/membership/corrupt-alarms.ts";
import { wait } from "#/operator/plan/cluster/make-decision.ts";
import { plan } from "#/operator/plan/plan.ts";
import { observed, pod, running, voter, replacing } from "#/test/unit/operator/plan/observed.ts";

/** A cluster whose only member has the ID 10, and fails its health check with this error. */
function alarmed(error, overrides = {}) {
  const process = running(0, { memberId: "a", healthy: false, errors: [error, "etcdserver: corrupt cluster"] });
  return observed(1, { pods: [pod(0, { process, ready: false })], members: [voter(0, "a")], ...overrides });
}

const RESTORING = replacing();
const partner = (role) => ({ partner: { role, pods: [{ memberId: "b" }] } });

test("a cluster without a healthy member disarms the alarm of a former one", () => {
  expect(plan(alarmed("memberID:18446744073709551615 alarm:CORRUPT ")).step).toEqual({
    kind: "DisarmCorrupt",
    memberId: "ffffffffffffffff",
    ordinal: 0,
  });
});

test.each([
  ["names a member", "memberID:10 alarm:CORRUPT ", RESTORING, "Wait"],
  ["names a member of the standby", "memberID:11 alarm:CORRUPT", partner("Primary"), "Wait"],
  ["is the primary's to disarm", "memberID:12 alarm:CORRUPT", partner("Standby"), "Wait"],
  ["cannot be compared with a member list", "memberID:12 alarm:CORRUPT", { members: undefined }, "Wait"],
  ["is NOSPACE", "memberID:12 alarm:NOSPACE", {}, "Wait"],
  ["names no member", "memberID:0 alarm:CORRUPT", {}, "Wait"],
  ["names no member, and comes from restored data", "alarm:CORRUPT", RESTORING, "DisarmCorrupt"],
  ["names a former member of either site", "memberID:12  alarm:CORRUPT", partner("Primary"), "DisarmCorrupt"],
])("an alarm that %s leads to the right step", (_title, error, overrides, kind) => {
  expect(disarmFormerAlarm(alarmed(error, overrides), wait("QuorumLost", "", 1)).step.kind).toBe(kind);
});

test.each([
  ["replaces an idle step", "None", {}, "DisarmCorrupt"],
  ["does not replace another rule's step", "DeletePod", {}, "DeletePod"],
  ["is not sent to a learner", "Wait", { isLearner: true }, "Wait"],
  ["is not sent to a member of another cluster", "Wait", { clusterId: "c2" }, "Wait"],
])("the request to disarm a former member's alarm %s", (_title, planned, fields, kind) => {
  const process = running(0, { errors: ["memberID:12 alarm:CORRUPT"], ...fields });
  const decision = { step: { kind: planned }, reason: "AsWanted", message: "" };
  expect(disarmFormerAlarm(observed(1, { pods: [pod(0, { process })] }), decision).step.kind).toBe(kind);
});
