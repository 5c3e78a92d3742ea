import { afterEach, beforeEach, expect, test } from "vitest";
import { podUsesValueFiles } from "../../../../operator/resources/pod/value-files.ts";
import { ANNOTATIONS } from "../../../../operator/types/names.ts";
import { etcdCluster, PLAIN } from "../../../support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy, loseQuorum, requestRecovery } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";

const SPEC = { replicas: 1, storage: { size: "1Gi" }, ...PLAIN } as const;
let simulation: Simulation;
/** Whether value files were enabled, for every pod that has written to a member's volume. */
let settings: Set<boolean>;

beforeEach(async () => {
  simulation = await Simulation.start();
  settings = new Set();
  simulation.kube.store.onChange(({ resource, object }) => {
    if (resource === "v1/pods" && object.metadata.name.match(/^x-(\d|restore)/))
      settings.add(podUsesValueFiles(object as never));
  });
});
afterEach(() => simulation.stop());

const formats = () => simulation.cluster().status?.members?.map(({ dataFormat }) => dataFormat);

/** Creates a cluster whose spec does not mention value files. Without them, it is like one of an earlier release. */
async function createCluster(valueFiles: boolean, replicas = 1): Promise<void> {
  await createHealthyCluster(simulation, { ...SPEC, replicas, storage: { size: "1Gi", valueFiles } });
  await simulation.settle({ storage: { valueFiles: null } });
}

/** Deletes the pods and the StatefulSet, calls `meanwhile`, and lets the operator create them again. */
async function recreateStatefulSet(meanwhile = (): void => {}): Promise<void> {
  await simulation.settle({ replicas: 0 });
  simulation.objects.delete("statefulSets", "x");
  meanwhile();
  await simulation.settle({ replicas: 1 });
}

async function renewVolume(ordinal: number): Promise<void> {
  const annotations = { [ANNOTATIONS.renew]: "true" };
  simulation.objects.patch("claims", `data-x-${String(ordinal)}`, { metadata: { annotations } });
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
}

test("a new cluster has value files, even after its StatefulSet is re-created", async () => {
  await createHealthyCluster(simulation, SPEC);
  await recreateStatefulSet();
  expect([[...settings], simulation.cluster().status?.valueFiles, formats()]).toEqual([[true], true, [2]]);
});

test("a new cluster that pins its image has no value files, even after the pin is removed", async () => {
  await createHealthyCluster(simulation, { ...SPEC, version: "0.1.0" });
  await simulation.settle({ version: null });
  expect([[...settings], formats()]).toEqual([[false], [1]]);
});

test("an operator upgrade enables no value files, even if an older CRD has pruned the status field", async () => {
  await createCluster(false);
  simulation.objects.setStatus("clusters", "x", { valueFiles: null });
  await simulation.upgrade("localhost/kvorum:new");
  await recreateStatefulSet(() => simulation.objects.setStatus("clusters", "x", { valueFiles: null }));
  await simulation.settle({ replicas: 2 });
  expect([[...settings], simulation.cluster().status?.valueFiles, formats()]).toEqual([[false], false, [1, 1]]);
});

test.each([true, false])("a cluster that adopts volumes keeps their setting, %s", async (valueFiles) => {
  await createCluster(valueFiles);
  const adopt = simulation.cluster().metadata.uid;
  simulation.objects.delete("clusters", "x");
  await simulation.runUntil("it is gone", () => simulation.objects.list("pods").length === 0);
  simulation.objects.create("clusters", etcdCluster({ ...SPEC, bootstrap: { adopt } }));
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  expect([...settings]).toEqual([valueFiles]);
});

test.each([true, false])(
  "a cluster that loses its status and StatefulSet keeps its setting, %s",
  async (valueFiles) => {
    await createCluster(valueFiles);
    await recreateStatefulSet(() => {
      const fields = Object.keys(simulation.cluster().status ?? {});
      simulation.objects.setStatus("clusters", "x", Object.fromEntries(fields.map((field) => [field, null])));
    });
    expect(simulation.objects.list("pods").map((pod) => podUsesValueFiles(pod as never))).toEqual([valueFiles]);
  },
);

test.each([true, false])("a recovery keeps the cluster's setting, %s", async (valueFiles) => {
  await createCluster(valueFiles, 3);
  await loseQuorum(simulation);
  requestRecovery(simulation);
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  expect([...settings]).toEqual([valueFiles]);
});

test("the field enables value files, and with false each renewed volume returns to format 1", async () => {
  await createCluster(false, 3);
  await simulation.settle({ storage: { valueFiles: true } });
  expect(formats()).toEqual([2, 2, 2]);
  expect(simulation.objects.get("statefulSets", "x").metadata.annotations?.[ANNOTATIONS.rolloutCause]).toBe("Spec");
  await simulation.settle({ storage: { valueFiles: false } });
  expect([simulation.cluster().status?.valueFiles, formats()]).toEqual([false, [2, 2, 2]]);
  await renewVolume(1);
  expect(formats()).toEqual([2, 1, 2]);
});
