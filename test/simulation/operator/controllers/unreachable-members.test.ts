import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { PLAIN } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";

const ALL = ["x-0", "x-1", "x-2"];

let simulation: Simulation;
let warnings: string[];

beforeEach(async () => {
  simulation = await Simulation.start();
  for (const zone of "abc") simulation.environment.nodes.add(zone, zone);
  const autoReplace = { nodeGoneFor: "10m", damagedData: true };
  await createHealthyCluster(simulation, { replicas: 3, ...PLAIN, autoReplace });
  warnings = [];
  simulation.kube.store.onChange(({ object }) => {
    if (object.type === "Warning") warnings.push(object.reason);
  });
});
afterEach(() => simulation.stop());

const status = () => simulation.cluster().status;
const states = (...types: string[]) =>
  types.map((type) => findCondition(status().conditions, type)).map((found) => `${found.status} ${found.reason}`);
const uids = () => ["pods", "claims"].flatMap((kind) => simulation.objects.list(kind).map(({ metadata }) => metadata));

async function cutOff(pods: readonly string[]): Promise<void> {
  for (const pod of pods) simulation.members.hiddenFromOperator.add(pod);
  await simulation.settle();
}

test.each([
  [ALL, "Unknown MembersUnreachable", "Unknown MembersUnreachable"],
  [["x-0", "x-1"], "True ClusterAvailable", "True QuorumHealthy"],
  [["x-1"], "True ClusterAvailable", "True QuorumHealthy"],
])("an operator that is cut off from %j for a day says so, and changes nothing", async (pods, available, quorum) => {
  const before = uids().map(({ uid }) => uid);
  await cutOff(pods);
  await simulation.advanceDays(1);
  expect(states("Available", "QuorumHealthy", "Degraded", "Progressing", "Ready")).toEqual([
    available,
    quorum,
    "True MembersUnreachable",
    "False MembersUnreachable",
    "Unknown MembersUnreachable",
  ]);
  expect(JSON.stringify(status())).not.toMatch(/quorumLost|#nosurvivor|restore|#memberunhealthy/i);
  expect(status().members.flatMap(({ name, healthUnknown }) => (healthUnknown ? [name] : []))).toEqual(pods);
  const healthSeries = (await simulation.metrics.text()).text.match(/^kvorum_cluster_member_healthy.*/gm) ?? [];
  expect(healthSeries.map((line) => line.at(-1))).toEqual(Array.from({ length: 3 - pods.length }, () => "1"));

  simulation.members.hiddenFromOperator.clear();
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  expect([warnings, uids().map(({ uid }) => uid)]).toEqual([["MembersUnreachable"], before]);
});

test("a quorum that is lost while the operator is cut off is reported, and so is its return", async () => {
  await cutOff(ALL);
  simulation.disturb = () => {};
  for (const pod of ["x-0", "x-1"]) simulation.members.faults.impaired.set(pod, { hasProbeFailed: true });
  await simulation.settle();
  expect(states("Available", "QuorumHealthy")).toEqual(["False QuorumLost", "False QuorumLost"]);
  expect(warnings).toEqual(expect.arrayContaining(["ClusterUnavailable", "QuorumLost"]));
  simulation.members.faults.impaired.clear();
  await simulation.settle();
  expect([status().quorumLostAt, ...states("QuorumHealthy")]).toEqual([undefined, "Unknown MembersUnreachable"]);
});

test("two dead nodes become a lost quorum when Kubernetes notices, and a recovery is offered after the fencing", async () => {
  const { nodes } = simulation.environment;
  const dead = [nodes.of("x-0"), nodes.of("x-1")];
  simulation.disturb = () => {};
  simulation.lostIncarnation = simulation.cluster().metadata.uid;
  for (const node of dead) nodes.powerOff(node);
  await simulation.settle();
  expect(states("QuorumHealthy")).toEqual(["Unknown MembersUnreachable"]);
  for (const node of dead) nodes.markUnreachable(node);
  await simulation.settle();
  expect(states("QuorumHealthy", "RecoveryPossible")).toEqual(["False QuorumLost", "Unknown NodeUnreachable"]);
  for (const node of dead) nodes.fence(node);
  await simulation.settle();
  expect(states("RecoveryPossible")).toEqual(["True SurvivorFound"]);
});

test("the deletion of the leader's pod is not reported as a lost quorum", async () => {
  simulation.disturb = () => {};
  simulation.objects.delete("pods", status().leader);
  await simulation.settle();
  expect(isClusterHealthy(simulation)).toBe(true);
  expect(warnings).not.toContain("QuorumLost");
});
