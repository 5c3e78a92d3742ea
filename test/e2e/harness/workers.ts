import { parse } from "yaml";
import {
  addedWorkers,
  deleteWorker,
  drain,
  kubectl,
  reconnect,
  startWorkers,
  WORKERS,
  type Worker,
} from "#/tools/kubernetes/cluster.ts";
import { manualPages } from "#/test/support/docs/manual.ts";
import type { ClusterUnderTest } from "./cluster-under-test.ts";
import { ExampleClients } from "./example-clients.ts";
import type { OperatorDeployment } from "./operator-deployment.ts";
import type { TestCase } from "./test-case.ts";

/** The workers with which a scenario starts, one in each zone. */
export const FIRST_WORKERS = WORKERS.slice(0, 3);

/** Starts the first workers, and moves the operator to one of them. */
export async function addWorkers(operator: OperatorDeployment): Promise<void> {
  await startWorkers(FIRST_WORKERS);
  await operator.reschedule();
}

/** Brings every worker back that a scenario has left without power or a link, so that its pods can be deleted. */
export async function reviveWorkers(): Promise<void> {
  await startWorkers(addedWorkers());
  for (const worker of addedWorkers()) reconnect(worker);
}

/** Leaves the Kubernetes with one node, which runs the operator. */
export async function removeWorkers(operator: OperatorDeployment): Promise<void> {
  // A pod on a deleted Node would linger for a minute.
  await Promise.all(addedWorkers().map(drain));
  for (const worker of addedWorkers()) await deleteWorker(worker);
  await operator.reschedule();
}

/** Returns the placement and the self-healing of the manual's production manifest. */
export function productionSettings(): object {
  const page = manualPages().find(({ path }) => path === "docs/production.md");
  const { scheduling, autoReplace } = parse(page.blocks.at(-1).text).spec;
  return { scheduling, autoReplace };
}

/** Creates the cluster `x` of three members, and the example clients that write to it. */
export async function createLoadedCluster(test: TestCase, spec: object) {
  const cluster = await test.createCluster("x", { replicas: 3, ...spec }, { writesPerSecond: 2 });
  await cluster.waitUntilSettled(3);
  return { cluster, clients: await ExampleClients.start(test) };
}

/** Returns the worker that runs the operator. */
export async function operatorWorker(): Promise<Worker> {
  const node = await kubectl("get", "pods", "--namespace=kvorum-system", "--output=jsonpath={.items[*].spec.nodeName}");
  const worker = WORKERS.find(({ name }) => name === node.trim());
  if (!worker) throw new Error(`the operator runs on "${node}", which is not one worker`);
  return worker;
}

/** Returns the pod of the cluster that runs on a worker. */
export async function podOn(cluster: ClusterUnderTest, worker: Worker) {
  const pod = (await cluster.pods()).find(({ spec }) => spec.nodeName === worker.name);
  if (!pod) throw new Error(`no member runs on ${worker.name}`);
  return pod;
}

/** Tells the observer that the scenario, and not the operator, is about to stop the pods on these workers. */
export async function expectLossOf(cluster: ClusterUnderTest, ...workers: readonly Worker[]): Promise<void> {
  const pods = (await cluster.pods()).filter(({ spec }) => workers.some(({ name }) => name === spec.nodeName));
  cluster.observer.markStoppedByScenario(pods.map(({ metadata }) => metadata.uid));
}

/** Waits until the budget lets one member go, so that a drain does not spend its five seconds between two attempts. */
export async function waitForBudget(test: TestCase): Promise<void> {
  await test.kubectl("wait", "pdb/x-kvorum", "--for=jsonpath={.status.disruptionsAllowed}=1", "--timeout=110s");
}

export function secondsSince(unixMs: number): string {
  return `${((Date.now() - unixMs) / 1000).toFixed(0)} s`;
}
