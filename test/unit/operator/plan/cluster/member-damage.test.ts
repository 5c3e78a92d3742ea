import { expect, test } from "vitest";
import { memberDamage } from "#/operator/plan/cluster/member-damage.ts";
import { learnerAt, observed, pod, running, unreachable, voter, waiting } from "../observed.ts";

const RECORDED = { since: "2026-01-01T00:00:00Z", findings: [{ file: "f", reason: "r" }] };
const starting = (memberId) => pod(1, { process: { kind: "Starting", memberId } });

/** Returns the damage of x-1, if the status has recorded damage for its member m1. */
function damageOf(second, members) {
  const recorded = { clusterId: "c1", members: [{ name: "x-1", id: "m1", damage: RECORDED }] };
  return memberDamage(observed(2, { pods: second ? [pod(0), second] : [pod(0)], members, recorded }), 1);
}

test.each([
  ["has no pod", undefined, [voter(1)]],
  ["has no pod, and the member list is unknown", undefined, undefined],
  ["does not respond", unreachable(1), [voter(1)]],
  ["is starting on the same data", starting("m1"), [voter(1)]],
  ["is starting on the same data beside a successor", starting("m1"), [voter(1), learnerAt(1, "m9")]],
])("recorded damage stays while the member %s", (_, second, members) => {
  expect(damageOf(second, members)).toEqual(RECORDED);
});

test.each([
  ["runs without a finding", pod(1), [voter(1)]],
  ["has an empty volume", waiting(1, "Empty"), [voter(1)]],
  ["is starting on another member's data", starting("m9"), undefined],
  ["is missing, and its member has a successor", undefined, [voter(1), learnerAt(1, "m9")]],
])("recorded damage ends once the pod %s", (_, second, members) => {
  expect(damageOf(second, members)).toBeUndefined();
});

test("new findings replace the recorded ones, and keep the time of the first", () => {
  const damage = [{ file: "g", reason: "r" }];
  expect(damageOf(pod(1, { process: running(1, { damage }) }), [voter(1)])).toEqual({ ...RECORDED, findings: damage });
});
