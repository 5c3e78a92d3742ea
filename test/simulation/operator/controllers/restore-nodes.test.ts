import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition, isTrue } from "#/operator/types/condition.ts";
import { PLAIN, etcdBackup, etcdRestore } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";

let simulation, nodes, node, clusterId;

beforeEach(async () => {
  simulation = await Simulation.start();
  ({ nodes } = simulation.environment);
  for (const zone of ["a", "b", "c", "d"]) nodes.add(`node-${zone}`, zone);
  await createHealthyCluster(simulation, { replicas: 3, ...PLAIN });
  simulation.objects.create("backups", etcdBackup());
  await simulation.settle();
  node = nodes.of("x-2");
  clusterId = status().clusterID;
});
afterEach(() => simulation.stop());

const status = () => simulation.cluster().status;
const restoreStatus = () => simulation.objects.get("restores", "r").status;
const isServingFormerData = () => isTrue(status().conditions, "Available") && status().clusterID === clusterId;

function requestRestore() {
  simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }));
  return simulation.settle();
}

function loseNode() {
  nodes.powerOff(node);
  nodes.markUnreachable(node);
}

test("a restore beside a dead node leaves the cluster serving, names the node, and runs once it is fenced", async () => {
  loseNode();
  await requestRestore();
  expect(isServingFormerData()).toBe(true);
  expect(restoreStatus().message).toContain(`kubectl taint node ${node} `);
  nodes.fence(node);
  await simulation.runUntil(
    "it is restored",
    () => restoreStatus().phase === "Completed" && isClusterHealthy(simulation),
  );
});

test.each([
  ["is deleted", () => simulation.objects.delete("restores", "r")],
  ["has waited for five minutes", () => simulation.passTime(300_000)],
])("if a node dies after the stop began, the cluster resumes without it once the restore %s", async (_name, end) => {
  simulation.beforeReconcile = () => {
    if (!status().seeding) return;
    simulation.beforeReconcile = undefined;
    loseNode();
  };
  await requestRestore();
  expect(findCondition(status().conditions, "Ready").reason).toBe("RestoreBlocked");
  end();
  await simulation.runUntil("the cluster serves its former data", isServingFormerData);
  expect(simulation.objects.get("pods", "x-2").metadata.deletionTimestamp).toBeDefined();
});
