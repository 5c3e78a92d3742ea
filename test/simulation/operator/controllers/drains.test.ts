import { afterEach, beforeEach, expect, test } from "vitest";
import { incarnationOf } from "../../../../operator/types/cluster/incarnation.ts";
import { findCondition } from "../../../../operator/types/condition.ts";
import { etcdCluster, PLAIN } from "../../../support/operator/operator-objects.ts";
import { evict } from "../../../support/fake-kube/eviction.ts";
import { StatusError } from "../../../support/fake-kube/object-store.ts";
import { BAD_IMAGE } from "./simulated-environment.ts";
import { Simulation } from "./simulation.ts";
import { NAMESPACE } from "./stored-objects.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

async function createCluster(replicas: number): Promise<void> {
  simulation.objects.create("clusters", etcdCluster({ replicas, ...PLAIN }));
  simulation.eventsPerReconcile = Infinity;
  await simulation.runUntil("the cluster is healthy", () => isHealthy(replicas));
  simulation.eventsPerReconcile = 1;
}

function isHealthy(replicas: number): boolean {
  const { conditions, voters, readyReplicas } = simulation.cluster().status ?? {};
  const isDone = findCondition(conditions, "Progressing")?.reason === "AsWanted";
  return isDone && voters === replicas && readyReplicas === replicas;
}

/**
 * Starts one concurrent drain per pod. Each drain retries its eviction until the pod is gone. Returns a live set of the
 * UIDs of the pods that remain.
 */
function drainAll(): Set<string> {
  const remaining = new Set(simulation.objects.list("pods").map(({ metadata }) => metadata.uid));
  simulation.disturb = () => {
    for (const { metadata } of simulation.objects.list("pods")) {
      if (!remaining.has(metadata.uid)) continue;
      const pod = { resource: "v1/pods", apiVersion: "v1", namespace: NAMESPACE, name: metadata.name };
      try {
        evict(simulation.kube.store, { ...pod, subresource: "eviction" }, {});
        remaining.delete(metadata.uid);
      } catch (error) {
        if (!(error instanceof StatusError) || error.code !== 429) throw error;
      }
    }
    const existing = new Set(simulation.objects.list("pods").map(({ metadata }) => metadata.uid));
    for (const uid of remaining) if (!existing.has(uid)) remaining.delete(uid);
  };
  return remaining;
}

// After every event, the simulation checks that a cluster of three or more voters still has its quorum.
test.each([1, 2, 3, 4, 5, 6, 7])("draining all nodes of a %i-member cluster at once completes", async (size) => {
  await createCluster(size);
  const remaining = drainAll();
  await simulation.runUntil("all pods are replaced", () => remaining.size === 0 && isHealthy(size));
  expect(simulation.environment.podsCreated).toBe(2 * size);
});

test.each([
  [1, 3],
  [3, 5],
  [5, 3],
  [4, 2],
  [3, 1],
])("draining all nodes completes while the cluster scales from %i to %i members", async (initialSize, targetSize) => {
  await createCluster(initialSize);
  simulation.objects.patch("clusters", "x", { spec: { replicas: targetSize } });
  const remaining = drainAll();
  await simulation.runUntil("all pods are replaced", () => remaining.size === 0 && isHealthy(targetSize));
});

test("a simultaneous drain and rollout do not take down two of three members", async () => {
  await createCluster(3);
  simulation.objects.patch("clusters", "x", { spec: { server: { snapshotCount: 20_000 } } });
  const remaining = drainAll();
  await simulation.runUntil("all pods are replaced and have the new flag", () => remaining.size === 0 && isHealthy(3));
});

test("deletes a pod that cannot start if the disruption budget rejects its eviction", async () => {
  await createCluster(3);
  const disruption = { unhealthyPodEvictionPolicy: "IfHealthyBudget" };
  await simulation.settle({ disruption, image: { repository: `localhost/${BAD_IMAGE}` } });
  simulation.lostIncarnation = incarnationOf(simulation.cluster());
  for (const { metadata } of simulation.objects.list("pods")) simulation.objects.delete("pods", metadata.name);
  await simulation.runUntil("no pod is ready", () => simulation.cluster().status?.readyReplicas === 0);
  simulation.objects.patch("clusters", "x", { spec: { image: { repository: null } } });
  await simulation.runUntil("the cluster is healthy with the former image", () => isHealthy(3));
  expect(simulation.kube.requestedPermissions).toContain("delete core/pods");
});

test("a new cluster's budget protects the survivors of a lost quorum, and an older cluster's does once its spec asks", async () => {
  const policy = (): unknown => simulation.objects.list("disruptionBudgets")[0]?.spec?.unhealthyPodEvictionPolicy;
  await createCluster(3);
  expect(policy()).toBe("IfHealthyBudget");
  simulation.objects.setStatus("clusters", "x", { protectSurvivors: null });
  await simulation.settle({});
  expect(policy()).toBe("AlwaysAllow");
  await simulation.settle({ disruption: { protectSurvivors: true } });
  expect(policy()).toBe("IfHealthyBudget");
});

test("the claims get Argo CD's annotations against pruning without a restart, and keep a user's own value", async () => {
  const [sync, compare] = ["argocd.argoproj.io/sync-options", "argocd.argoproj.io/compare-options"];
  await createCluster(1);
  const claim = () => simulation.objects.list("claims")[0]?.metadata;
  expect(claim()?.annotations).toMatchObject({ [sync]: "Prune=false,Delete=false", [compare]: "IgnoreExtraneous" });
  const annotations = { [sync]: "Prune=confirm", [compare]: null };
  simulation.objects.patch("claims", claim()?.name ?? "", { metadata: { annotations } });
  await simulation.settle({});
  expect(claim()?.annotations).toMatchObject({ [sync]: "Prune=confirm", [compare]: "IgnoreExtraneous" });
  expect(simulation.environment.podsCreated).toBe(1);
});
