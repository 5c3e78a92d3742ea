import { describe, expect, test } from "vitest";
import { backupReadiness, type ClusterBackups } from "#/operator/plan/backup/backup-readiness.ts";
import type { EtcdBackup, EtcdBackupStatus } from "#/operator/types/backup/etcd-backup.ts";
import { etcdBackup, etcdBackupSchedule } from "#/test/support/operator/operator-objects.ts";

const atHour = (hour: number): string => `2026-11-01T${String(hour).padStart(2, "0")}:00:00Z`;

function backup(name: string, status: EtcdBackupStatus): EtcdBackup {
  return { ...etcdBackup({}, name), status: { clusterUID: "u", ...status } };
}

function verifiedBackup(name: string, hour: number, revision = hour * 100): EtcdBackup {
  return backup(name, { phase: "Verified", revision, completedAt: atHour(hour) });
}

function failedBackup(name: string, hour: number, reason: string, isFinal = true): EtcdBackup {
  return backup(name, {
    phase: isFinal ? "Failed" : "Running",
    conditions: [
      {
        type: "Failed",
        status: isFinal ? "True" : "False",
        reason,
        message: "because",
        lastTransitionTime: atHour(hour),
      },
    ],
  });
}

const pendingSchedule = { ...etcdBackupSchedule(), status: { nextScheduleTime: atHour(15) } };
const invalidSchedule = {
  ...etcdBackupSchedule({}, "ill"),
  status: {
    conditions: [
      {
        type: "Ready",
        status: "False" as const,
        reason: "InvalidSchedule",
        message: "cannot be read",
        lastTransitionTime: atHour(1),
      },
    ],
  },
};

describe("a cluster's backup readiness", () => {
  test.each<
    readonly [
      what: string,
      overrides: Partial<ClusterBackups>,
      expectedCondition: string,
      message: string,
      lastBackupName: string | undefined,
    ]
  >([
    [
      "is false if there is no schedule and no backup",
      {},
      "False NoBackupYet",
      "create an EtcdBackupSchedule or an EtcdBackup",
      undefined,
    ],
    [
      "is false until the first scheduled backup",
      { schedules: [pendingSchedule] },
      "False NoBackupYet",
      "EtcdBackupSchedule h takes the first one at 2026-11-01T15:00:00Z",
      undefined,
    ],
    [
      "names the schedule whose first backup comes soonest",
      { schedules: [pendingSchedule, { ...etcdBackupSchedule({}, "soon"), status: { nextScheduleTime: atHour(14) } }] },
      "False NoBackupYet",
      "EtcdBackupSchedule soon takes the first one at 2026-11-01T14:00:00Z",
      undefined,
    ],
    [
      "is false and names a schedule that cannot start a backup",
      { schedules: [pendingSchedule, invalidSchedule] },
      "False NoBackupYet",
      "EtcdBackupSchedule ill: cannot be read",
      undefined,
    ],
    [
      "is false while the first backup runs",
      { backups: [backup("a", { phase: "Running" })] },
      "False NoBackupYet",
      "no backup",
      undefined,
    ],
    [
      "is true after a successful backup",
      { backups: [verifiedBackup("a", 9)] },
      "True BackupSucceeded",
      "a holds revision 900",
      "a",
    ],
    [
      "reports the newest backup",
      { backups: [verifiedBackup("b", 10), verifiedBackup("a", 9)] },
      "True BackupSucceeded",
      "b holds",
      "b",
    ],
    [
      "is false if the last backup failed",
      { backups: [verifiedBackup("a", 9), failedBackup("b", 10, "Evicted")] },
      "False BackupFailed",
      "b failed: because",
      "a",
    ],
    [
      "is true if a success follows a failure",
      { backups: [failedBackup("b", 10, "Evicted"), verifiedBackup("c", 11)] },
      "True BackupSucceeded",
      "c holds",
      "c",
    ],
    [
      "is false if the store rejects the credentials",
      { backups: [failedBackup("b", 10, "StoreRefused")] },
      "False StoreRefused",
      "because",
      undefined,
    ],
    [
      "is false if the store is unreachable",
      { backups: [verifiedBackup("a", 9), failedBackup("b", 10, "StoreUnreachable")] },
      "False StoreUnreachable",
      "b failed: because",
      "a",
    ],
    [
      "is false while a backup is retried against an unreachable store",
      { backups: [verifiedBackup("a", 9), failedBackup("b", 8, "StoreUnreachable", false)] },
      "False StoreUnreachable",
      "b is being retried: because",
      "a",
    ],
    [
      "stays true while a running backup has a problem unrelated to the store",
      { backups: [verifiedBackup("a", 9), failedBackup("b", 10, "OOMKilled", false)] },
      "True BackupSucceeded",
      "a holds",
      "a",
    ],
    [
      "ignores the backups of an earlier cluster with the same name",
      {
        backups: [verifiedBackup("a", 9), failedBackup("b", 10, "Evicted")].map((oldBackup) => ({
          ...oldBackup,
          status: { ...oldBackup.status, clusterUID: "v" },
        })),
      },
      "False NoBackupYet",
      "no backup has been taken yet",
      undefined,
    ],
    [
      "stays true after the last EtcdBackup is deleted",
      { lastBackup: { name: "old", revision: 5, time: atHour(7) } },
      "True BackupSucceeded",
      "old holds revision 5",
      "old",
    ],
    [
      "prefers a backup that is newer than the one in the status",
      { lastBackup: { name: "old", revision: 5, time: atHour(7) }, backups: [verifiedBackup("a", 9)] },
      "True BackupSucceeded",
      "a holds",
      "a",
    ],
  ])("the BackupReady condition %s", (_name, overrides, expectedCondition, message, lastBackupName) => {
    const { condition, lastBackup } = backupReadiness({
      clusterUid: "u",
      backups: [],
      schedules: [],
      lastBackup: undefined,
      ...overrides,
    });
    expect(`${condition.status} ${condition.reason}`).toBe(expectedCondition);
    expect(condition.message).toContain(message);
    expect(lastBackup?.name).toBe(lastBackupName);
  });

  test("reports the revision and time of the last backup", () => {
    const { lastBackup } = backupReadiness({
      clusterUid: "u",
      backups: [verifiedBackup("a", 9, 4711)],
      schedules: [],
      lastBackup: undefined,
    });
    expect(lastBackup).toEqual({ name: "a", revision: 4711, time: atHour(9) });
  });
});

const readinessWith = (only) => backupReadiness({ clusterUid: "u", backups: [only], schedules: [] }).condition.reason;
const FINISHED = { phase: "Completed", revision: 7, completedAt: atHour(1) };

test.each([
  ["is completed", {}, {}, "BackupSucceeded"],
  ["is still running", {}, { phase: "Running" }, "NoBackupYet"],
  ["has no time of completion", {}, { completedAt: undefined }, "NoBackupYet"],
  ["has no revision", {}, { revision: undefined }, "NoBackupYet"],
  ["was built from the archive", { fromArchive: {} }, {}, "NoBackupYet"],
])("only a finished snapshot of the cluster makes it BackupReady: the backup %s", (_, spec, status, reason) => {
  expect(readinessWith({ ...backup("b", { ...FINISHED, ...status }), spec })).toBe(reason);
});

test("a backup that has succeeded after a retry no longer counts as a failure", () => {
  const { status } = failedBackup("b", 0, "StoreUnreachable", false);
  expect(readinessWith(backup("b", { ...status, ...FINISHED }))).toBe("BackupSucceeded");
});

describe.each([
  ["with the label", "b", { "kvorum.io/replaced-data": "true" }],
  ["from a recovery that set no label", "x-recovery-0123abcd-1", {}],
])("a backup of replaced data %s", (_, name, labels) => {
  const replaced = ({ metadata, spec, status }) => ({
    metadata: { ...metadata, labels },
    spec: { ...spec, member: "x-1" },
    status,
  });
  const readiness = (other, lastBackup) =>
    backupReadiness({ clusterUid: "u", backups: [verifiedBackup("a", 1), replaced(other)], schedules: [], lastBackup });

  test.each([
    ["its success", verifiedBackup(name, 2), undefined],
    ["its failure", failedBackup(name, 2, "StoreRefused"), undefined],
    ["a status that names it", verifiedBackup(name, 2), { name, revision: 200, time: atHour(2) }],
  ])("does not count: %s", (_title, other, recorded) => {
    expect(readiness(other, recorded)).toMatchObject({ condition: { status: "True" }, lastBackup: { name: "a" } });
  });
});

test("a failover's first backup of the new cluster counts", () => {
  const backups = [verifiedBackup("x-recovery-0123abcd-0", 1)];
  expect(backupReadiness({ clusterUid: "u", backups, schedules: [], lastBackup: undefined }).lastBackup).toBeDefined();
});
