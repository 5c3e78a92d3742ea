import { expect, test } from "vitest";
import { planHibernation, standbyWarning } from "#/operator/plan/cluster/lifecycle/hibernation.ts";
import { claim, observed, pod, running, unreachable } from "#/test/unit/operator/plan/observed.ts";
import { partner } from "../partner/sites.ts";

const decide = (overrides) => planHibernation(observed(3, { cluster: { desired: 0 }, ...overrides }));
const damaged = (ordinal) => pod(ordinal, { process: running(ordinal, { damage: [{ file: "f", reason: "r" }] }) });
const claimsWith = (...marks) => [0, 1, 2].map((ordinal) => claim(ordinal, marks[ordinal]));
const DELETED = { terminating: true };
const CORDONED = { node: { name: "c", state: "Ready", isCordoned: true } };
const DEAD_NODE = { name: "n", state: "Unreachable" };
const STRANDED = [pod(0), pod(1), unreachable(2, { node: DEAD_NODE })];

test.each([
  ["one claim is being deleted", { claims: claimsWith(DELETED) }],
  ["one member is damaged", { pods: [pod(0), pod(1), damaged(2)] }],
  ["one node is dead", { pods: STRANDED }],
  ["two nodes are cordoned", { claims: claimsWith(CORDONED, CORDONED) }],
])("a cluster hibernates although %s", (_, overrides) => {
  expect(decide(overrides).step).toEqual({ kind: "ScaleStatefulSet", replicas: 0 });
});

test.each([
  ["a deleted claim", { claims: claimsWith(DELETED), pods: [pod(0), pod(1), unreachable(2)] }, "too many PVCs"],
  ["a damaged member", { claims: claimsWith(DELETED), pods: [pod(0), pod(1), damaged(2)] }, "repair the damage first"],
  ["a cordoned node beside a dead one", { claims: claimsWith(CORDONED), pods: STRANDED }, "neither stop nor resume"],
])("a cluster keeps running if its next quorum would depend on %s", (_, overrides, message) => {
  expect(decide(overrides)).toMatchObject({ step: { kind: "Wait" }, message: expect.stringContaining(message) });
});

test.each([
  ["a membership change", { type: "ScaleDown", memberId: "m2" }, ["ScaleDown", "ScaleDown"]],
  ["no other operation", { type: "Rollout" }, ["Hibernate", undefined]],
])("%s outlasts the hibernation", (_, operation, types) => {
  const decisions = [[pod(0)], []].map((pods) =>
    decide({ statefulSet: { replicas: 0 }, pods, recorded: { operation } }),
  );
  expect(decisions.map(({ reason }) => reason)).toEqual(["Hibernating", "Hibernated"]);
  expect(decisions.map((decision) => decision.operation?.type)).toEqual(types);
});

test("a cluster without a StatefulSet counts as hibernated", () => {
  expect(decide({ statefulSet: undefined, pods: [], members: undefined }).reason).toBe("Hibernated");
});

test.each([
  ["a hibernated primary", 0, partner("Primary"), expect.stringContaining("switch over first")],
  ["a running primary", 1, partner("Primary"), undefined],
  ["a hibernated standby", 0, partner("Standby"), undefined],
  ["a primary that has dropped its standby", 0, partner("Primary", [], { isRequested: false }), undefined],
])("only a site that takes its standby down is warned: %s", (_, desired, other, warning) => {
  expect(standbyWarning(observed(1, { cluster: { desired }, partner: other }))).toEqual(warning);
});

test.each([
  ["responds on a node whose kubelet is down", pod(2, { node: DEAD_NODE })],
  [
    "has just fallen silent on a node that is reported as ready",
    unreachable(2, { node: { name: "n", state: "Ready" } }),
  ],
])("a cluster that could not resume keeps running beside a pod that %s", (_, last) => {
  const { message } = decide({ claims: claimsWith(CORDONED), pods: [pod(0), pod(1), last] });
  expect(message).toContain("neither stop nor resume");
});
