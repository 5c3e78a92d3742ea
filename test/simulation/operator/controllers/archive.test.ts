import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "../../../../operator/types/condition.ts";
import { etcdBackup, etcdBackupSchedule, etcdBackupStore, VOLUME } from "../../../support/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { healthyCluster } from "./situations.ts";

let simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
  await healthyCluster(simulation);
});
afterEach(() => simulation.stop());

const schedule = () => simulation.objects.get("schedules", "h").status;
const archiving = () => findCondition(schedule().conditions, "Archiving");
const backups = () => simulation.objects.list("backups");
const hasArchiver = () => simulation.objects.find("deployments", "h-archiver") !== undefined;

/** A running archiver's pod, which reports this state. */
async function reports(archive, more = {}) {
  if (!simulation.objects.find("pods", "archiver")) {
    const { metadata } = simulation.objects.get("deployments", "h-archiver").spec.template;
    simulation.objects.create("pods", {
      kind: "Pod",
      metadata: { ...metadata, name: "archiver" },
      spec: { containers: [] },
    });
    simulation.objects.setStatus("pods", "archiver", { podIP: "10.9.9.9" });
  }
  simulation.members.archiverState = {
    archive: { clusterID: simulation.cluster().status.clusterID, ...archive },
    ...more,
  };
  await simulation.lives();
}

async function archives(spec = {}) {
  simulation.objects.create("schedules", etcdBackupSchedule({ schedule: "@yearly", archive: {}, ...spec }));
  await simulation.lives();
}

test("an archive without a backup gets one out of turn, and at most one in 15 minutes", async () => {
  await archives();
  expect(archiving().reason).toBe("ArchiverNotRunning");
  await reports({}, { backupCause: "a gap" });
  await simulation.after(0.005);
  expect([backups().length, archiving().reason]).toEqual([1, "WaitingForBackup"]);
  await simulation.after(0.006);
  expect(backups()).toHaveLength(2);
  await reports({ recoverableFrom: "2026-11-01T10:00:00Z", revision: 9, lagSeconds: 1 });
  expect([archiving().status, schedule().archive.revision]).toEqual(["True", 9]);
});

test("the archiver goes while the cluster is hibernated, and with the field", async () => {
  await archives();
  await simulation.lives({ replicas: 0 });
  expect([hasArchiver(), archiving().reason, schedule().archive.lagSeconds]).toEqual([false, "Hibernated", undefined]);
  await simulation.lives({ replicas: 3 });
  expect(hasArchiver()).toBe(true);
  simulation.objects.patch("schedules", "h", { spec: { archive: null } });
  await simulation.lives();
  expect([hasArchiver(), archiving(), schedule().archive]).toEqual([false, undefined, undefined]);
});

test("a volume that only one node can mount is refused", async () => {
  simulation.objects.create("stores", etcdBackupStore(VOLUME, "v"));
  simulation.objects.create("claims", {
    kind: "PersistentVolumeClaim",
    metadata: { name: "backups" },
    spec: { accessModes: ["ReadWriteOnce"] },
  });
  await archives({ storeRef: { name: "v" } });
  expect([hasArchiver(), archiving().reason]).toEqual([false, "StoreNotShared"]);
});

test("a backup from the archive needs no cluster, and never counts as the cluster's last backup", async () => {
  simulation.objects.create("backups", etcdBackup({ fromArchive: { revision: 3 } }));
  simulation.objects.create("backups", etcdBackup({ clusterRef: { name: "gone" }, fromArchive: {} }, "other"));
  await simulation.lives();
  const { command } = simulation.objects.get("jobs", "b-upload").spec.template.spec.containers[0];
  expect(command).toContain('--from-archive={"revision":3}');
  expect(backups().map(({ status }) => status.phase)).toEqual(["Verified", "Verified"]);
  expect(simulation.cluster().status.lastBackup).toBeUndefined();
});
