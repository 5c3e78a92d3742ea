import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "../../../../operator/types/condition.ts";
import { Simulation } from "./simulation.ts";
import { askForRecovery, healthyCluster, isWell, loseQuorum } from "./situations.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await healthyCluster(simulation);
  await loseQuorum(simulation);
});
afterEach(() => simulation.stop());

const status = () => simulation.cluster().status ?? {};
const condition = (type: string) => findCondition(status().conditions, type);

async function recover(): Promise<void> {
  askForRecovery(simulation);
  await simulation.untilAtRest("the cluster is well", () => isWell(simulation));
}

test("a request that is left in the spec does nothing in the next outage, and a new one does", async () => {
  await recover();
  const { clusterID, quorumLostAt } = status();
  expect(quorumLostAt).toBeUndefined();
  await loseQuorum(simulation);
  expect(condition("RecoveryPossible")?.message).toContain("spec.recovery is about another outage");
  expect([status().clusterID, simulation.nature.jobs.everStored]).toEqual([clusterID, 1]);
  await recover();
  expect(status().clusterID).not.toBe(clusterID);
  expect(simulation.nature.jobs.stored.size).toBe(2);
});

test("a recovery that fails can be withdrawn, which gives the survivor back, and asked for again", async () => {
  const { clusterID } = status();
  simulation.nature.jobs.isFetchDamaged = true;
  askForRecovery(simulation);
  await simulation.untilAtRest("it has failed", () => condition("Degraded")?.reason === "RestoreFailed");
  const { life } = status();
  simulation.objects.patch("clusters", "x", { spec: { recovery: null } });
  await simulation.untilAtRest("the survivor is back", () => condition("RecoveryPossible")?.status === "True");
  expect(status().clusterID).toBe(clusterID);
  simulation.nature.jobs.isFetchDamaged = false;
  await recover();
  expect(status().life).not.toBe(life);
});
