import { afterEach, beforeEach, expect, test } from "vitest";
import { incarnationOf } from "../../../../operator/types/cluster/incarnation.ts";
import { findCondition } from "../../../../operator/types/condition.ts";
import { etcdCluster, PLAIN } from "../../../support/operator-objects.ts";
import { evict } from "../../../support/fake-kube/eviction.ts";
import { Refusal } from "../../../support/fake-kube/object-store.ts";
import { BAD_IMAGE } from "./nature.ts";
import { Simulation } from "./simulation.ts";
import { NAMESPACE } from "./stored-objects.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

async function found(replicas: number): Promise<void> {
  simulation.objects.create("clusters", etcdCluster({ replicas, ...PLAIN }));
  simulation.pace = Infinity;
  await simulation.untilAtRest("the cluster is well", () => isWell(replicas));
  simulation.pace = 1;
}

function isWell(replicas: number): boolean {
  const { conditions, voters, readyReplicas } = simulation.cluster().status ?? {};
  const isDone = findCondition(conditions, "Progressing")?.reason === "AsWanted";
  return isDone && voters === replicas && readyReplicas === replicas;
}

/** As many drains at once as there are pods: each tries again until it has got its pod away. Gives who is still there. */
function drainAll(): Set<string> {
  const staying = new Set(simulation.objects.list("pods").map(({ metadata }) => metadata.uid));
  simulation.disturb = () => {
    for (const { metadata } of simulation.objects.list("pods")) {
      if (!staying.has(metadata.uid)) continue;
      const pod = { resource: "v1/pods", apiVersion: "v1", namespace: NAMESPACE, name: metadata.name };
      try {
        evict(simulation.kube.store, { ...pod, subresource: "eviction" }, {});
        staying.delete(metadata.uid);
      } catch (error) {
        if (!(error instanceof Refusal) || error.code !== 429) throw error;
      }
    }
    const there = new Set(simulation.objects.list("pods").map(({ metadata }) => metadata.uid));
    for (const uid of staying) if (!there.has(uid)) staying.delete(uid);
  };
  return staying;
}

// That three voters or more never lose their quorum is looked at after everything that happens.
test.each([1, 2, 3, 4, 5, 6, 7])("all nodes of %i members are drained at once: it ends", async (size) => {
  await found(size);
  const staying = drainAll();
  await simulation.untilAtRest("all are elsewhere", () => staying.size === 0 && isWell(size));
  expect(simulation.nature.everPods).toBe(2 * size);
});

test.each([
  [1, 3],
  [3, 5],
  [5, 3],
  [4, 2],
  [3, 1],
])("all nodes are drained while %i members become %i", async (before, after) => {
  await found(before);
  simulation.objects.patch("clusters", "x", { spec: { replicas: after } });
  const staying = drainAll();
  await simulation.untilAtRest("all are elsewhere", () => staying.size === 0 && isWell(after));
});

test("a drain and a rollout in the same second do not take two members of three", async () => {
  await found(3);
  simulation.objects.patch("clusters", "x", { spec: { server: { snapshotCount: 20_000 } } });
  const staying = drainAll();
  await simulation.untilAtRest("all are elsewhere, with the new flag", () => staying.size === 0 && isWell(3));
});

test("a pod that cannot start is deleted when the budget refuses its eviction", async () => {
  await found(3);
  const disruption = { unhealthyPodEvictionPolicy: "IfHealthyBudget" };
  await simulation.lives({ disruption, image: { repository: `localhost/${BAD_IMAGE}` } });
  simulation.lostLife = incarnationOf(simulation.cluster());
  for (const { metadata } of simulation.objects.list("pods")) simulation.objects.delete("pods", metadata.name);
  await simulation.untilAtRest("no pod is ready", () => simulation.cluster().status?.readyReplicas === 0);
  simulation.objects.patch("clusters", "x", { spec: { image: { repository: null } } });
  await simulation.untilAtRest("the former image has healed the cluster", () => isWell(3));
  expect(simulation.kube.asked).toContain("delete core/pods");
});
