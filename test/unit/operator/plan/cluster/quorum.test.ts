import { expect, test } from "vitest";
import { hasQuorum, hasServingQuorum, keepsQuorumWithOneMore } from "#/operator/plan/cluster/quorum.ts";
import { unconfirmedQuorum } from "#/operator/plan/cluster/unconfirmed-quorum.ts";
import { learnerAt, observed, pod, running, unreachable, voter } from "../observed.ts";
import { partner } from "./partner/sites.ts";

const external = (source) => ({ id: "e", ordinal: undefined, isLearner: false, source });
const locked = (healthy) => ({ kind: "LoginRequired", memberId: "m0", healthy });

test.each([
  ["has not been probed", undefined, true],
  ["is healthy", { kind: "Running", healthy: true }, true],
  ["is unhealthy", { kind: "Running", healthy: false }, false],
  ["does not respond", { kind: "Unreachable" }, false],
])("a voter outside the cluster counts for the quorum unless a probe has failed: it %s", (_, source, expected) => {
  expect(hasQuorum(observed(1, { members: [voter(0), external(source)] }))).toBe(expected);
});

test.each([
  ["a healthy voter", running(0), true],
  ["a healthy member that requires a login", locked(true), true],
  ["an unhealthy member that requires a login", locked(false), false],
  ["a healthy learner", running(0, { isLearner: true }), false],
])("without a member list, only a serving voter shows that there is a quorum: %s", (_, process, expected) => {
  const observation = observed(1, { members: undefined, pods: [pod(0, { process, ready: false })] });
  expect([hasServingQuorum(observation), unconfirmedQuorum(observation) !== undefined]).toEqual([expected, expected]);
});

test("a member list shows that there is a quorum, even if no pod responds", () => {
  expect(hasServingQuorum(observed(1, { pods: [unreachable(0)] }))).toBe(true);
});

test("a standby may grow while its members are down, because they have no vote", () => {
  const pods = [pod(0), unreachable(1)];
  expect(keepsQuorumWithOneMore(observed(2, { pods }))).toBe(false);
  expect(keepsQuorumWithOneMore(observed(2, { pods, partner: partner("Standby") }))).toBe(true);
});

test.each([
  ["a voter's pod on an unreachable node", {}, voter(1), "MembersUnreachable"],
  [
    "a voter's pod on a node in an unknown state",
    { node: { name: "n", state: "Unknown" } },
    voter(1),
    "MembersUnreachable",
  ],
  ["a pod whose container is not running", { problem: "Error" }, voter(1), undefined],
  ["a pod that reports that it is starting", { process: { kind: "Starting" } }, voter(1), undefined],
  ["a learner's pod", {}, learnerAt(1), undefined],
  ["a pod without a member", {}, voter(3), undefined],
])("only a silent voter on a silent node may still vote: %s", (_, fields, member, reason) => {
  const pods = [pod(0), { ...unreachable(1, { node: { name: "n", state: "Unreachable" } }), ...fields }];
  expect(unconfirmedQuorum(observed(3, { members: [voter(0), member, voter(2)], pods }))?.reason).toBe(reason);
});
