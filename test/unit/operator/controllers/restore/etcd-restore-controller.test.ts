import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { JobError } from "#/operator/backup/job/job-error.ts";
import type { JobErrorCode } from "#/operator/types/jobs/job-error-code.ts";
import { failedResult } from "#/operator/backup/job/job-result.ts";
import type { ControllerDependencies } from "#/operator/controllers/controller-dependencies.ts";
import { EtcdRestoreController } from "#/operator/controllers/restore/etcd-restore-controller.ts";
import type { EtcdRestoreSpecInput } from "#/operator/types/restore/etcd-restore.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupStore,
  etcdCluster,
  etcdRestore,
} from "#/test/support/operator/operator-objects.ts";
import type { JsonObject } from "#/test/support/fake-kube/json-object.ts";
import { ControllerFixture } from "../backup/controller-fixture.ts";

const KEY = "ns/x/u/b/snapshot.db";
const SHA256 = "ab".repeat(32);

let fixture: ControllerFixture;
beforeEach(async () => {
  fixture = await ControllerFixture.start();
});
afterEach(() => fixture.stop());

const createController = (dependencies: ControllerDependencies) => new EtcdRestoreController(dependencies);
const reconcileUntilSettled = () => fixture.drive(createController(fixture.dependencies), "ns/r");
const status = () => fixture.status("restores", "r");
/** Returns the API writes to objects other than EtcdRestores and events. */
const otherWrites = () => fixture.harness.kube.writes.filter(({ resource }) => !/etcdrestores|events/.test(resource));
const message = () => String(status()["message"]);
const condition = (type: string) => fixture.condition("restores", "r", type);

async function createStoredBackup(overrides: JsonObject = {}): Promise<void> {
  await fixture.put("stores", etcdBackupStore(BUCKET));
  const backupStatus = { phase: "Verified", key: KEY, sha256: SHA256, revision: 900, clusterID: "cdf8", ...overrides };
  await fixture.put("backups", { ...etcdBackup(), status: backupStatus } as never);
}

async function createRestore(spec: Partial<EtcdRestoreSpecInput> = {}): Promise<void> {
  await fixture.put("restores", etcdRestore(spec));
}

/**
 * Adds a pod with the given container state to the Job that restores the first member's volume. Creates the Job if
 * needed.
 */
async function addRestorePod(container: JsonObject): Promise<void> {
  if (!fixture.find("jobs", "y-restore"))
    await fixture.put("jobs", restoreJob(fixture.get("clusters", "y").metadata.uid) as never);
  await fixture.addJobPod("y-restore", container);
}

function restoreJob(clusterUid: string): JsonObject {
  const labels = { "app.kubernetes.io/managed-by": "kvorum-operator", "kvorum.io/cluster": "y" };
  const owner = { apiVersion: "kvorum.io/v1alpha1", kind: "EtcdCluster", name: "y", uid: clusterUid };
  const metadata = { name: "y-restore", labels, ownerReferences: [owner] };
  return { apiVersion: "batch/v1", kind: "Job", metadata, spec: { template: {} } };
}

/** Creates the first member's PVC, with the annotations that mark its volume as restored. */
async function createRestoredClaim(revision: number): Promise<void> {
  await fixture.put("claims", {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: {
      name: "data-y-0",
      labels: {
        "app.kubernetes.io/managed-by": "kvorum-operator",
        "kvorum.io/cluster": "y",
        "kvorum.io/cluster-uid": fixture.get("clusters", "y").metadata.uid,
      },
      annotations: {
        "kvorum.io/restored-for": fixture.get("clusters", "y").metadata.uid,
        "kvorum.io/restored-revision": String(revision),
      },
    },
  } as never);
}

const failedContainer = (code: JobErrorCode, text: string): JsonObject => ({
  terminated: { exitCode: 2, message: `${JSON.stringify(failedResult(new JobError(code, text)))}\n` },
});

async function setClusterStatus(
  overrides: JsonObject,
  conditions: Readonly<Record<string, string>> = {},
): Promise<void> {
  fixture.setStatus("clusters", "y", {
    observedGeneration: fixture.get("clusters", "y").metadata.generation,
    ...overrides,
    conditions: Object.entries(conditions).map(([type, text]) => {
      const [value, reason, ...messageWords] = text.split(" ");
      return {
        type,
        status: value,
        reason,
        message: messageWords.join(" "),
        lastTransitionTime: "2026-11-01T10:00:00Z",
      };
    }),
  });
  await fixture.waitForCaches();
}

describe("a restore", () => {
  test("the status shows the progress of the restore Job, until the volume is restored", async () => {
    await createStoredBackup();
    await createRestore();
    await reconcileUntilSettled();
    await addRestorePod({ running: {} });
    const progress = { step: "Restoring", doneBytes: 2048 };
    await fixture.patch("jobs", "y-restore", {
      metadata: { annotations: { "kvorum.io/progress": JSON.stringify(progress) } },
    });
    await reconcileUntilSettled();
    expect(status()["progress"]).toEqual(progress);
    expect(message()).toMatch(/; restoring: 2 KiB processed$/);
    await createRestoredClaim(900);
    await reconcileUntilSettled();
    expect(status()["progress"]).toBeUndefined();
  });

  test("a restore creates the cluster from the backup and tracks it until all members are ready", async () => {
    await createStoredBackup();
    await createRestore({ template: { replicas: 3, storage: { size: "2Gi" } } });
    await reconcileUntilSettled();
    expect(fixture.get("clusters", "y")).toMatchObject({
      metadata: {
        labels: { "kvorum.io/restore": "r" },
        annotations: { "kvorum.io/restore-uid": fixture.get("restores", "r").metadata.uid },
      },
      spec: {
        replicas: 3,
        storage: { size: "2Gi" },
        bootstrap: { restore: { storeRef: { name: "s" }, key: KEY, sha256: SHA256 } },
      },
    });
    expect(status()).toMatchObject({
      phase: "Fetching",
      clusterUID: fixture.get("clusters", "y").metadata.uid,
      snapshot: { storeRef: { name: "s" }, key: KEY, sha256: SHA256, revision: 900, clusterID: "cdf8" },
    });
    await addRestorePod({ running: {} });
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Fetching");
    await createRestoredClaim(900);
    await reconcileUntilSettled();
    expect(status()).toMatchObject({ phase: "Seeding", restoredRevision: 900 });
    await setClusterStatus(
      { clusterID: "aa", readyReplicas: 1, voters: 1 },
      { Available: "True ClusterAvailable", Progressing: "True ScalingUp y-1 joins" },
    );
    await reconcileUntilSettled();
    expect(status()).toMatchObject({
      phase: "Joining",
      message: expect.stringContaining("y: 1 of 3 members are ready (y-1 joins) (since "),
    });
    expect(condition("Complete")).toBe("False Joining");
    await setClusterStatus({ clusterID: "aa", readyReplicas: 3, voters: 3 }, { Available: "True ClusterAvailable" });
    await reconcileUntilSettled();
    expect(status()).toMatchObject({
      phase: "Completed",
      restoredRevision: 900,
      message: "EtcdCluster y is available with revision 900",
    });
    expect(condition("Complete")).toBe("True RestoreCompleted");
    expect(await fixture.reasons()).toEqual(["RestoreStarted", "RestoreCompleted"]);
    const before = fixture.writes;
    await reconcileUntilSettled();
    expect(fixture.writes).toBe(before);
  });

  test("a restore accepts any snapshot in a store, and reads its revision from the restored PVC", async () => {
    await fixture.put("stores", etcdBackupStore(BUCKET));
    await createRestore({ source: { snapshot: { storeRef: { name: "s" }, key: "from-etcd.db" } } });
    await reconcileUntilSettled();
    expect(fixture.get("clusters", "y")["spec"]).toMatchObject({
      bootstrap: { restore: { storeRef: { name: "s" }, key: "from-etcd.db" } },
    });
    await createRestoredClaim(4711);
    await reconcileUntilSettled();
    expect(status()["restoredRevision"]).toBe(4711);
    await fixture.delete("claims", "data-y-0");
    await setClusterStatus({ clusterID: "aa", readyReplicas: 3, voters: 3 }, { Available: "True ClusterAvailable" });
    await reconcileUntilSettled();
    expect(status()).toMatchObject({ phase: "Completed", restoredRevision: 4711 });
  });

  test("a restore finds the newest backup of a cluster from another Kubernetes cluster, and reports which backup it chose", async () => {
    await fixture.put("stores", etcdBackupStore(BUCKET));
    const latest = { storeRef: { name: "s" }, clusterName: "old", namespace: "prod" };
    await createRestore({ source: { latest } });
    await reconcileUntilSettled();
    const [job = ""] = fixture.names("jobs");
    expect(job).toMatch(/^r-find-/);
    expect(JSON.stringify(fixture.get("jobs", job)["spec"])).toContain('"--namespace=prod","--cluster=old"');
    expect(condition("Complete")).toBe("False SearchingBackup");
    expect(fixture.names("clusters")).toEqual([]);
    const found = {
      key: KEY,
      sha256: SHA256,
      revision: 900,
      clusterID: "cdf8",
      clusterUID: "u",
      completedAt: "T",
    };
    await fixture.addFinishedJobPod(job, { ok: true, command: "backup-find", ...found });
    await fixture.finishJob(job, "Complete");
    await reconcileUntilSettled();
    expect(fixture.get("clusters", "y")["spec"]).toMatchObject({
      bootstrap: { restore: { key: KEY, sha256: SHA256 } },
    });
    expect(status()["snapshot"]).toMatchObject({ key: KEY, revision: 900 });
    const foundEvent = (await fixture.events()).find((event) => event.startsWith("BackupFound"));
    expect(foundEvent).toContain(`the latest backup is ${KEY} with revision 900, completed at T`);
  });

  test("a restore repeats the search if the Job's result is lost, and fails with the Job's message if there is no backup", async () => {
    await fixture.put("stores", etcdBackupStore(BUCKET));
    await createRestore({ source: { latest: { storeRef: { name: "s" } } } });
    await reconcileUntilSettled();
    const [job = ""] = fixture.names("jobs");
    const { uid } = fixture.get("jobs", job).metadata;
    await fixture.finishJob(job, "Complete");
    fixture.harness.clock.advance(11_000);
    await reconcileUntilSettled();
    expect(fixture.get("jobs", job).metadata.uid).not.toBe(uid);
    await fixture.addFinishedJobPod(
      job,
      failedResult(new JobError("BackupNotFound", "there is no backup of EtcdCluster y")),
    );
    await reconcileUntilSettled();
    expect(condition("Failed")).toBe("True BackupNotFound");
    expect(message()).toContain("there is no backup of EtcdCluster y");
  });

  test("a restore waits for a backup that is still running, and reports that it is waiting", async () => {
    await createStoredBackup({ phase: "Running", message: "the Job runs" });
    await createRestore();
    await reconcileUntilSettled();
    expect(condition("Complete")).toBe("False BackupNotComplete");
    expect(message()).toContain("EtcdBackup b is not complete yet: the Job runs (since ");
    fixture.setStatus("backups", "b", { phase: "Verified", key: KEY });
    await fixture.waitForCaches();
    await reconcileUntilSettled();
    expect(fixture.names("clusters")).toEqual(["y"]);
  });

  test("a restore waits briefly for a backup and a store that are applied together with it", async () => {
    await createRestore();
    await reconcileUntilSettled();
    expect(condition("Complete")).toBe("False BackupNotFound");
    fixture.harness.clock.advance(20_000);
    await createStoredBackup();
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Fetching");
  });

  test("a restore continues if the backup is deleted after its snapshot was resolved", async () => {
    await createStoredBackup();
    await createRestore();
    const controller = createController(fixture.dependencies);
    for (let step = 0; step < 2; step++) await controller.reconcile("ns/r");
    await fixture.delete("backups", "b");
    await reconcileUntilSettled();
    expect(fixture.get("clusters", "y")["spec"]).toMatchObject({ bootstrap: { restore: { key: KEY } } });
  });
});

describe("a restore that cannot create its cluster", () => {
  test.each<readonly [what: string, reason: string, expectedMessage: string, arrange: () => Promise<unknown>]>([
    [
      "the restore fails without side effects if the backup does not exist",
      "BackupNotFound",
      "EtcdBackup b does not exist in namespace ns: create it, then create another EtcdRestore",
      () => fixture.put("stores", etcdBackupStore(BUCKET)),
    ],
    [
      "the restore fails without side effects if the store does not exist",
      "StoreNotFound",
      "EtcdBackupStore s does not exist in namespace ns",
      () => fixture.put("backups", { ...etcdBackup(), status: { phase: "Verified", key: KEY } } as never),
    ],
    [
      "the restore fails without side effects if the backup failed",
      "BackupFailed",
      "EtcdBackup b failed, so there is nothing to restore: no store",
      () => createStoredBackup({ phase: "Failed", message: "no store" }),
    ],
    [
      "the restore fails without side effects if a cluster with that name exists",
      "ClusterExists",
      "EtcdCluster y already exists and was not created by this restore",
      async () => {
        await createStoredBackup();
        await fixture.put("clusters", etcdCluster({}, "y"));
      },
    ],
    [
      "the restore fails without side effects if PVCs of an earlier cluster remain",
      "ClaimsExist",
      "data-y-0, data-y-1: retained from an earlier EtcdCluster y, and left unchanged",
      async () => {
        await createStoredBackup();
        for (const name of ["data-y-1", "data-y-0"]) {
          const labels = {
            "app.kubernetes.io/managed-by": "kvorum-operator",
            "kvorum.io/cluster": "y",
            "kvorum.io/cluster-uid": "earlier",
          };
          await fixture.put("claims", {
            apiVersion: "v1",
            kind: "PersistentVolumeClaim",
            metadata: { name, labels },
          } as never);
        }
      },
    ],
  ])("%s", async (_label, reason, expectedMessage, arrange) => {
    await arrange();
    await createRestore();
    const before = otherWrites().length;
    await reconcileUntilSettled();
    fixture.harness.clock.advance(31_000);
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Failed");
    expect(condition("Failed")).toBe(`True ${reason}`);
    expect(condition("Complete")).toBe("False RestoreFailed");
    expect(message()).toContain(expectedMessage);
    expect(otherWrites()).toHaveLength(before);
    expect(await fixture.reasons()).toEqual(["RestoreStarted", "RestoreFailed"]);
  });

  test("the restore fails without side effects if the template has no members", async () => {
    await createStoredBackup();
    await createRestore({ template: { replicas: 0 } });
    await reconcileUntilSettled();
    expect(condition("Failed")).toBe("True NoMembers");
    expect(otherWrites()).toEqual([]);
  });

  test("the restore fails with the API server's message if the template is invalid", async () => {
    await createStoredBackup();
    await createRestore();
    const body = JSON.stringify({ kind: "Status", reason: "Invalid", message: "spec.storage.size: no" });
    fixture.harness.kube.fail(({ verb, resource }) =>
      verb === "create" && resource.endsWith("etcdclusters") ? { kind: "status", code: 422, body } : undefined,
    );
    await reconcileUntilSettled();
    expect(condition("Failed")).toBe("True ClusterRefused");
    expect(message()).toContain("spec.storage.size: no");
  });

  test("the restore retries if creating the cluster is forbidden, because a quota may change", async () => {
    await createStoredBackup();
    await createRestore();
    fixture.harness.kube.fail(({ verb, resource }) =>
      verb === "create" && resource.endsWith("etcdclusters")
        ? { kind: "status", code: 403, reason: "Forbidden" }
        : undefined,
    );
    await reconcileUntilSettled();
    expect(condition("Complete")).toBe("False ClusterRefused");
    fixture.harness.kube.heal();
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Fetching");
  });
});

describe("a restore whose cluster has been created", () => {
  beforeEach(async () => {
    await createStoredBackup();
    await createRestore();
    await reconcileUntilSettled();
  });

  test.each<readonly [code: JobErrorCode, jobMessage: string]>([
    ["Damaged", "snapshot.db in s3://backups is corrupt: page 7; use another backup"],
    ["BackupNotFound", "snapshot.db does not exist in s3://backups; correct the key, or use another backup"],
    ["Foreign", "snapshot.db in s3://backups is another backup"],
    ["StoreRefused", "s3://backups refuses the access key"],
  ])("the restore fails with the message of the download Job: %s", async (code, jobMessage) => {
    await addRestorePod(failedContainer(code, jobMessage));
    await reconcileUntilSettled();
    expect(condition("Failed")).toBe(`True ${code}`);
    expect(message()).toBe(
      `${jobMessage}. EtcdCluster y was created for this restore and has no data: delete it and its PVCs, then create another EtcdRestore`,
    );
    expect(fixture.names("clusters")).toEqual(["y"]);
    expect((await fixture.events()).at(-1)).toContain(jobMessage);
  });

  test("the restore keeps retrying for an hour while the store does not respond", async () => {
    await addRestorePod(failedContainer("StoreUnreachable", "s3://backups does not respond"));
    await reconcileUntilSettled();
    expect(status()).toMatchObject({ phase: "Fetching" });
    expect(condition("Complete")).toBe("False StoreUnreachable");
    expect(message()).toContain("the Job y-restore is retrying the snapshot download: s3://backups does not respond");
    fixture.harness.clock.advance(3_600_000);
    await reconcileUntilSettled();
    expect(condition("Failed")).toBe("True StoreUnreachable");
  });

  test.each<readonly [what: string, container: JsonObject, expectedMessage: string]>([
    ["the image", { waiting: { reason: "ImagePullBackOff", message: "no such image" } }, "cannot start: no such image"],
    [
      "a Secret",
      { waiting: { reason: "CreateContainerConfigError", message: 'secret "keys" not found' } },
      'cannot start: secret "keys" not found',
    ],
    ["memory", { terminated: { exitCode: 137, reason: "OOMKilled" } }, "terminated with OOMKilled (exit code 137)"],
  ])("the status reports what the Job lacks: %s", async (_label, container, expectedMessage) => {
    await addRestorePod(container);
    await reconcileUntilSettled();
    expect(message()).toContain(expectedMessage);
    expect(status()["phase"]).toBe("Fetching");
  });

  test("a very long message is truncated and written only once", async () => {
    await addRestorePod(failedContainer("StoreUnreachable", "x".repeat(4000)));
    await reconcileUntilSettled();
    const before = fixture.writes;
    fixture.harness.clock.advance(60_000);
    await reconcileUntilSettled();
    expect(fixture.writes).toBe(before);
    expect(message().length).toBeLessThan(2100);
  });

  test("the restore fails if the first member's volume belongs to another cluster", async () => {
    await setClusterStatus({}, { Degraded: "True ForeignVolume y-0 has a volume of cluster u" });
    await reconcileUntilSettled();
    expect(condition("Failed")).toBe("True VolumeOccupied");
    expect(message()).toContain("y-0 has a volume of cluster u");
  });

  test("the restore fails if its cluster is deleted, and does not modify a new cluster with the same name", async () => {
    await fixture.delete("clusters", "y");
    await fixture.put("clusters", etcdCluster({}, "y"));
    await reconcileUntilSettled();
    expect(condition("Failed")).toBe("True ClusterDeleted");
    expect(fixture.get("clusters", "y").metadata.generation).toBe(1);
  });

  test("the restore is not complete until the cluster's status is current and shows it available with all voters", async () => {
    const allReady = { clusterID: "aa", readyReplicas: 3, voters: 3 };
    await setClusterStatus({ ...allReady, observedGeneration: 0 }, { Available: "True ClusterAvailable" });
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Joining");
    await setClusterStatus(allReady, { Available: "False QuorumLost" });
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Joining");
    await setClusterStatus({ ...allReady, voters: 2 }, { Available: "True ClusterAvailable" });
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Joining");
  });
});

describe("crashes, conflicts and name collisions", () => {
  test("after a crash, a restore recognizes the cluster that it has already created", async () => {
    await createStoredBackup();
    await createRestore();
    await fixture.crashAt("after-create-restored-cluster", createController, "ns/r");
    expect(status()).toMatchObject({ phase: "Fetching", clusterUID: fixture.get("clusters", "y").metadata.uid });
    const creates = fixture.harness.kube.callsOf("create").filter(({ resource }) => resource.endsWith("etcdclusters"));
    expect(creates).toHaveLength(1);
  });

  test("the Job of an earlier cluster with the same name is ignored", async () => {
    await fixture.put("jobs", restoreJob("earlier") as never);
    await fixture.addJobPod("y-restore", failedContainer("Damaged", "of long ago"));
    await createStoredBackup();
    await createRestore();
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Fetching");
    expect(message()).not.toContain("of long ago");
  });

  test("a cluster with the same name that another client created first is left unchanged", async () => {
    await createStoredBackup();
    await createRestore();
    const controller = createController(fixture.dependencies);
    for (let step = 0; step < 2; step++) await controller.reconcile("ns/r");
    await fixture.waitForCaches();
    // This cluster is not in the cache yet when the restore tries to create its own.
    const clusterTarget = {
      resource: "kvorum.io/v1alpha1/etcdclusters",
      apiVersion: "",
      namespace: "ns",
      name: "y",
      subresource: undefined,
    };
    fixture.harness.kube.store.create(clusterTarget, etcdCluster({}, "y") as never, {
      manager: "somebody",
      isStatus: false,
    });
    await controller.reconcile("ns/r");
    await reconcileUntilSettled();
    expect(condition("Failed")).toBe("True ClusterExists");
    expect(fixture.get("clusters", "y").metadata.generation).toBe(1);
  });

  test("a conflict on every write does not change the outcome", async () => {
    fixture.conflictOnce();
    await createStoredBackup();
    await createRestore();
    const { conflicts } = await reconcileUntilSettled();
    expect(conflicts).toBeGreaterThan(1);
    await createRestoredClaim(900);
    await setClusterStatus({ clusterID: "aa", readyReplicas: 3, voters: 3 }, { Available: "True ClusterAvailable" });
    await reconcileUntilSettled();
    expect(status()).toMatchObject({ phase: "Completed", restoredRevision: 900 });
    expect(await fixture.reasons()).toEqual(["RestoreStarted", "RestoreCompleted"]);
  });
});
