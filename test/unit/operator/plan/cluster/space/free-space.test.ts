import { expect, test } from "vitest";
import { freeSpace } from "#/operator/plan/cluster/space/free-space.ts";
import { observed, pod, running } from "#/test/unit/operator/plan/observed.ts";
import { partner } from "../partner/sites.ts";

const IDLE = { step: { kind: "None" }, reason: "AsWanted", message: "all healthy" };
const ALARM = { errors: ["alarm:NOSPACE"] };
const DAMAGE = { damage: [{ file: "f", reason: "r" }] };

/** Returns the report of a member whose database has this size and this much data, in percent of its quota. */
const sized = (dbSize, dbSizeInUse, fields = {}) => ({ dbSize, dbSizeInUse, ...fields });
const space = (fields) => ({ space: { isDefragmenting: false, ...fields } });

/** Returns a cluster with one member for each report. The first member leads. */
function cluster(reports, overrides = {}) {
  const pods = reports.map((report, ordinal) =>
    pod(ordinal, { process: running(ordinal, { dbSizeQuota: 100, ...sized(10, 10), ...space(), ...report }) }),
  );
  return observed(reports.length, { cluster: { defragment: "Automatic" }, pods, ...overrides });
}

function next(observation, kind = "None") {
  const { step } = freeSpace(observation, { ...IDLE, step: { kind } });
  return step.pod ?? step.kind;
}

test.each([
  ["fills 80% of its quota and can free a fifth", sized(80, 64), true],
  ["fills less of its quota", sized(79, 1), false],
  ["can free less than a fifth", sized(80, 65), false],
  ["is almost full and can free little, without an alarm", sized(90, 89), false],
  ["can free just enough to end the alarm", sized(90, 89, ALARM), true],
  ["cannot free enough to end the alarm", sized(100, 90, ALARM), false],
  ["is already small enough to end the alarm", sized(89, 88, ALARM), false],
  ["is unhealthy", sized(80, 1, { healthy: false }), false],
  ["is a learner", sized(80, 1, { isLearner: true }), false],
  ["belongs to another cluster", sized(80, 1, { clusterId: "c2" }), false],
  ["has failed to defragment", sized(90, 1, { ...ALARM, ...space({ hasDefragmentationFailed: true }) }), false],
  ["is damaged", sized(90, 1, DAMAGE), false],
  ["is damaged and blocks the writes", sized(90, 1, { ...DAMAGE, ...ALARM }), true],
])("a member is defragmented only if that is safe and helps: it %s", (_, report, isDefragmented) => {
  expect(next(cluster([{}, report])) === "x-1").toBe(isDefragmented);
});

test("the leader is defragmented last, and the status keeps its reason and message", () => {
  const step = { kind: "Defragment", pod: "x-1", ordinal: 1 };
  expect(freeSpace(cluster([sized(80, 1), sized(80, 1), sized(80, 1)]), IDLE)).toEqual({ ...IDLE, step });
  expect(next(cluster([sized(80, 1), {}, {}]))).toBe("x-0");
});

test.each([
  ["defragmentation is not automatic", {}, { cluster: {} }],
  ["another member is defragmenting", space({ isDefragmenting: true }), {}],
  ["another member is too old to report whether it is defragmenting", { space: undefined }, {}],
])("the operator neither defragments nor disarms the alarm if %s", (_, other, overrides) => {
  for (const dbSize of [10, 95]) expect(next(cluster([other, sized(dbSize, 1, ALARM)], overrides))).toBe("None");
});

test.each([
  ["Wait", "blocked", "x-1"],
  ["Wait", "allowed", "Wait"],
  ["DeletePod", "blocked", "DeletePod"],
  ["DeletePod", "allowed", "DeletePod"],
])("only blocked writes interrupt another change, and only a wait: %s with writes %s", (kind, writes, expected) => {
  expect(next(cluster([writes === "blocked" ? ALARM : {}, sized(95, 1)]), kind)).toBe(expected);
});

test.each([
  ["every member is below 90% of its quota", [ALARM, sized(89, 89)], {}, "DisarmNoSpace"],
  ["one member is at 90%", [ALARM, sized(90, 90)], {}, "None"],
  ["one member's memory is full", [ALARM, space({ isMemoryFull: true })], {}, "None"],
  ["the site is a standby", [ALARM, {}], { partner: partner("Standby") }, "None"],
  ["no member has the alarm", [{}, {}], {}, "None"],
])("a primary disarms NOSPACE once all its members have room: %s", (_, reports, overrides, expected) => {
  expect(next(cluster(reports, overrides))).toBe(expected);
});
