import { afterEach, beforeEach, expect, test } from "vitest";
import { covers } from "#/operator/kube/covers.ts";
import { podDisruptionBudget } from "#/operator/resources/workload/pod-disruption-budget.ts";
import { serviceAccount } from "#/operator/resources/workload/service-account.ts";
import { ANNOTATIONS, LABELS } from "#/operator/types/names.ts";
import { allowsIngress } from "#/test/support/kubernetes/network-policy.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy, loseQuorum, requestRecovery } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";
import { NAMESPACE } from "./stored-objects.ts";

const CLIENT_POD = { namespace: NAMESPACE, labels: {} };

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const waitUntilHealthy = () => simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
const names = (kind) => simulation.objects.list(kind).map(({ metadata }) => metadata.name);

/** Identifies the data: the cluster's ID, its members and their volumes. */
function storedData() {
  const { clusterID, members } = simulation.cluster().status;
  return [
    clusterID,
    members.map(({ id }) => id),
    simulation.objects.list("claims").map(({ metadata }) => metadata.uid),
  ];
}

/** Counts the ready pods that a client reaches through the Service and the NetworkPolicy. */
function reachablePods(): number {
  const policy = simulation.objects.find("networkPolicies", "x-kvorum");
  if (policy && !allowsIngress(policy, CLIENT_POD, 2379)) return 0;
  const { selector } = simulation.objects.get("services", "x-client").spec;
  return simulation.objects
    .list("pods")
    .filter(({ metadata }) => covers(metadata.labels, selector))
    .filter(({ status }) => status?.conditions?.some(({ type, status: is }) => type === "Ready" && is === "True"))
    .length;
}

async function storeUnsuffixedNames(): Promise<void> {
  const cluster = etcdCluster({ replicas: 3, ...PLAIN });
  const { metadata } = simulation.objects.create("clusters", cluster);
  simulation.objects.create("serviceAccounts", serviceAccount({ ...cluster, metadata }, "x"));
  simulation.objects.create("disruptionBudgets", podDisruptionBudget({ ...cluster, metadata }, "x", 3));
  await waitUntilHealthy();
  expect([names("serviceAccounts"), names("disruptionBudgets")]).toEqual([["x"], ["x"]]);
}

async function storePodsWithoutLife(): Promise<void> {
  await createHealthyCluster(simulation);
  await loseQuorum(simulation);
  requestRecovery(simulation);
  await waitUntilHealthy();
  const withoutLife = { [LABELS.life]: null };
  simulation.objects.patch("services", "x-client", { spec: { selector: withoutLife } });
  for (const name of names("pods")) simulation.objects.patch("pods", name, { metadata: { labels: withoutLife } });
}

async function storeOldRestart(annotations: object): Promise<void> {
  await createHealthyCluster(simulation);
  const template = { metadata: { annotations: { [ANNOTATIONS.restartedAt]: "2026-10-01T00:00:00Z" } } };
  simulation.objects.patch("statefulSets", "x", { metadata: { annotations }, spec: { template } });
}

async function storePolicy(change: object): Promise<void> {
  await createHealthyCluster(simulation);
  simulation.objects.patch("networkPolicies", "x-kvorum", change);
}

function storeOpenMetrics(): Promise<void> {
  const client = { from: [{ podSelector: {} }], ports: [{ port: 2379, protocol: "TCP" }] };
  return storePolicy({ spec: { ingress: [client, { ports: [{ port: 2381, protocol: "TCP" }] }] } });
}

test.each([
  ["a ServiceAccount and a budget under its own name", storeUnsuffixedNames],
  ["pods from a recovery that lack the label life", storePodsWithoutLife],
  ["a rollout restart that never ran", () => storeOldRestart({})],
  ["a restart baseline", () => storeOldRestart({ "kvorum.io/restart-baseline": "2026-10-01T00:00:00Z" })],
  ["a closed metrics port", () => storePolicy({ metadata: { annotations: { "kvorum.io/metrics-closed": "true" } } })],
  ["an open metrics port", storeOpenMetrics],
])("a stored cluster with %s restarts once, and keeps its data and its clients", async (_shape, store) => {
  await store();
  const [data, accounts, budgets] = [storedData(), names("serviceAccounts"), names("disruptionBudgets")];
  const { podsCreated } = simulation.environment;
  const reachable = new Set<number>();
  simulation.kube.store.onChange(() => reachable.add(reachablePods()));
  await simulation.upgrade("localhost/kvorum:next");
  await simulation.settle();
  await waitUntilHealthy();
  expect(simulation.environment.podsCreated - podsCreated).toBe(3);
  expect([storedData(), names("serviceAccounts"), names("disruptionBudgets")]).toEqual([data, accounts, budgets]);
  expect([Math.min(...reachable), reachablePods()]).toEqual([2, 3]);
});
