import { afterEach, beforeEach, expect, test } from "vitest";
import { podDisruptionBudget } from "#/operator/resources/workload/pod-disruption-budget.ts";
import { serviceAccount } from "#/operator/resources/workload/service-account.ts";
import { statefulSet } from "#/operator/resources/workload/stateful-set.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import type { StoredObject } from "#/test/support/fake-kube/json-object.ts";
import { Simulation } from "./simulation.ts";
import { NAMESPACE, type Resource } from "./stored-objects.ts";

let simulation: Simulation;
let events: { readonly reason: string; readonly note: string }[];

beforeEach(async () => {
  simulation = await Simulation.start();
  events = [];
  simulation.kube.store.onChange(({ resource, type, object }) => {
    if (resource === "events.k8s.io/v1/events" && type === "ADDED") events.push(object as never);
  });
});
afterEach(() => simulation.stop());

/** Creates an object that belongs to another application. */
function createForeignObject(kind: Resource, name: string, content: object = {}): StoredObject {
  return simulation.objects.create(kind, {
    metadata: { name, namespace: NAMESPACE, labels: { app: "x" } },
    ...content,
  });
}

function progressing() {
  return findCondition(simulation.cluster().status?.conditions, "Progressing");
}

const isHealthy = (): boolean => progressing()?.reason === "AsWanted" && simulation.cluster().status?.voters === 3;

test("ignores an application's ServiceAccount and PodDisruptionBudget that have the cluster's name", async () => {
  const foreign = [createForeignObject("serviceAccounts", "x"), createForeignObject("disruptionBudgets", "x")];
  simulation.objects.create("clusters", etcdCluster({ replicas: 3, ...PLAIN }));
  await simulation.runUntil("the cluster is healthy", isHealthy);
  simulation.objects.delete("clusters", "x");
  await simulation.runUntil("it is gone", () => simulation.objects.list("clusters").length === 0);
  expect([simulation.objects.get("serviceAccounts", "x"), simulation.objects.get("disruptionBudgets", "x")]).toEqual(
    foreign,
  );
});

test("leaves an application's ConfigMap with a conflicting name unchanged, raises an event, and stays healthy", async () => {
  createForeignObject("configMaps", "x-connection", { data: { mine: "1" } });
  simulation.objects.create("clusters", etcdCluster({ replicas: 3, ...PLAIN }));
  await simulation.runUntil("the cluster is healthy", isHealthy);
  expect(simulation.objects.get("configMaps", "x-connection")["data"]).toEqual({ mine: "1" });
  const { note } = events.find(({ reason }) => reason === "ForeignObject") ?? {};
  expect(note).toContain("ConfigMap x-connection already exists and does not belong to this EtcdCluster");
  const reasons = simulation.cluster().status?.conditions?.map(({ reason }) => reason);
  expect(reasons).not.toContain("ForeignObject");
});

test.each<[kind: Resource, name: string, objectName: string]>([
  ["serviceAccounts", "x-kvorum", "ServiceAccount x-kvorum"],
  ["services", "x-client", "Service x-client"],
  ["services", "x-peers", "Service x-peers"],
  ["statefulSets", "x", "StatefulSet x"],
])("leaves an application's %s %s unchanged, reports the conflict, and waits", async (kind, name, objectName) => {
  const foreign = createForeignObject(kind, name, kind === "statefulSets" ? { spec: { replicas: 0 } } : {});
  simulation.objects.create("clusters", etcdCluster({ replicas: 3, ...PLAIN }));
  const expectedMessage = `${objectName} already exists and does not belong to this EtcdCluster, so the operator leaves it unchanged`;
  await simulation.runUntil("the status reports the conflict", () => progressing()?.reason === "ForeignObject");
  expect(progressing()).toMatchObject({
    status: "False",
    message: expect.stringContaining(expectedMessage) as string,
  });
  expect(events.find(({ reason }) => reason === "ForeignObject")?.note).toContain(expectedMessage);
  expect(simulation.objects.list("pods")).toEqual([]);
  expect(simulation.objects.get(kind, name).metadata).toEqual({
    ...foreign.metadata,
    // The StatefulSet controller has written its status.
    ...(kind === "statefulSets" && {
      managedFields: expect.anything() as unknown,
      resourceVersion: expect.anything() as unknown,
    }),
  });
  // Once the application's object is deleted, the cluster bootstraps.
  simulation.objects.delete(kind, name);
  await simulation.runUntil("the cluster is healthy", isHealthy);
});

test("a cluster from an earlier release keeps its object names and its pods", async () => {
  const { metadata } = simulation.objects.create("clusters", etcdCluster({ replicas: 3, ...PLAIN }));
  const cluster = { ...etcdCluster({ replicas: 3, ...PLAIN }), metadata: { ...metadata, namespace: NAMESPACE } };
  // Create the objects as an earlier operator release did.
  const legacyStatefulSet = statefulSet(cluster, PLATFORM, { replicas: 3, preserved: { serviceAccountName: "x" } });
  simulation.objects.create("statefulSets", legacyStatefulSet);
  simulation.objects.create("serviceAccounts", serviceAccount(cluster, "x"));
  simulation.objects.create("disruptionBudgets", podDisruptionBudget(cluster, "x", 3) ?? {});
  await simulation.runUntil("the cluster is healthy", isHealthy);
  const namesOf = (kind: Resource): readonly string[] =>
    simulation.objects.list(kind).map((object) => object.metadata.name);
  expect(namesOf("serviceAccounts")).toEqual(["x"]);
  expect(namesOf("disruptionBudgets")).toEqual(["x"]);
  expect(simulation.objects.get("statefulSets", "x")["spec"]).toMatchObject({
    template: legacyStatefulSet.spec.template,
  });
  expect(simulation.environment.podsCreated).toBe(3);
});
