import { expect, test } from "vitest";
import type { Observation } from "../../../../../../operator/plan/cluster/observation.ts";
import type { ObservedNode } from "../../../../../../operator/plan/cluster/observed-node.ts";
import { plan } from "../../../../../../operator/plan/plan.ts";
import { timestamp } from "../../../../../../operator/types/condition.ts";
import { claim, NOW_MS, observed, pod, unreachable } from "../../observed.ts";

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
