import { expect, test } from "vitest";
import { autoReplace } from "#/operator/plan/cluster/membership/auto-replace.ts";
import type { Observation } from "#/operator/plan/cluster/observation.ts";
import type { ObservedNode } from "#/operator/plan/cluster/observed-node.ts";
import { plan } from "#/operator/plan/plan.ts";
import { timestamp } from "#/operator/types/condition.ts";
import { claim, NOW_MS, observed, pod, unreachable, voter } from "#/test/unit/operator/plan/observed.ts";

const GONE_FOR_MS = 600_000;
const GONE: ObservedNode = { name: "n", state: "Gone" };
const PENDING = unreachable(2, { isUnscheduled: true });

/** Returns a cluster whose status records that the Node of x-2's volume has been missing for `elapsedMs`. */
function stranded(overrides: Partial<Observation> = {}, elapsedMs = GONE_FOR_MS): Observation {
  const goneNode = { name: "n", since: timestamp(NOW_MS - elapsedMs) };
  return {
    ...observed(3, { cluster: { nodeGoneForMs: GONE_FOR_MS } }),
    recorded: { clusterId: "c1", members: [{ name: "x-2", phase: "Unreachable", healthy: false, goneNode }] },
    pods: [pod(0), pod(1), PENDING],
    claims: [claim(0), claim(1), claim(2, { node: GONE })],
    ...overrides,
  };
}

const withClaim = (overrides: Parameters<typeof claim>[1]) => ({ claims: [claim(0), claim(1), claim(2, overrides)] });

test("the claim is deleted when the time is up, and then its pending pod", () => {
  const { step, operation } = plan(stranded());
  expect(step).toEqual({ kind: "DeleteClaim", ordinal: 2, uid: "c2" });
  const next = stranded({ claims: [claim(0), claim(1)], recorded: { clusterId: "c1", operation } });
  expect(plan(next).step).toEqual({ kind: "DeletePod", name: "x-2", uid: "p2" });
});

const REPLACING = { type: "Replace", phase: "DeleteClaim", target: "x-2", startedMs: NOW_MS, attempt: 1 } as const;

test.each([
  ["still names a learner that was removed", { ...REPLACING, memberId: "f0" }],
  ["is for another member", { ...REPLACING, target: "x-0" }],
  ["is missing", undefined],
])("a pending pod without a claim is deleted even if the recorded operation %s", (_, operation) => {
  const observation = stranded({ claims: [claim(0), claim(1)], recorded: { clusterId: "c1", operation } });
  expect(plan(observation).step).toEqual({ kind: "DeletePod", name: "x-2", uid: "p2" });
});

test.each([
  ["the time is not up", stranded({}, GONE_FOR_MS - 1000)],
  ["the field is unset", stranded({ cluster: observed(3).cluster })],
  ["the node's state is unknown", stranded(withClaim({ node: { name: "n", state: "Unknown" } }))],
  ["the time was recorded for another node", stranded(withClaim({ node: { name: "m", state: "Gone" } }))],
  ["the claim belongs to another cluster", stranded(withClaim({ node: GONE, isOwned: false }))],
  ["the pod is still bound to the node", stranded({ pods: [pod(0), pod(1), unreachable(2, { node: GONE })] })],
  ["the others have no quorum", stranded({ pods: [pod(0), unreachable(1), PENDING] })],
])("nothing is deleted if %s", (_, observation) => {
  expect(plan(observation).step.kind).toBe("Wait");
});

test("without a quorum, the status names the node and does not advise deleting the claim", () => {
  const { message } = plan(stranded({ members: undefined, pods: [pod(0), unreachable(1), PENDING] }));
  expect(message).toContain("the node n, which no longer exists");
  expect(message).not.toContain("kubectl delete");
});

const SMALLER = { cluster: { ...stranded().cluster, desired: 2 } };
const WITHOUT_MEMBER = { members: [voter(0), voter(1)] };
const WITHOUT_CLAIM = { claims: [claim(0), claim(1)] };

test.each([
  ["a claim beyond spec.replicas", SMALLER],
  ["a kept copy", { ...WITHOUT_MEMBER, ...withClaim({ node: GONE, isKept: true }) }],
  [
    "a claim that is already being deleted",
    { pods: [pod(0), pod(1)], ...withClaim({ node: GONE, terminating: true }) },
  ],
  ["a pending pod beyond spec.replicas", { ...SMALLER, ...WITHOUT_CLAIM }],
  [
    "a pod that is already being deleted",
    { pods: [pod(0), pod(1), { ...PENDING, terminating: true }], ...WITHOUT_CLAIM },
  ],
])("automatic replacement does not delete %s", (_, overrides) => {
  expect(autoReplace(stranded(overrides))).toBeUndefined();
});

const FIVE = [0, 1, 2, 3, 4].map((ordinal) => voter(ordinal));
const ofFive = (last) => ({ members: FIVE, pods: [pod(0), pod(1), PENDING, pod(3), last] });
const during = (type, target) => ({ recorded: { ...stranded().recorded, operation: { ...REPLACING, type, target } } });

test.each([
  ["another voter is down for an unknown reason", ofFive(unreachable(4)), undefined],
  ["another member has left for its renewal", { ...WITHOUT_MEMBER, ...during("Renew", "x-1") }, undefined],
  ["another voter has lost its node too", ofFive(unreachable(4, { node: GONE })), "DeleteClaim"],
  ["another member's renewal has not removed it yet", during("Renew", "x-1"), "DeleteClaim"],
  ["this member has left for its renewal", { ...WITHOUT_MEMBER, ...during("Renew", "x-2") }, "DeleteClaim"],
  ["another member is being restarted", { ...WITHOUT_MEMBER, ...during("Rollout", "x-1") }, "DeleteClaim"],
  [
    "another voter is not a pod of this cluster",
    { members: [...FIVE.slice(0, 4), { id: "e" }], pods: ofFive(pod(4)).pods },
    "DeleteClaim",
  ],
])("a stranded claim waits only while another member may be in its own replacement: %s", (_, overrides, kind) => {
  expect(autoReplace(stranded(overrides))?.step.kind).toBe(kind);
});
