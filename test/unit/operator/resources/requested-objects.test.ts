import { expect, test } from "vitest";
import { finalBackup, scheduledBackup } from "#/operator/resources/backup/requested-backup.ts";
import { restoredCluster } from "#/operator/resources/restore/restored-cluster.ts";
import { ANNOTATIONS, LABELS } from "#/operator/types/names.ts";
import { etcdBackupSchedule, etcdCluster, etcdRestore } from "#/test/support/operator/operator-objects.ts";

const AT_NINE = Date.UTC(2026, 10, 21, 9);
const SNAPSHOT = { storeRef: { name: "s" }, key: "u/a.db", sha256: "0".repeat(64) };

test("the same scheduled time gives the same backup, and another time gives another name", () => {
  const schedule = etcdBackupSchedule();
  expect(scheduledBackup(schedule, AT_NINE)).toEqual(scheduledBackup(schedule, AT_NINE));
  expect(scheduledBackup(schedule, AT_NINE).metadata.name).toBe("h-20261121090000");
  expect(scheduledBackup(schedule, AT_NINE + 60_000).metadata.name).toBe("h-20261121090100");
});

test("a scheduled backup records its schedule and time, and only the retention deletes its snapshot", () => {
  const { metadata, spec } = scheduledBackup(etcdBackupSchedule(), AT_NINE);
  expect(metadata.labels[LABELS.schedule]).toBe("h");
  expect(metadata.annotations?.[ANNOTATIONS.scheduledFor]).toBe("2026-11-21T09:00:00Z");
  expect(spec).toEqual({ clusterRef: { name: "x" }, storeRef: { name: "s" }, deletionPolicy: "Expire" });
});

test("the final backup uses the store in the spec, outlives its cluster, and retains its snapshot", () => {
  const cluster = etcdCluster({ deletionPolicy: "SnapshotThenDelete", finalBackup: { storeRef: { name: "s" } } });
  const backup = finalBackup(cluster, 1, "Final");
  expect(backup?.spec).toEqual({
    clusterRef: { name: "x" },
    member: "x-1",
    fromVolume: true,
    storeRef: { name: "s" },
    deletionPolicy: "Retain",
  });
  expect(backup?.metadata).not.toHaveProperty("ownerReferences");
  expect(finalBackup(etcdCluster(), 1, "Final")).toBeUndefined();
});

test("a restored cluster follows the template, and bootstraps from the snapshot", () => {
  const { metadata, spec } = restoredCluster(etcdRestore({ template: { replicas: 5 } }), SNAPSHOT);
  expect(metadata).toMatchObject({ name: "y", namespace: "ns", annotations: { [ANNOTATIONS.restoreUid]: "uid-of-r" } });
  expect(metadata).not.toHaveProperty("ownerReferences");
  expect(spec).toMatchObject({ replicas: 5, storage: { size: "10Gi" }, bootstrap: { restore: SNAPSHOT } });
});

test("a snapshot without a known checksum is restored without one", () => {
  const { spec } = restoredCluster(etcdRestore(), { storeRef: { name: "s" }, key: "foreign.db" });
  expect(spec.bootstrap.restore).toEqual({ storeRef: { name: "s" }, key: "foreign.db" });
});
