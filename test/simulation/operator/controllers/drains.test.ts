import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { incarnationOf } from "#/operator/types/cluster/incarnation.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { NODE_ROLE } from "#/test/support/kubernetes/chart-role.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { evict } from "#/test/support/fake-kube/eviction.ts";
import { StatusError } from "#/test/support/fake-kube/object-store.ts";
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
      if (remaining.has(metadata.uid) && tryEviction(metadata.name)) remaining.delete(metadata.uid);
    }
    const existing = new Set(simulation.objects.list("pods").map(({ metadata }) => metadata.uid));
    for (const uid of remaining) if (!existing.has(uid)) remaining.delete(uid);
  };
  return remaining;
}

/** Returns whether the budget has allowed the eviction. */
function tryEviction(name: string): boolean {
  const pod = { resource: "v1/pods", apiVersion: "v1", namespace: NAMESPACE, name };
  try {
    evict(simulation.kube.store, { ...pod, subresource: "eviction" }, {});
    return true;
  } catch (error) {
    if (!(error instanceof StatusError) || error.code !== 429) throw error;
    return false;
  }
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

const drainRisk = (): string | undefined =>
  simulation.cluster().status?.risks?.find(({ reason }) => reason === "DrainBlocked")?.message;

async function createOnNodes(replicas: number, allowsSharing = false): Promise<void> {
  const { nodes } = simulation.environment;
  nodes.allowsSharing = allowsSharing;
  for (const name of ["n0", "n1", "n2", "n3"]) nodes.add(name, "a");
  await createCluster(replicas);
  // As in a cluster from before that default.
  simulation.objects.setStatus("clusters", "x", { protectSurvivors: null });
  await simulation.settle();
}

/** Cordons the nodes, and tries to evict their pods until nothing changes. Returns the pods that remain there. */
async function drain(...names: readonly string[]): Promise<readonly string[]> {
  const remaining = (): readonly string[] =>
    simulation.objects
      .list("pods")
      .flatMap(({ metadata, spec }) => (names.includes(spec.nodeName) ? metadata.name : []));
  for (const name of names) simulation.environment.nodes.cordon(name);
  simulation.disturb = () => remaining().forEach(tryEviction);
  remaining().forEach(tryEviction);
  await simulation.settle();
  return remaining();
}

describe("the last copy of the data", () => {
  test.each([
    ["three replicas", 3, () => simulation.objects.patch("clusters", "x", { spec: { replicas: 3 } })],
    ["the deletion of the pod", 1, () => simulation.objects.delete("pods", "x-0")],
    [
      "None",
      1,
      () => simulation.objects.patch("clusters", "x", { spec: { disruption: { podDisruptionBudget: "None" } } }),
    ],
  ])("blocks the drain of a sole member's node, until the advice of %s is followed", async (_, voters, follow) => {
    await createOnNodes(1);
    expect(await drain("n0")).toEqual(["x-0"]);
    expect(drainRisk()).toMatch(/drain of n0 waits.*spec.replicas of 3.*delete pod x-0.*podDisruptionBudget to None/);
    follow();
    await simulation.settle();
    expect([await drain("n0"), drainRisk(), simulation.cluster().status?.voters]).toEqual([[], undefined, voters]);
  });

  test.each([1, 3])("is protected while none of %i members on its node is ready", async (size) => {
    await createOnNodes(size, true);
    simulation.lostIncarnation = incarnationOf(simulation.cluster());
    await simulation.settle({ image: { repository: `localhost/${BAD_IMAGE}` } });
    for (const { metadata } of simulation.objects.list("pods")) simulation.objects.delete("pods", metadata.name);
    await simulation.settle();
    expect(simulation.cluster().status?.readyReplicas).toBe(0);
    expect(await drain("n0")).toHaveLength(size);
    // The restart with a working image would end the drain.
    await simulation.settle({ image: { repository: null } });
    expect(await drain("n0")).toHaveLength(size);
  });

  test("keeps both members of one node serving", async () => {
    await createOnNodes(2, true);
    expect([await drain("n0"), isHealthy(2)]).toEqual([["x-0", "x-1"], true]);
  });

  test("stays when the nodes of two members are drained at once", async () => {
    await createOnNodes(2);
    const node = simulation.environment.nodes.of("x-1");
    expect(await drain("n0", "n1")).toEqual(["x-1"]);
    expect(drainRisk()).toContain(`drain of ${node} waits`);
  });

  test.each([
    ["does not block a drain if its volume can move", false, []],
    ["blocks a drain if the operator may not read its volume", true, ["x-0"]],
  ])("%s", async (_, isForbidden, remaining) => {
    simulation.environment.nodes.volumesTiedTo = "Zone";
    if (isForbidden) for (const permission of NODE_ROLE) simulation.kube.deniedPermissions.add(permission);
    await createOnNodes(1);
    expect(await drain("n0")).toEqual(remaining);
  });

  test.each([1, 2])("does not block the rollout of %i members on one node", async (size) => {
    await createOnNodes(size, true);
    await simulation.settle({ server: { snapshotCount: 20_000 } });
    expect([simulation.environment.podsCreated, isHealthy(size)]).toEqual([2 * size, true]);
  });
});
