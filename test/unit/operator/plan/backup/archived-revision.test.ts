import { expect, test } from "vitest";
import { archivedRevision } from "#/operator/plan/backup/archived-revision.ts";
import { etcdBackupSchedule } from "#/test/support/operator/operator-objects.ts";

function schedule(archive?: object, spec: object = {}, metadata: object = {}) {
  const base = etcdBackupSchedule({ archive: {}, ...spec });
  return { ...base, metadata: { ...base.metadata, ...metadata }, status: { archive } };
}

const at = (revision: number) => ({ clusterID: "c1", revision });

test.each([
  ["a schedule without an archive", [etcdBackupSchedule()], undefined],
  ["two archives", [schedule(at(30)), schedule(at(20))], 20],
  ["a suspended archive beside another", [schedule(at(30)), schedule(at(20), { suspend: true })], 30],
  [
    "a schedule that is being deleted",
    [schedule(at(20), {}, { deletionTimestamp: "2026-11-01T10:00:00Z" })],
    undefined,
  ],
  ["a new archive", [schedule(at(30)), schedule()], 0],
  ["an archiver that cannot list its store", [schedule({ clusterID: "c1" })], 0],
  ["the status from before a restore", [schedule({ clusterID: "c0", revision: 20 })], 0],
])("the revision that every archive has, with %s", (_, schedules, revision) => {
  expect(archivedRevision(schedules, "c1")).toBe(revision);
});
