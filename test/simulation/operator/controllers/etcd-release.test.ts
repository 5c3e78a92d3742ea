import { afterEach, beforeEach, expect, test } from "vitest";
import { podEtcdRelease } from "../../../../operator/resources/pod/etcd-release.ts";
import { Simulation } from "./simulation.ts";
import { healthyCluster } from "./situations.ts";

const SPEC = { replicas: 1, storage: { size: "1Gi" } } as const;
let simulation: Simulation;
/** All releases that any pod has had. */
let seen: Set<string>;

beforeEach(async () => {
  simulation = await Simulation.start();
  seen = new Set();
  simulation.kube.store.onChange(() => {
    for (const pod of simulation.objects.list("pods")) seen.add(podEtcdRelease(pod as never));
  });
});
afterEach(() => simulation.stop());

async function losesItsStatefulSet(): Promise<void> {
  await simulation.lives({ replicas: 0 });
  simulation.objects.delete("statefulSets", "x");
  await simulation.lives({ replicas: 1 });
}

test("a new cluster stands in for etcd 3.7, whatever becomes of its StatefulSet", async () => {
  await healthyCluster(simulation, SPEC);
  await losesItsStatefulSet();
  expect([...seen]).toEqual(["v3.7"]);
});

test("a cluster of 3.6 rises only when its spec says so, and does not fall when that is taken out", async () => {
  await healthyCluster(simulation, { ...SPEC, server: { compatibility: "v3.6" } });
  await simulation.lives({ server: { compatibility: null } });
  await losesItsStatefulSet();
  expect([...seen]).toEqual(["v3.6"]);
  await simulation.lives({ server: { compatibility: "v3.7" } });
  await simulation.lives({ server: { compatibility: null } });
  expect(simulation.cluster().status?.etcdVersion).toBe("3.7.0");
});
