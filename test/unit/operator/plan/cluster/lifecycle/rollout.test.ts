import { expect, test } from "vitest";
import { observedPod, type StoredPod } from "#/operator/controllers/cluster/cluster-objects.ts";
import type { Pod } from "#/operator/plan/cluster/observation.ts";
import { plan } from "#/operator/plan/plan.ts";
import { timestamp } from "#/operator/types/condition.ts";
import type { MemberStatus } from "#/operator/types/cluster/etcd-cluster-status.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { NOW_MS, observed, pod } from "#/test/unit/operator/plan/observed.ts";

const minutesAgo = (minutes: number): number => NOW_MS - minutes * 60_000;
const UNREACHABLE = { kind: "Unreachable" } as const;

function decide(overrides: Partial<Pod>, members: readonly MemberStatus[] = []) {
  const pods = [pod(0, { upToDate: false }), pod(1), pod(2, overrides)];
  return plan(observed(3, { pods, recorded: { clusterId: "c1", members } }));
}

test.each<[string, Partial<Pod>, string]>([
  [
    "has been pulling its image for five minutes does not stall the rollout",
    { ready: false, sinceMs: minutesAgo(5), process: UNREACHABLE },
    "RolloutInProgress",
  ],
  [
    "has been loading its data for five minutes does not stall the rollout",
    { ready: false, sinceMs: minutesAgo(5), process: { kind: "Starting" } },
    "RolloutInProgress",
  ],
  [
    "has been loading its data for ten minutes stalls the rollout",
    { ready: false, sinceMs: minutesAgo(10), process: { kind: "Starting" } },
    "RolloutStalled",
  ],
  [
    "has been crashing for two minutes stalls the rollout",
    { ready: false, sinceMs: minutesAgo(2), process: UNREACHABLE, problem: "Error" },
    "RolloutStalled",
  ],
  [
    "has run without responding for two minutes stalls the rollout",
    { ready: false, sinceMs: minutesAgo(2), process: UNREACHABLE, unresponsiveSinceMs: minutesAgo(2) },
    "RolloutStalled",
  ],
  [
    "was ready for an hour and misses one check does not stall the rollout",
    { ready: true, sinceMs: minutesAgo(60), process: UNREACHABLE, unresponsiveSinceMs: NOW_MS },
    "RolloutInProgress",
  ],
])("a pod that %s", (_name, overrides, reason) => {
  expect(decide(overrides).reason).toBe(reason);
});

test("an unresponsive pod that the kubelet reports as ready stalls the rollout, and the message omits 'not ready since'", () => {
  const row = { name: "x-2", phase: "Unreachable", healthy: false, lastContactTime: timestamp(minutesAgo(3)) } as const;
  expect(
    decide({ ready: true, sinceMs: minutesAgo(60), process: UNREACHABLE, unresponsiveSinceMs: minutesAgo(3) }, [row]),
  ).toMatchObject({
    reason: "RolloutStalled",
    message: "the rollout is stalled: the operator cannot reach x-2, although its pod is ready",
  });
});

test("a pod that was ready for an hour and has just been evicted does not stall the rollout", () => {
  const metadata = {
    name: "x-2",
    uid: "u",
    deletionTimestamp: timestamp(NOW_MS + 30_000),
    deletionGracePeriodSeconds: 30,
  };
  const conditions = [{ type: "Ready", status: "True", lastTransitionTime: timestamp(minutesAgo(60)) }];
  const stored = { metadata, status: { conditions } } as unknown as StoredPod;
  expect(decide(observedPod(2, stored, etcdCluster(), undefined)).reason).toBe("RolloutInProgress");
});
