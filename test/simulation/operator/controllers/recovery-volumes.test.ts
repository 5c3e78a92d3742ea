import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import type { EtcdBackup } from "#/operator/types/backup/etcd-backup.ts";
import { Simulation } from "./simulation.ts";
import {
  requestRecovery,
  createHealthyCluster,
  isClusterHealthy,
  leaveEntryUnapplied,
  loseQuorumByCrash,
} from "./scenarios.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
  await loseQuorumByCrash(simulation);
});
afterEach(() => simulation.stop());

const condition = (type: string) => findCondition(simulation.cluster().status?.conditions, type);
const volumeBackups = () =>
  (simulation.objects.list("backups") as unknown as EtcdBackup[]).filter(({ spec }) => spec.fromVolume === true);
const waitUntilHealthy = () => simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));

test("a recovery backs up a crashing member's volume after its pod is deleted and before the restore, and skips an empty volume", async () => {
  requestRecovery(simulation);
  await waitUntilHealthy();
  expect(volumeBackups()).toMatchObject([{ spec: { member: "x-1" }, status: { phase: "Verified", member: "x-1" } }]);
  const order = [/^deleted Pod x-1$/, /^added Job .*-v1-upload$/, /-v1-upload is complete$/, /^added Job x-restore$/];
  const positions = order.map((pattern) => simulation.trace.findLastIndex((entry) => pattern.test(entry)));
  expect(positions).not.toContain(-1);
  expect(positions).toEqual(positions.toSorted((a, b) => a - b));
  expect(simulation.cluster().status?.lastBackup).toBeUndefined();
});

test.each([
  ["its volume", undefined, /-v2\/snapshot\.db$/],
  ["the running member, if the volume cannot be read", "VolumeUnreadable", /-2\/snapshot\.db$/],
] as const)(
  "a survivor with an unapplied entry in its WAL is restored from the backup of %s",
  async (_, failure, key) => {
    leaveEntryUnapplied(simulation, "x-2");
    simulation.environment.jobs.volumeFailure = failure;
    requestRecovery(simulation);
    const restoreJobs: string[] = [];
    simulation.kube.store.onChange(({ object }) => {
      if (object.kind === "Job" && object.metadata.name === "x-restore") restoreJobs.push(JSON.stringify(object));
    });
    await waitUntilHealthy();
    const fetchedKeys = new Set(restoreJobs.map((job) => /"--key=([^"]+)"/.exec(job)?.[1]));
    expect([...fetchedKeys]).toEqual([expect.stringMatching(key)]);
  },
);

test("reports an unreadable volume, and completes the recovery", async () => {
  const events: object[] = [];
  simulation.kube.store.onChange(({ object }) => void (object.kind === "Event" && events.push(object)));
  simulation.environment.jobs.volumeFailure = "VolumeUnreadable";
  requestRecovery(simulation);
  await waitUntilHealthy();
  expect(volumeBackups()).toMatchObject([{ spec: { member: "x-1" }, status: { phase: "Failed" } }]);
  expect(events).toContainEqual(
    expect.objectContaining({
      reason: "VolumeNotBackedUp",
      regarding: expect.objectContaining({ kind: "EtcdCluster" }) as object,
      note: expect.stringMatching(/the volume of x-1 .*block 7 is bad/) as string,
    }),
  );
});

test("if the store rejects a volume's backup, the recovery waits for a person, and then keeps that volume", async () => {
  const { uid } = simulation.objects.get("claims", "data-x-1").metadata;
  simulation.environment.jobs.volumeFailure = "StoreRefused";
  requestRecovery(simulation);
  await simulation.runUntil("it is blocked", () => condition("Progressing")?.reason === "RecoveryBlocked");
  expect([...simulation.objectNamesByUid.values()]).not.toContain("Job x-restore");
  simulation.objects.patch("clusters", "x", { spec: { recovery: { insteadOf: "x-1" } } });
  await simulation.runUntil(
    "it has three voters",
    () => simulation.cluster().status?.voters === 3 && condition("Ready")?.status === "True",
  );
  expect(volumeBackups()).toMatchObject([{ spec: { member: "x-1" }, status: { phase: "Failed" } }]);
  expect(simulation.objects.get("claims", "data-x-1").metadata.uid).toBe(uid);
  expect(condition("VolumesKept")?.message).toContain("data-x-1");
});
