import { afterEach, beforeEach, expect, test } from "vitest";
import { PLAIN } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";
import { BAD_IMAGE } from "./simulated-environment.ts";
import { Simulation } from "./simulation.ts";

let simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

/** Creates a cluster, and returns a list that collects the reasons of its later warnings. */
async function watchWarnings(replicas) {
  await createHealthyCluster(simulation, { replicas, ...PLAIN });
  const warnings = [];
  simulation.kube.store.onChange(({ object }) => {
    if (object.type === "Warning" && object.reason !== "EvenSize") warnings.push(object.reason);
  });
  return warnings;
}

test.each([1, 2])("the roll of a cluster of %i raises no warning", async (replicas) => {
  const warnings = await watchWarnings(replicas);
  await simulation.settle({ server: { snapshotCount: 20_000 } });
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  expect(warnings).toEqual([]);
});

test("a roll whose only member does not return raises the warnings after all", async () => {
  const warnings = await watchWarnings(1);
  await simulation.settle({ image: { repository: `localhost/${BAD_IMAGE}` } });
  simulation.passTime(120_000);
  await simulation.settle();
  expect(warnings).toEqual(expect.arrayContaining(["ClusterUnavailable", "QuorumLost"]));
});

test("a stop that the operator did not plan raises the warnings at once", async () => {
  const warnings = await watchWarnings(1);
  simulation.disturb = () => {};
  simulation.objects.delete("pods", "x-0");
  await simulation.settle();
  expect(warnings).toEqual(expect.arrayContaining(["ClusterUnavailable", "QuorumLost"]));
});

test.each([
  ["resumes", {}, false],
  ["cannot start its members within two minutes", { image: { repository: `localhost/${BAD_IMAGE}` } }, true],
])("a hibernated cluster that %s reports a lost quorum only if it is overdue", async (_name, spec, isLost) => {
  const warnings = await watchWarnings(3);
  await simulation.settle({ replicas: 0, ...spec });
  const reasons = new Set();
  simulation.beforeReconcile = () =>
    simulation.cluster().status.conditions.forEach(({ reason }) => reasons.add(reason));
  await simulation.settle({ replicas: 3 });
  expect(reasons).not.toContain("QuorumLost");
  simulation.passTime(120_000);
  await simulation.settle();
  expect([reasons.has("QuorumLost"), warnings.includes("QuorumLost")]).toEqual([isLost, isLost]);
});

test.each([
  [[0], "False"],
  [[2], "False"],
  [[0, 1], "True"],
  [[1, 2], "True"],
])("a cluster that resumes without the volumes %j has RecoveryPossible %s at once", async (ordinals, expected) => {
  const warnings = await watchWarnings(3);
  await simulation.settle({ replicas: 0 });
  simulation.hasDisasters = true;
  for (const ordinal of ordinals) simulation.objects.delete("claims", `data-x-${ordinal}`);
  await simulation.settle({ replicas: 3 });
  const { status } = simulation.cluster().status.conditions.find(({ type }) => type === "RecoveryPossible");
  expect([status, warnings.includes("QuorumLost")]).toEqual([expected, expected === "True"]);
});
