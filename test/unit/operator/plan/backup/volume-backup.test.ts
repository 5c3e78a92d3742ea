import { expect, test } from "vitest";
import { backupStep, type BackupObservation } from "#/operator/plan/backup/backup-step.ts";
import type { JobOutcome } from "#/operator/plan/backup/job-outcome.ts";
import { volumeSource, type MemberVolume } from "#/operator/plan/backup/volume-source.ts";
import type { EtcdBackup } from "#/operator/types/backup/etcd-backup.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const cluster = { ...etcdCluster(), status: { clusterID: "c0de" } };
const backup = {
  metadata: { name: "b", namespace: "ns" },
  spec: { clusterRef: { name: "x" }, storeRef: { name: "s" }, member: "x-1", fromVolume: true },
  status: { phase: "Running" },
} as EtcdBackup;
const failed = (reason: string): JobOutcome => ({ kind: "Failed", reason, message: "", endedMs: 0, isTerminal: false });

function step(upload: JobOutcome, volume: Partial<MemberVolume> = {}, overrides: Partial<BackupObservation> = {}) {
  const source = volumeSource(cluster, { member: "x-1", claim: "data-x-1", hasPod: false, ...volume });
  return backupStep({ nowMs: 0, backup, source, hasStore: true, upload, ...overrides });
}

test.each([
  ["its member gets a pod", step({ kind: "Running" }, { hasPod: true }), "VolumeInUse"],
  ["its claim is deleted", step({ kind: "Running" }, { claim: undefined }), "VolumeUnreachable"],
  ["its pod is unschedulable", step(failed("Unschedulable")), "VolumeUnreachable"],
  ["it cannot be mounted", step(failed("JobNotStarted")), "VolumeUnreachable"],
  ["the store's claim may be at fault", step(failed("Unschedulable"), {}, { isStoreOnVolume: true }), "Unschedulable"],
  ["the scratch volume may be at fault", step(failed("Unschedulable"), {}, { hasScratch: true }), "Unschedulable"],
  ["the image is missing", step(failed("ImagePullBackOff")), "ImagePullBackOff"],
])("a volume backup fails, and reports a volume problem only if the volume is the cause: %s", (_, actual, reason) => {
  expect(actual).toMatchObject({ kind: "Fail", reason });
});

test("the Job of a volume backup is deleted as soon as it finishes, because its pod keeps the claim in use", () => {
  const verified = { ...backup, status: { phase: "Verified", completedAt: new Date(0).toISOString() } } as const;
  expect(step({ kind: "Succeeded", result: undefined }, {}, { backup: verified })).toEqual({ kind: "DeleteJob" });
});

test.each([
  ["that is bootstrapped", cluster, "c0de"],
  [
    "that a restore has stopped",
    { ...cluster, status: { seeding: { request: {}, wayBack: { clusterID: "01d" } } } },
    "01d",
  ],
  ["that is not bootstrapped", { ...cluster, status: {} }, "VolumeUnreachable"],
  ["that is gone", undefined, "VolumeUnreachable"],
])("a volume is read only if its cluster ID is known: a cluster %s", (_, owner, expected) => {
  const source = volumeSource(owner, { member: "x-1", claim: "data-x-1", hasPod: false });
  expect(source.kind === "Ready" ? source.clusterId : source.reason).toBe(expected);
});

test("a stored backup counts even if the member has got a pod since", () => {
  const result = { ok: true, command: "backup-upload" };
  expect(step({ kind: "Succeeded", result }, { hasPod: true })).toEqual({ kind: "Record", result });
});

test("a Job on a dead node is not replaced while it may use a member's volume", () => {
  expect(step({ kind: "Running", strandedOn: "n" }).kind).toBe("Follow");
});
