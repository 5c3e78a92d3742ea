import { afterEach, beforeEach, expect, test } from "vitest";
import type { EtcdBackup } from "#/operator/types/backup/etcd-backup.ts";
import { etcdBackup } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation, { replicas: 1, storage: { size: "1Gi" } });
});
afterEach(() => simulation.stop());

/** Takes a backup, and returns the names of the cluster's Secrets that its Job mounts. */
async function takeBackupAndListSecrets(): Promise<readonly string[]> {
  simulation.objects.create("backups", etcdBackup());
  const phase = () => (simulation.objects.get("backups", "b") as unknown as EtcdBackup).status?.phase;
  await simulation.runUntil("it is verified", () => phase() === "Verified");
  return JSON.stringify(simulation.objects.get("jobs", "b-upload")).match(/x-kvorum-\w+/g) ?? [];
}

test("a backup Job has its own key, and does not mount the operator's", async () => {
  expect(await takeBackupAndListSecrets()).toEqual(["x-kvorum-backup"]);
  const [backup, operator] = [simulation.readSecret("x-kvorum-backup"), simulation.readSecret("x-kvorum-operator")];
  expect(backup["tls.key"]).not.toBe(operator["tls.key"]);
  expect(backup["ca.crt"]).toBe(operator["ca.crt"]);
});
test("a deleted backup Secret is created again without a restart", async () => {
  const { podsCreated } = simulation.environment;
  simulation.objects.delete("secrets", "x-kvorum-backup");
  await simulation.runUntil(
    "the Secret exists",
    () => simulation.objects.find("secrets", "x-kvorum-backup") !== undefined,
  );
  expect(simulation.environment.podsCreated).toBe(podsCreated);
});
