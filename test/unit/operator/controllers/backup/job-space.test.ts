import { afterEach, beforeEach, expect, test } from "vitest";
import { EtcdBackupController } from "#/operator/controllers/backup/etcd-backup-controller.ts";
import { observeClusterDeletion } from "#/operator/controllers/cluster/observe/observe-deletion.ts";
import { observeSeedRestore } from "#/operator/controllers/cluster/observe/observe-seed-restore.ts";
import { EtcdRestoreController } from "#/operator/controllers/restore/etcd-restore-controller.ts";
import { fetchSpace, rehearsalSpace, uploadSpace } from "#/operator/plan/backup/job-space.ts";
import { rehearsalJob } from "#/operator/resources/backup/rehearsal-job.ts";
import { snapshotJob } from "#/operator/resources/jobs/snapshot-job.ts";
import type { Job } from "#/operator/resources/kubernetes-objects.ts";
import { restoreJob } from "#/operator/resources/restore/restore-job.ts";
import type { EtcdClusterStatus } from "#/operator/types/cluster/etcd-cluster-status.ts";
import { comparisonBackupName } from "#/operator/types/names.ts";
import type { EtcdRestoreSpecInput } from "#/operator/types/restore/etcd-restore.ts";
import type { EtcdBackupStoreSpecInput } from "#/operator/types/store/etcd-backup-store.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdCluster,
  etcdRestore,
} from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import { ControllerFixture, healthyStatus, successfulUpload } from "./controller-fixture.ts";

const GIB = 2 ** 30;
const SIZES = { sizeBytes: GIB, uncompressedBytes: 5 * GIB };
const limit = (size: string) => ({ resources: { limits: { "ephemeral-storage": size } } });

let fixture: ControllerFixture;
beforeEach(async () => {
  fixture = await ControllerFixture.start();
  const status = healthyStatus() as EtcdClusterStatus;
  const members = status.members?.map((member) => ({ ...member, dbSizeBytes: 6 * GIB, dbSizeInUseBytes: 5 * GIB }));
  await fixture.put("clusters", { ...etcdCluster(), status: { ...status, members } } as never);
});
afterEach(() => fixture.stop());

const driveBackup = () => fixture.drive(new EtcdBackupController(fixture.dependencies), "ns/b");
const onlyPod = () => (fixture.get("jobs", fixture.names("jobs").join()) as unknown as Job).spec.template.spec;
const scratchOf = (storage: string) => ({
  ephemeral: { volumeClaimTemplate: { spec: { resources: { requests: { storage } } } } },
});

async function backUp(store: EtcdBackupStoreSpecInput): Promise<void> {
  await fixture.put("stores", etcdBackupStore({ ...BUCKET, ...store }));
  await fixture.put("backups", etcdBackup());
  await driveBackup();
}

async function restore(store: EtcdBackupStoreSpecInput, spec: Partial<EtcdRestoreSpecInput>): Promise<void> {
  await fixture.put("stores", etcdBackupStore({ ...BUCKET, ...store }));
  await fixture.put("backups", { ...etcdBackup(), status: { phase: "Verified", key: "k", ...SIZES } } as never);
  await fixture.put("restores", etcdRestore({ template: { storage: { size: "20Gi" } }, ...spec }));
  await fixture.drive(new EtcdRestoreController(fixture.dependencies), "ns/r");
}

test("a backup gets a scratch volume with the inherited labels, and releases it as soon as it has finished", async () => {
  const metadata = { labels: { team: "a" } };
  await backUp({
    compression: "Zstd",
    jobs: { ...limit("1Gi"), scratch: { storageClassName: "fast" }, inheritedMetadata: metadata },
  });
  const { volumes, containers } = onlyPod();
  expect(volumes.at(-1)).toMatchObject(scratchOf("16Gi"));
  expect(volumes.at(-1)).toMatchObject({
    ephemeral: { volumeClaimTemplate: { metadata, spec: { storageClassName: "fast" } } },
  });
  expect(containers[0]?.command).toContain("--compression=zstd");
  await fixture.addFinishedJobPod("b-upload", { ...successfulUpload("b", "uid"), ...SIZES });
  await fixture.finishJob("b-upload", "Complete");
  await driveBackup();
  expect(fixture.status("backups", "b")).toMatchObject({ phase: "Verified", ...SIZES });
  expect(fixture.harness.kube.writes).toContainEqual(expect.objectContaining({ verb: "delete", name: "b-upload" }));
});

test.each([
  [{}, "4Gi"],
  [{ size: "1Gi" }, "1Gi"],
])("with scratch %j, the Job of a small snapshot claims %s", (scratch, size) => {
  const [store, cluster] = [etcdBackupStore({ ...BUCKET, jobs: { scratch } }), etcdCluster()];
  const space = fetchSpace(store, "restore", { sizeBytes: 20_000 }, cluster);
  const job = snapshotJob(restoreJob(cluster, { store, key: "k" }, PLATFORM), store, space);
  expect(job.spec.template.spec.volumes.at(-1)).toMatchObject(scratchOf(size));
});

test("a Job with a scratch volume has an unmounted emptyDir, for which the cluster autoscaler keeps its node", async () => {
  await backUp({ jobs: { scratch: {} } });
  const { volumes, containers } = onlyPod();
  expect(volumes).toContainEqual({ name: "tmp", emptyDir: {} });
  expect(containers.flatMap(({ volumeMounts }) => volumeMounts.map(({ name }) => name))).not.toContain("tmp");
});

test.each([
  [{ jobs: limit("4607Mi") }, /at least 4.*limit is 4607Mi: set spec.jobs.scratch.* to 8Gi$/],
  [{ jobs: limit("8Gi"), encryption: { keySecretRef: { name: "k" } } }, /at least 9/],
  [{ jobs: { scratch: { size: "4Gi" } } }, /scratch.size .* is 4Gi: remove that field/],
])("a backup that cannot fit %j fails without a Job", async (store, message) => {
  await backUp(store);
  expect(fixture.condition("backups", "b", "Failed")).toBe("True NoSpace");
  expect(fixture.status("backups", "b")["message"]).toMatch(message);
  expect(fixture.names("jobs")).toEqual([]);
});

test("a backup whose rows may just fit runs on ephemeral storage", async () => {
  await backUp({ jobs: limit("4608Mi") });
  expect(onlyPod().volumes).toContainEqual({ name: "tmp", emptyDir: {} });
});

test.each([
  [{ jobs: limit("5Gi") }, {}, /at least 6Gi.*spec.jobs.scratch/],
  [{}, { template: { storage: { size: "20Gi" }, ...limit("1Gi") } }, /limit is 1Gi/],
  [{ jobs: limit("5Gi") }, { clusterName: "x", inPlace: true }, /at least 6Gi/],
])("a restore that cannot fit %j with %j fails before it creates anything", async (store, spec, message) => {
  await restore(store, spec);
  expect(fixture.condition("restores", "r", "Failed")).toBe("True NoSpace");
  expect(fixture.status("restores", "r")["message"]).toMatch(message);
  expect([...fixture.names("jobs"), ...fixture.names("clusters")]).toEqual(["x"]);
});

test("the check before an in-place restore gets a volume for the stored file and its content", async () => {
  await restore({ jobs: { ...limit("1Gi"), scratch: {} } }, { clusterName: "x", inPlace: true });
  expect(onlyPod().volumes.at(-1)).toMatchObject(scratchOf("8Gi"));
});

test("a cluster that restores by itself learns the snapshot's size from the EtcdBackup", async () => {
  await restore({ jobs: limit("1Gi") }, {});
  const cluster = etcdCluster({ bootstrap: { restore: { storeRef: etcdBackup().spec.storeRef, key: "k" } } });
  expect((await observeSeedRestore(fixture.dependencies, cluster))?.problem).toMatch(/at least 6Gi/);
});

test("a restore of an unknown size gets a volume for the largest snapshot that fits its cluster", () => {
  const [store, cluster] = [etcdBackupStore({ ...BUCKET, jobs: { scratch: {} } }), etcdCluster()];
  const job = snapshotJob(
    restoreJob(cluster, { store, key: "k" }, PLATFORM),
    store,
    fetchSpace(store, "restore", {}, cluster),
  );
  const { volumes, containers } = job.spec.template.spec;
  expect(volumes.filter((volume) => "ephemeral" in volume)).toMatchObject([scratchOf("13Gi")]);
  expect(containers[0]?.volumeMounts).toContainEqual({
    name: "scratch",
    subPath: "fetched",
    mountPath: "/var/lib/kvorum-fetched",
    readOnly: true,
  });
});

test.each([
  ["a stopped member's volume", { member: "x-0", fromVolume: true }, 13],
  ["the archive", { fromArchive: {} }, 76],
])("a backup from %s is sized without a running member", (_, spec, gibibytes) => {
  const earlier = { ...etcdBackup(), status: { sizeBytes: GIB, uncompressedBytes: 20 * GIB } };
  expect(uploadSpace(etcdBackupStore(BUCKET), etcdBackup(spec), etcdCluster(), [earlier])).toMatchObject({
    minBytes: 0,
    volumeBytes: gibibytes * GIB,
  });
});

test.each([
  [{}, 7],
  [{ resources: { limits: { memory: "1Gi" } } }, 7],
  [limit("6Gi"), 6],
  [limit("8Gi"), 8],
])("with spec.jobs %j, the check before an in-place restore has no more space than the restore", async (jobs, gib) => {
  const { metadata, ...cluster } = etcdCluster(limit("7Gi"));
  await fixture.put("clusters", { ...cluster, metadata: { ...metadata, name: "z", uid: "uid-of-z" } });
  await restore({ jobs }, { clusterName: "z", inPlace: true });
  expect(onlyPod().containers[0]?.env).toContainEqual({ name: "KVORUM_SPACE_LIMIT", value: String(gib * GIB) });
});

test.each([
  ["Unschedulable", "Unreadable"],
  ["JobNotStarted", "Unreadable"],
  ["StoreRefused", "Failed"],
])("a deletion counts a volume's backup that failed with %s as %s", async (reason, state) => {
  const { metadata, ...cluster } = etcdCluster();
  const backup = etcdBackup({ member: "x-0", fromVolume: true }, comparisonBackupName("x", metadata.uid, 0));
  const status = { phase: "Failed", conditions: [{ type: "Failed", status: "True", reason }] };
  await fixture.put("backups", { ...backup, status } as never);
  const deleted = { ...cluster, metadata: { ...metadata, deletionTimestamp: "2026-01-01T00:00:00Z" } };
  const deletion = await observeClusterDeletion(fixture.dependencies, deleted, { claims: [{ ordinal: 0 }] } as never);
  expect(deletion?.volumeBackups).toMatchObject([{ state }]);
});

test.each([
  [{}, undefined, undefined],
  [limit("4Gi"), "4Gi", 4 * GIB],
])("with spec.jobs %j, a rehearsal does not inherit the members' ephemeral-storage limit", (jobs, size, bytes) => {
  const [store, cluster, backup] = [etcdBackupStore({ ...BUCKET, jobs }), etcdCluster(limit("1Gi")), etcdBackup()];
  const inputs = { schedule: etcdBackupSchedule(), cluster, store, backup, archive: { clusterId: "c1", revision: 1 } };
  const { initContainers = [], containers } = rehearsalJob(inputs, PLATFORM).spec.template.spec;
  const limits = [...initContainers, ...containers].map(({ resources }) => resources?.limits?.["ephemeral-storage"]);
  expect(limits).toEqual([size, size, undefined]);
  expect(rehearsalSpace(store, backup, GIB).limitBytes).toBe(bytes);
});

test("a restore creates a cluster that requests too small a volume, because the volume may be larger", async () => {
  await restore({}, { template: { storage: { size: "8Gi" }, server: { quotaBackendBytes: "4Gi" } } });
  expect(fixture.names("clusters")).toHaveLength(2);
});
