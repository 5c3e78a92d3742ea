import { afterEach, beforeEach, expect, test } from "vitest";
import { podEtcdRelease } from "#/operator/resources/pod/etcd-release.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

const SPEC = { replicas: 1, storage: { size: "1Gi" } } as const;
let simulation: Simulation;
/** Every etcd release that any pod has been configured for. */
let observedReleases: Set<string>;

beforeEach(async () => {
  simulation = await Simulation.start();
  observedReleases = new Set();
  simulation.kube.store.onChange(() => {
    for (const pod of simulation.objects.list("pods")) observedReleases.add(podEtcdRelease(pod as never));
  });
});
afterEach(() => simulation.stop());

async function recreateStatefulSet(): Promise<void> {
  await simulation.settle({ replicas: 0 });
  simulation.objects.delete("statefulSets", "x");
  await simulation.settle({ replicas: 1 });
}

test("a new cluster is compatible with etcd 3.7, even after its StatefulSet is re-created", async () => {
  await createHealthyCluster(simulation, SPEC);
  await recreateStatefulSet();
  expect([...observedReleases]).toEqual(["v3.7"]);
});

test("a 3.6 cluster upgrades only when the spec requests it, and does not downgrade when the field is removed", async () => {
  await createHealthyCluster(simulation, { ...SPEC, server: { compatibility: "v3.6" } });
  await simulation.settle({ server: { compatibility: null } });
  await recreateStatefulSet();
  expect([...observedReleases]).toEqual(["v3.6"]);
  await simulation.settle({ server: { compatibility: "v3.7" } });
  await simulation.settle({ server: { compatibility: null } });
  expect(simulation.cluster().status?.etcdVersion).toBe("3.7.0");
});
