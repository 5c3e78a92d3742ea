import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { EtcdBackupController } from "#/operator/controllers/backup/etcd-backup-controller.ts";
import type { ControllerDependencies } from "#/operator/controllers/controller-dependencies.ts";
import { failedResult } from "#/operator/backup/job/job-result.ts";
import { JobError } from "#/operator/backup/job/job-error.ts";
import { FIELD_MANAGER, LABELS } from "#/operator/types/names.ts";
import { BUCKET, etcdBackup, etcdBackupStore, etcdCluster } from "#/test/support/operator/operator-objects.ts";
import type { JsonObject } from "#/test/support/fake-kube/json-object.ts";
import { ControllerFixture, healthyStatus, successfulUpload } from "./controller-fixture.ts";

let fixture: ControllerFixture;
let clusterUid: string;
beforeEach(async () => {
  fixture = await ControllerFixture.start();
});
afterEach(() => fixture.stop());

const createController = (dependencies: ControllerDependencies) => new EtcdBackupController(dependencies);
const reconcileUntilSettled = () => fixture.drive(createController(fixture.dependencies), "ns/b");
const status = () => fixture.status("backups", "b");
const isBackupDeleted = () => fixture.find("backups", "b") === undefined;
const jobFailure = (code: "StoreRefused" | "StoreUnreachable", text: string) => failedResult(new JobError(code, text));
const condition = (type: string) => fixture.condition("backups", "b", type);

async function createClusterAndStore(): Promise<void> {
  await fixture.put("stores", etcdBackupStore(BUCKET));
  const cluster = await fixture.put("clusters", { ...etcdCluster(), status: healthyStatus() } as never);
  clusterUid = cluster.metadata.uid;
}

async function createBackup(deletionPolicy: "Retain" | "Delete" = "Retain"): Promise<void> {
  await fixture.put("backups", etcdBackup({ deletionPolicy }));
}

async function completeUpload(): Promise<void> {
  await fixture.addFinishedJobPod("b-upload", successfulUpload("b", clusterUid));
  await fixture.finishJob("b-upload", "Complete");
}

describe("a backup", () => {
  test.each([
    [{ min: { cpu: "100m" }, defaultRequest: { cpu: "100m" } }, { memory: "128Mi" }],
    [{ default: { memory: "100Mi" } }, { cpu: "50m" }],
    [
      { default: { cpu: "1", memory: "256Mi" }, maxLimitRequestRatio: { cpu: "4", memory: "2" } },
      { cpu: "250m", memory: "128Mi" },
    ],
    [
      { min: { cpu: "50m" }, default: { cpu: "2", memory: "2Gi" } },
      { cpu: "50m", memory: "128Mi" },
    ],
  ])("under the LimitRange %j, the Job requests %j", async (rule, requests) => {
    await fixture.put("limitRanges", { metadata: { name: "r" }, spec: { limits: [{ type: "Container", ...rule }] } });
    await createClusterAndStore();
    await createBackup();
    await reconcileUntilSettled();
    const { cpu, memory } = fixture.get("jobs", "b-upload").spec.template.spec.containers[0].resources.requests;
    expect({ cpu, memory }).toEqual(requests);
  });

  test("a Job takes the backup from the most up-to-date healthy follower, and the status describes the snapshot", async () => {
    await createClusterAndStore();
    await createBackup();
    await reconcileUntilSettled();
    expect(status()).toMatchObject({ phase: "Running", member: "x-2", clusterUID: clusterUid, observedGeneration: 1 });
    const job = JSON.stringify(fixture.get("jobs", "b-upload"));
    const urls = ["x-2", "x-0", "x-1"].map((pod) => `http://${pod}.x-peers.ns.svc:2379`).join(",");
    expect(job).toContain(`--endpoint=${urls}`);
    expect(job).toContain(`--key=ns/x/${clusterUid}/b/snapshot.db`);
    expect(job).toContain(`--cluster-id=cdf818194e3a8c32`);
    expect(fixture.get("backups", "b").metadata.finalizers ?? []).toEqual([]);

    await completeUpload();
    await reconcileUntilSettled();
    expect(status()).toMatchObject({
      phase: "Verified",
      member: "x-2",
      key: `ns/x/${clusterUid}/b/snapshot.db`,
      uri: `s3://backups/team/ns/x/${clusterUid}/b/snapshot.db`,
      clusterID: "cdf818194e3a8c32",
      revision: 900,
      raftTerm: 4,
      hashKV: 4_294_967_295,
      sha256: "ab".repeat(32),
      sizeBytes: 24_576,
      serverVersion: "0.2.0",
      startedAt: "2026-11-01T10:00:00Z",
      completedAt: "2026-11-01T10:00:05Z",
      verifiedAt: "2026-11-01T10:00:07Z",
    });
    expect(condition("Complete")).toBe("True BackupCompleted");
    expect(condition("Verified")).toBe("True BackupVerified");
    expect(condition("Failed")).toBe("False NotFailed");
    expect(await fixture.reasons()).toEqual(["BackupStarted", "BackupCompleted", "BackupVerified"]);
  });

  test("a completed backup causes no API writes", async () => {
    await createClusterAndStore();
    await createBackup();
    await reconcileUntilSettled();
    await completeUpload();
    await reconcileUntilSettled();
    const before = fixture.writes;
    await reconcileUntilSettled();
    expect(fixture.writes).toBe(before);
  });

  test.each<readonly [what: string, reason: string, arrange: () => Promise<unknown>]>([
    [
      "a store",
      "StoreNotFound",
      async () => fixture.put("clusters", { ...etcdCluster(), status: healthyStatus() } as never),
    ],
    ["a cluster", "ClusterNotFound", async () => fixture.put("stores", etcdBackupStore(BUCKET))],
    [
      "the first member",
      "NotFounded",
      async () => {
        await fixture.put("stores", etcdBackupStore(BUCKET));
        await fixture.put("clusters", etcdCluster());
      },
    ],
    [
      "a quorum",
      "QuorumLost",
      async () => {
        await fixture.put("stores", etcdBackupStore(BUCKET));
        const quorumLostStatus = {
          ...healthyStatus(),
          conditions: [{ type: "QuorumHealthy", status: "False", message: "1 of 3" }],
        };
        await fixture.put("clusters", { ...etcdCluster(), status: quorumLostStatus } as never);
      },
    ],
  ])(
    "a backup waits for %s, reports why and since when, and starts as soon as it is available",
    async (_label, reason, arrange) => {
      await arrange();
      await createBackup();
      const { result } = await reconcileUntilSettled();
      expect(condition("Complete")).toBe(`False ${reason}`);
      expect(status()).toMatchObject({ phase: "Pending", message: expect.stringMatching(/since \d{4}-/) });
      expect(result?.requeueAfterMs).toBeGreaterThan(0);
      expect(fixture.names("jobs")).toEqual([]);
      const { message } = status();
      fixture.harness.clock.advance(60_000);
      await reconcileUntilSettled();
      expect(status()["message"]).toBe(message);

      if (!fixture.find("stores", "s")) await fixture.put("stores", etcdBackupStore(BUCKET));
      if (!fixture.find("clusters", "x")) await fixture.put("clusters", etcdCluster());
      fixture.setStatus("clusters", "x", healthyStatus());
      await fixture.waitForCaches();
      await reconcileUntilSettled();
      expect(status()["phase"]).toBe("Running");
    },
  );

  test("a backup falls back to the leader if no follower is healthy", async () => {
    await createClusterAndStore();
    const onlyLeaderHealthy = healthyStatus();
    onlyLeaderHealthy["members"] = (onlyLeaderHealthy["members"] as JsonObject[]).map((member) => ({
      ...member,
      healthy: member["name"] === "x-1",
    }));
    fixture.setStatus("clusters", "x", onlyLeaderHealthy);
    await fixture.waitForCaches();
    await createBackup();
    await reconcileUntilSettled();
    expect(status()["member"]).toBe("x-1");
  });

  test("a backup uses the cluster that exists when its Job is created, not an earlier one with the same name", async () => {
    await createClusterAndStore();
    await createBackup();
    const controller = createController(fixture.dependencies);
    await controller.reconcile("ns/b");
    expect(status()).toMatchObject({ phase: "Pending", clusterUID: clusterUid });
    await fixture.waitForCaches();
    await fixture.delete("clusters", "x");
    const recreatedCluster = await fixture.put("clusters", { ...etcdCluster(), status: healthyStatus() } as never);
    await reconcileUntilSettled();
    expect(status()["key"]).toBe(`ns/x/${recreatedCluster.metadata.uid}/b/snapshot.db`);
  });
});

describe("a backup whose Job has a problem", () => {
  beforeEach(async () => {
    await createClusterAndStore();
    await createBackup();
    await reconcileUntilSettled();
  });

  test("the backup fails at once on a permanent error, and its Job is deleted", async () => {
    await fixture.addFinishedJobPod(
      "b-upload",
      jobFailure("StoreRefused", "s3://backups refuses the access key: correct the Secret"),
    );
    await reconcileUntilSettled();
    expect(status()).toMatchObject({
      phase: "Failed",
      message: "s3://backups refuses the access key: correct the Secret",
    });
    expect(condition("Failed")).toBe("True StoreRefused");
    expect(condition("Complete")).toBe("False BackupFailed");
    expect(fixture.names("jobs")).toEqual([]);
    expect(await fixture.events()).toContain("BackupFailed: s3://backups refuses the access key: correct the Secret");
  });

  test("the backup keeps running and reports a transient error, and fails once the retries are exhausted", async () => {
    await fixture.addFinishedJobPod("b-upload", jobFailure("StoreUnreachable", "s3://backups does not respond"));
    await reconcileUntilSettled();
    expect(status()).toMatchObject({
      phase: "Running",
      message: expect.stringContaining("retrying after a failed attempt: s3://backups does not respond"),
    });
    expect(condition("Failed")).toBe("False StoreUnreachable");
    await fixture.finishJob("b-upload", "Failed", "BackoffLimitExceeded", 4);
    await reconcileUntilSettled();
    expect(status()).toMatchObject({ phase: "Failed", message: "s3://backups does not respond (tried 4 times)" });
    expect(condition("Failed")).toBe("True StoreUnreachable");
    expect(fixture.names("jobs")).toEqual(["b-upload"]);
  });

  test("the backup fails with the eviction message if its pod was evicted", async () => {
    await fixture.addJobPod(
      "b-upload",
      {},
      { phase: "Failed", reason: "Evicted", message: "The node was low on resource" },
    );
    await fixture.finishJob("b-upload", "Failed", "BackoffLimitExceeded", 1);
    await reconcileUntilSettled();
    expect(status()["message"]).toMatch(/^the pod b-upload-\S+: The node was low on resource$/);
    expect(condition("Failed")).toBe("True Evicted");
  });

  test("a very long message is truncated to fit the status", async () => {
    await fixture.addFinishedJobPod("b-upload", "x".repeat(4096));
    await reconcileUntilSettled();
    expect(String(status()["message"]).length).toBeLessThan(2100);
    await fixture.finishJob("b-upload", "Failed", "BackoffLimitExceeded", 4);
    await reconcileUntilSettled();
    expect(String(status()["message"]).length).toBeLessThan(2100);
    expect(JSON.stringify(status()["conditions"])).not.toContain("x".repeat(2100));
  });

  test("the backup fails if the Job exceeds its deadline", async () => {
    await fixture.finishJob("b-upload", "Failed", "DeadlineExceeded");
    fixture.harness.clock.advance(20_000);
    await reconcileUntilSettled();
    expect(status()["message"]).toBe("the Job b-upload did not finish within 604800 seconds");
    expect(condition("Failed")).toBe("True DeadlineExceeded");
  });

  test("a deleted Job is re-created once, and the backup fails if the Job is deleted again", async () => {
    await fixture.delete("jobs", "b-upload");
    await reconcileUntilSettled();
    expect(fixture.names("jobs")).toEqual(["b-upload"]);
    expect(status()["phase"]).toBe("Running");
    expect(condition("Failed")).toBe("False JobLost");
    await fixture.delete("jobs", "b-upload");
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Failed");
    expect(condition("Failed")).toBe("True JobLost");
    expect(fixture.names("jobs")).toEqual([]);
  });

  test("the backup does not fail if only the Job's result is lost, because another Job finds the stored backup", async () => {
    await fixture.finishJob("b-upload", "Complete");
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Running");
    fixture.harness.clock.advance(20_000);
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Running");
    await completeUpload();
    await reconcileUntilSettled();
    expect(status()).toMatchObject({ phase: "Verified", revision: 900 });
  });
});

describe("old Jobs", () => {
  test("the upload Job is deleted an hour after the backup succeeded", async () => {
    await createClusterAndStore();
    await createBackup();
    await reconcileUntilSettled();
    const now = new Date(fixture.nowMs).toISOString();
    await fixture.addFinishedJobPod("b-upload", successfulUpload("b", clusterUid, { completedAt: now }));
    await fixture.finishJob("b-upload", "Complete");
    const { result } = await reconcileUntilSettled();
    expect(result?.requeueAfterMs).toBeGreaterThan(3_500_000);
    expect(fixture.names("jobs")).toEqual(["b-upload"]);
    fixture.harness.clock.advance(3_601_000);
    await reconcileUntilSettled();
    expect(fixture.names("jobs")).toEqual([]);
    expect(status()["phase"]).toBe("Verified");
  });
});

describe("the deletion of a backup", () => {
  test("deletion leaves the snapshot in the store if the policy is Retain", async () => {
    await createClusterAndStore();
    await createBackup();
    await reconcileUntilSettled();
    await fixture.delete("backups", "b");
    expect(isBackupDeleted()).toBe(true);
    expect(fixture.names("jobs")).toEqual([]);
  });

  test("deletion stops the upload, then deletes the stored files, then removes the finalizer", async () => {
    await createClusterAndStore();
    await createBackup("Delete");
    await reconcileUntilSettled();
    expect(fixture.get("backups", "b").metadata.finalizers).toEqual(["kvorum.io/backup"]);
    await fixture.delete("backups", "b");
    await reconcileUntilSettled();
    expect(fixture.names("jobs")).toEqual(["b-delete"]);
    expect(JSON.stringify(fixture.get("jobs", "b-delete"))).toContain(`--key=ns/x/${clusterUid}/b/snapshot.db`);
    expect(isBackupDeleted()).toBe(false);
    await fixture.finishJob("b-delete", "Complete");
    fixture.harness.clock.advance(15_000);
    await reconcileUntilSettled();
    expect(isBackupDeleted()).toBe(true);
    expect(await fixture.reasons()).toEqual(["BackupStarted"]);
  });

  test("deletion waits for a pod that may still be writing", async () => {
    await createClusterAndStore();
    await createBackup("Delete");
    await reconcileUntilSettled();
    const pod = await fixture.addJobPod("b-upload", { running: {} }, { phase: "Running" });
    // Simulate a slow garbage collector.
    await fixture.patch("pods", pod, { metadata: { finalizers: ["slow"] } });
    await fixture.delete("backups", "b");
    await reconcileUntilSettled();
    expect(fixture.names("jobs")).toEqual([]);
    expect(status()["message"]).toContain("stopping the upload");
    await fixture.patch("pods", pod, { metadata: { finalizers: [] } });
    await reconcileUntilSettled();
    expect(fixture.names("jobs")).toEqual(["b-delete"]);
  });

  test("deletion completes at once if the backup never started", async () => {
    await createBackup("Delete");
    await reconcileUntilSettled();
    await fixture.delete("backups", "b");
    await reconcileUntilSettled();
    expect(isBackupDeleted()).toBe(true);
  });

  test("deletion is retried after the delete Job fails", async () => {
    await createClusterAndStore();
    await createBackup("Delete");
    await reconcileUntilSettled();
    await fixture.delete("backups", "b");
    await reconcileUntilSettled();
    const { uid } = fixture.get("jobs", "b-delete").metadata;
    await fixture.addFinishedJobPod("b-delete", jobFailure("StoreUnreachable", "s3://backups does not respond"));
    await fixture.finishJob("b-delete", "Failed", "BackoffLimitExceeded", 4);
    await reconcileUntilSettled();
    expect(status()["message"]).toContain("s3://backups does not respond");
    fixture.harness.clock.advance(61_000);
    await reconcileUntilSettled();
    expect(fixture.get("jobs", "b-delete").metadata.uid).not.toBe(uid);
  });

  test.each([
    ["that was stored", true],
    ["whose upload has not completed", false],
  ])(
    "if the store no longer exists, the deletion of a backup %s waits a minute and then proceeds",
    async (_label, isStored) => {
      await createClusterAndStore();
      await createBackup("Delete");
      await reconcileUntilSettled();
      if (isStored) await completeUpload();
      await reconcileUntilSettled();
      await fixture.delete("stores", "s");
      await fixture.delete("backups", "b");
      await reconcileUntilSettled();
      expect(status()["message"]).toContain("EtcdBackupStore s no longer exists");
      fixture.harness.clock.advance(50_000);
      await reconcileUntilSettled();
      expect(isBackupDeleted()).toBe(false);
      fixture.harness.clock.advance(11_000);
      await reconcileUntilSettled();
      expect(isBackupDeleted()).toBe(true);
      const blocked = (await fixture.events()).find((event) => event.startsWith("DeletionBlocked"));
      expect(blocked).toContain("may remain in EtcdBackupStore s and must be deleted manually");
    },
  );

  test("a backup does not block the deletion of its namespace", async () => {
    await createClusterAndStore();
    await createBackup("Delete");
    await reconcileUntilSettled();
    await fixture.delete("backups", "b");
    const body = JSON.stringify({
      kind: "Status",
      reason: "Forbidden",
      message:
        'jobs.batch "b-delete" is forbidden: unable to create new content in namespace ns because it is being terminated',
    });
    fixture.harness.kube.fail(({ verb, resource }) =>
      verb === "create" && resource === "batch/v1/jobs" ? { kind: "status", code: 403, body } : undefined,
    );
    await reconcileUntilSettled();
    expect(isBackupDeleted()).toBe(true);
  });
});

describe("crashes, API errors and name collisions", () => {
  test("a crash after creating the Job does not create a second Job", async () => {
    await createClusterAndStore();
    await createBackup("Delete");
    await fixture.crashAt("after-create-backup-job", createController, "ns/b");
    expect(fixture.harness.kube.callsOf("create").filter(({ resource }) => resource === "batch/v1/jobs")).toHaveLength(
      1,
    );
    expect(status()["phase"]).toBe("Running");
    expect(await fixture.reasons()).toEqual(["BackupStarted"]);
  });

  test("a crash after recording the result does not lose it", async () => {
    await createClusterAndStore();
    await createBackup();
    await reconcileUntilSettled();
    await completeUpload();
    await fixture.crashAt("after-record-backup", createController, "ns/b");
    expect(status()).toMatchObject({ phase: "Verified", revision: 900 });
  });

  test("a lost response to the Job's creation does not create a second Job", async () => {
    await createClusterAndStore();
    await createBackup();
    fixture.harness.kube.fail(
      ({ verb, resource }) => (verb === "create" && resource === "batch/v1/jobs" ? { kind: "lost-answer" } : undefined),
      1,
    );
    const reconciling = fixture.drive(createController(fixture.dependencies), "ns/b");
    await expect(reconciling).rejects.toThrow();
    await fixture.restart();
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Running");
    expect(fixture.names("jobs")).toEqual(["b-upload"]);
  });

  test("an unrelated Job with the same name is left unchanged", async () => {
    await createClusterAndStore();
    await fixture.put("jobs", { apiVersion: "batch/v1", kind: "Job", metadata: { name: "b-upload" } } as never);
    await createBackup();
    await expect(reconcileUntilSettled()).rejects.toThrow(
      "a Job b-upload already exists and does not belong to this backup",
    );
    await fixture.delete("jobs", "b-upload");
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Running");
  });

  test("a backup ignores the result of an earlier backup's Job with the same name, and waits for its deletion", async () => {
    await createClusterAndStore();
    const labels = { "app.kubernetes.io/managed-by": "kvorum-operator", "kvorum.io/backup": "b" };
    const ownerReferences = [{ apiVersion: "kvorum.io/v1alpha1", kind: "EtcdBackup", name: "b", uid: "earlier" }];
    const metadata = { name: "b-upload", labels, ownerReferences };
    await fixture.put("jobs", { apiVersion: "batch/v1", kind: "Job", metadata } as never);
    await completeUpload();
    await createBackup();
    await expect(reconcileUntilSettled()).rejects.toThrow("does not belong to this backup");
    expect(status()["phase"]).toBe("Pending");
    await fixture.delete("jobs", "b-upload");
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Running");
  });

  test("a Job that admission rejects is reported and retried", async () => {
    await createClusterAndStore();
    await createBackup();
    fixture.harness.kube.fail(({ verb }) =>
      verb === "create" ? { kind: "status", code: 403, reason: "Forbidden" } : undefined,
    );
    await reconcileUntilSettled();
    expect(condition("Complete")).toBe("False JobRefused");
    fixture.harness.kube.heal();
    await reconcileUntilSettled();
    expect(status()["phase"]).toBe("Running");
  });

  test("a conflict on every write does not change the outcome", async () => {
    fixture.conflictOnce();
    await createClusterAndStore();
    await createBackup("Delete");
    const { conflicts } = await reconcileUntilSettled();
    expect(conflicts).toBeGreaterThan(2);
    await completeUpload();
    await reconcileUntilSettled();
    expect(status()).toMatchObject({ phase: "Verified", revision: 900 });
    await fixture.delete("backups", "b");
    await reconcileUntilSettled();
    await fixture.finishJob("b-delete", "Complete");
    fixture.harness.clock.advance(15_000);
    await reconcileUntilSettled();
    expect(isBackupDeleted()).toBe(true);
  });
});

test("a Job whose pod is stranded on a dead node is created again", async () => {
  await createClusterAndStore();
  await createBackup();
  await reconcileUntilSettled();
  const jobUid = () => fixture.get("jobs", "b-upload").metadata.uid;
  const firstUid = jobUid();
  const pod = await fixture.addJobPod("b-upload", { running: {} }, { phase: "Running" });
  // No kubelet confirms the eviction.
  await fixture.patch("pods", pod, { metadata: { finalizers: ["dead-node"] } });
  await fixture.delete("pods", pod);
  await reconcileUntilSettled();
  expect(jobUid()).toBe(firstUid);
  fixture.harness.clock.advance(61_000);
  await reconcileUntilSettled();
  expect(jobUid()).not.toBe(firstUid);
  expect(status()["phase"]).not.toBe("Failed");
});

async function backUp(labels, clusterStatus = {}) {
  await fixture.put("stores", etcdBackupStore(BUCKET));
  await fixture.put("clusters", { ...etcdCluster(), status: clusterStatus } as never);
  const claimLabels = { [LABELS.cluster]: "x", [LABELS.managedBy]: FIELD_MANAGER, [LABELS.clusterUid]: "earlier" };
  const metadata = { name: "data-x-1", namespace: "ns", labels: claimLabels };
  await fixture.put("claims", { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata } as never);
  const backup = etcdBackup({ member: "x-1", fromVolume: true });
  await fixture.put("backups", { ...backup, metadata: { ...backup.metadata, labels } } as never);
  await reconcileUntilSettled();
}

describe("a volume that an earlier EtcdCluster has left", () => {
  const REPLACED = { [LABELS.replacedData]: "true" };

  test("is read as replaced data", async () => {
    await backUp(REPLACED);
    expect(JSON.stringify(fixture.get("jobs", "b-upload"))).toMatch(/--replaced-data.*"claimName":"data-x-1"/);
  });

  test.each([
    ["an ordinary backup", {}, { clusterID: "c0de" }],
    [
      "a recovery, which might continue from it",
      REPLACED,
      {
        seeding: {
          cause: "Restore",
          source: "Snapshot",
          phase: "Stop",
          request: { id: "u", startedAt: "2026-11-01T10:20:30Z" },
          wayBack: { clusterID: "c0de" },
        },
      },
    ],
  ])("is not read by %s", async (_, labels, clusterStatus) => {
    await backUp(labels, clusterStatus);
    expect(condition("Failed")).toBe("True VolumeUnreachable");
  });
});
