import { afterEach, beforeEach, expect, test } from "vitest";
import { podTlsMode } from "#/operator/resources/tls/tls-mode.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

const SPEC = { replicas: 3, storage: { size: "1Gi" } } as const;
let simulation: Simulation;
/** Every TLS mode that any pod has had. */
let observedModes: Set<string>;

beforeEach(async () => {
  simulation = await Simulation.start();
  observedModes = new Set();
  simulation.kube.store.onChange(() => {
    for (const pod of simulation.objects.list("pods")) observedModes.add(podTlsMode(pod as never));
  });
});
afterEach(() => simulation.stop());

const progressing = () => findCondition(simulation.cluster().status?.conditions, "Progressing");

test("a cluster without spec.tls requires TLS from its first pod on, and keeps it", async () => {
  await createHealthyCluster(simulation, { ...SPEC, replicas: 1 });
  await simulation.settle({ replicas: 0 });
  simulation.objects.delete("statefulSets", "x");
  await simulation.settle({ replicas: 1 });
  expect([...observedModes]).toEqual(["Required"]);
  expect(simulation.cluster().status?.endpoints?.client).toBe("https://x-client.ns.svc:2379");
  expect(simulation.objects.find("secrets", "x-connection")).toBeDefined();
});

test("a cluster from an earlier release stays without TLS, even after its StatefulSet is re-created", async () => {
  await createHealthyCluster(simulation, { ...SPEC, ...PLAIN });
  const pods = (): readonly string[] => simulation.objects.list("pods").map(({ metadata }) => metadata.uid);
  const before = pods();
  simulation.objects.setStatus("clusters", "x", { tls: null });
  await simulation.settle({ tls: null });
  expect(pods()).toEqual(before);
  simulation.objects.setStatus("clusters", "x", { tls: null });
  simulation.objects.delete("statefulSets", "x");
  await simulation.settle({ replicas: 1 });
  expect([...observedModes]).toEqual(["Disabled"]);
  expect(simulation.cluster().status?.tls).toEqual({ mode: "Disabled" });
});

test("a cluster that adopts volumes without a recorded TLS mode accepts both plaintext and TLS clients", async () => {
  await createHealthyCluster(simulation, { ...SPEC, ...PLAIN });
  const formerUid = simulation.cluster().metadata.uid;
  simulation.objects.delete("clusters", "x");
  await simulation.runUntil("it is gone", () => simulation.objects.list("pods").length === 0);
  for (const { metadata } of simulation.objects.list("claims"))
    simulation.objects.patch("claims", metadata.name, { metadata: { annotations: null } });
  observedModes.clear();
  simulation.objects.create("clusters", etcdCluster(SPEC));
  await simulation.runUntil("the status reports the foreign volumes", () => progressing()?.reason === "ForeignVolume");
  simulation.objects.patch("clusters", "x", { spec: { bootstrap: { adopt: formerUid } } });
  await simulation.runUntil("the cluster is healthy", () => progressing()?.reason === "AsWanted");
  expect([...observedModes]).toEqual(["Optional"]);
});

test("a new cluster requires TLS from the start, even while pods of a plaintext cluster with the same name remain", async () => {
  await createHealthyCluster(simulation, { ...SPEC, ...PLAIN, deletionPolicy: "Delete" });
  const formerUid = simulation.cluster().metadata.uid;
  const modes = new Set<string>();
  let hadFormerPods = false;
  simulation.kube.store.onChange(({ resource, object }) => {
    if (resource === "apps/v1/statefulsets")
      modes.add(podTlsMode((object["spec"] as { readonly template: never }).template));
  });
  // Slow down the environment, so that the former pods still exist when the manifest is applied again.
  simulation.eventsPerReconcile = 1 / 3;
  simulation.disturb = () => {
    if (simulation.objects.find("clusters", "x")) return;
    hadFormerPods = simulation.objects.list("pods").length > 0;
    modes.clear();
    simulation.objects.create("clusters", etcdCluster(SPEC));
  };
  simulation.objects.delete("clusters", "x");
  await simulation.runUntil("the new cluster is healthy", () => {
    return simulation.cluster().metadata.uid !== formerUid && progressing()?.reason === "AsWanted";
  });
  expect([hadFormerPods, ...modes]).toEqual([true, "Required"]);
});

test("enabling authentication on a cluster without TLS reports TlsNeeded, and succeeds once TLS is required", async () => {
  const isAuthEnabled = (): boolean => [...simulation.members.rafts.values()].some((raft) => raft.isAuthEnabled);
  await createHealthyCluster(simulation, { replicas: 1, storage: { size: "1Gi" }, ...PLAIN });
  await simulation.settle({ tls: null, auth: { enabled: true } });
  expect([isAuthEnabled(), progressing()?.reason]).toEqual([false, "TlsNeeded"]);
  expect(progressing()?.message).toContain("set spec.tls.mode to Required");
  // Each authStatus call adds an entry to the Raft log, so the operator must not repeat it.
  const before = simulation.members.calls.length;
  await simulation.settle({});
  const statusCalls = simulation.members.calls.slice(before).filter((name) => name === "authStatus");
  expect(statusCalls.length).toBeLessThanOrEqual(1);
  await simulation.settle({ tls: { mode: "Required" } });
  expect([isAuthEnabled(), progressing()?.reason]).toEqual([true, "AsWanted"]);
});
