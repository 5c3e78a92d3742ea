import { expect, test } from "vitest";
import { archiveTarget } from "#/operator/plan/backup/archive-target.ts";
import { etcdBackup, etcdBackupSchedule } from "#/test/support/operator/operator-objects.ts";
import { at, backupWith } from "./schedules.ts";

const END = { clusterID: "c1", revision: 50 };
const schedule = (archive, spec = {}) => ({ ...etcdBackupSchedule(spec), status: { archive } });
const targetOf = (fromArchive, records) =>
  archiveTarget(etcdBackup({ fromArchive }), { schedules: [], backups: [], ...records });

test.each([[undefined], [{ revision: 7 }], [{ time: at(0) }], [{ namespace: "other" }]])(
  "the target %j does not depend on what this namespace has recorded",
  (target) => {
    expect(targetOf(target, { schedules: [schedule(END)] })).toEqual(target);
  },
);

test.each([[{}], [{ namespace: "ns" }]])(
  "the newest target %j must reach each cluster's highest recorded revision",
  (target) => {
    const schedules = [schedule({ ...END, previous: { clusterID: "c0", revision: 30 } })];
    const backups = [
      backupWith("level", END),
      backupWith("later", { clusterID: "c0", revision: 31 }),
      backupWith("earlier", { clusterID: "c0", revision: 29 }),
    ];
    expect(targetOf(target, { schedules, backups })).toEqual({
      ...target,
      stored: [
        { ...END, source: "EtcdBackupSchedule h", isCurrent: true },
        { clusterID: "c0", revision: 31, source: "EtcdBackup later", isCurrent: false },
      ],
    });
  },
);

test.each([
  ["another cluster's schedule", { schedules: [schedule(END, { clusterRef: { name: "y" } })] }],
  ["a schedule for another store", { schedules: [schedule(END, { storeRef: { name: "t" } })] }],
  ["an archive without a revision", { schedules: [schedule({ clusterID: "c1" }), schedule(undefined)] }],
  ["a backup in another store", { backups: [backupWith("b", END, {}, { storeRef: { name: "t" } })] }],
  ["a backup of one member", { backups: [backupWith("b", END, {}, { member: "x-1" })] }],
  ["a backup that is being deleted", { backups: [backupWith("b", END, { deletionTimestamp: at(0) })] }],
  ["a backup without a cluster ID", { backups: [backupWith("b", { revision: 50 })] }],
])("%s proves nothing about the newest revision", (_, records) => {
  expect(targetOf({}, records)).toEqual({});
});
