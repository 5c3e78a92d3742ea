import { describe, expect, test } from "vitest";
import { deletionStep, type DeletionObservation } from "#/operator/plan/backup/backup-deletion.ts";
import { EXACT_POLICY } from "#/operator/types/backup/deletion-policy.ts";
import { FINALIZERS, LABELS } from "#/operator/types/names.ts";
import { etcdBackup } from "#/test/support/operator/operator-objects.ts";

const DELETED_MS = Date.parse("2026-01-02T03:04:05Z");

function deletedBackup(
  isStored: boolean,
  afterMs: number,
  overrides: Partial<DeletionObservation> = {},
): DeletionObservation {
  const { metadata, ...backup } = etcdBackup({ deletionPolicy: "Delete" });
  return {
    nowMs: DELETED_MS + afterMs,
    backup: {
      ...backup,
      metadata: { ...metadata, finalizers: [FINALIZERS.backup], deletionTimestamp: "2026-01-02T03:04:05Z" },
      status: { key: "ns/x/uid/b/snapshot.db", ...(isStored && { sha256: "00" }) },
    },
    hasStore: true,
    upload: { kind: "Missing" },
    isUploading: false,
    deletion: { kind: "Missing" },
    ...overrides,
  };
}

describe("a backup that is being deleted", () => {
  const running = { deletion: { kind: "Running" } } as const;
  const storeGone = { hasStore: false } as const;

  test.each<[string, boolean, Partial<DeletionObservation>, number]>([
    ["an hour for a Job to delete a stored snapshot", true, running, 3_600_000],
    ["ten minutes for a Job that may have nothing to delete", false, running, 600_000],
    ["a minute for a missing store", true, storeGone, 60_000],
    ["a minute for a missing store if no stored snapshot is recorded", false, storeGone, 60_000],
    ["an hour for a Job that started before its store was deleted", true, { ...running, ...storeGone }, 3_600_000],
  ])("a deleted backup waits %s, and then releases its finalizer", (_, isStored, overrides, limitMs) => {
    expect(deletionStep(deletedBackup(isStored, limitMs - 1, overrides)).kind).toBe("Wait");
    const step = deletionStep(deletedBackup(isStored, limitMs, overrides));
    expect(step).toEqual({ kind: "Release", leftBehind: expect.any(String) as string });
  });
});

test.each([
  ["its own snapshot", "ns/x/uid/b/snapshot.db", {}, "CreateJob"],
  ["a snapshot of another namespace", "other/x/uid/b/snapshot.db", {}, "Release"],
  ["a snapshot of another cluster", "ns/y/uid/b/snapshot.db", {}, "Release"],
  ["a snapshot of another backup", "ns/x/uid/c/snapshot.db", {}, "Release"],
  ["any other file", "ns/x/uid/b/other.db", {}, "Release"],
  ["its own snapshot, after an orphaning deletion", "ns/x/uid/b/snapshot.db", { isOrphaning: true }, "Release"],
])("a deleted backup deletes only what is its own: %s", (_, key, overrides, kind) => {
  const { backup, ...observation } = deletedBackup(true, 0, overrides);
  expect(deletionStep({ ...observation, backup: { ...backup, status: { key } } }).kind).toBe(kind);
});

test.each([
  [{ kind: "Failed", endedMs: DELETED_MS - 59_999 }, 0, { kind: "Wait", retryMs: 60_000 }],
  [{ kind: "Failed", endedMs: DELETED_MS - 60_000 }, 0, { kind: "DeleteJob", purpose: "delete" }],
  [{ kind: "Running", strandedOn: "n" }, 0, { kind: "AbandonJob" }],
  [{ kind: "Succeeded" }, 3_600_000, { kind: "Release" }],
  [{ kind: "Failed", endedMs: Infinity, message: "denied" }, 3_600_000, { kind: "Release", leftBehind: "denied" }],
])("the Job that deletes the snapshot is retried until the limit: %j after %d ms", (deletion, afterMs, step) => {
  expect(deletionStep(deletedBackup(true, afterMs, { deletion }))).toEqual(step);
});

test.each([
  ["its policy is Retain", { spec: etcdBackup({ deletionPolicy: "Retain" }).spec }],
  ["it has no key in the store", { status: {} }],
])("a backup is released at once, and without a warning, if %s", (_, changes) => {
  const observation = deletedBackup(true, 0);
  expect(deletionStep({ ...observation, backup: { ...observation.backup, ...changes } })).toEqual({ kind: "Release" });
});

test.each([
  ["Running", true, "DeleteJob"],
  ["Terminating", false, "Wait"],
  ["Missing", true, "Wait"],
  ["Missing", false, "CreateJob"],
])("a snapshot is deleted only after its upload has stopped: the Job is %s, writing: %s", (kind, isUploading, step) => {
  expect(deletionStep(deletedBackup(true, 0, { upload: { kind }, isUploading })).kind).toBe(step);
});

test.each([
  ["Expire", "Release", EXACT_POLICY],
  ["Delete", "Release", {}],
  ["Delete", "CreateJob", EXACT_POLICY],
])(
  "a scheduled backup with the policy %s is deleted by %s if it has the annotations %j",
  (deletionPolicy, kind, annotations) => {
    const { backup, ...observation } = deletedBackup(true, 0);
    const metadata = { ...backup.metadata, labels: { [LABELS.schedule]: "nightly" }, annotations };
    const scheduled = { ...backup, metadata, spec: { ...backup.spec, deletionPolicy } };
    expect(deletionStep({ ...observation, backup: scheduled }).kind).toBe(kind);
  },
);
