import { expect, test } from "vitest";
import { pendingRecordAnnotation, recordedStatus, sharesSnapshot } from "#/operator/plan/backup/backup-record.ts";
import { ANNOTATIONS } from "#/operator/types/names.ts";
import { backupWith } from "./schedules.ts";

const conditions = [
  { type: "Complete", reason: "BackupCompleted", observedGeneration: 1 },
  { type: "Verified", reason: "BackupVerified", observedGeneration: 1 },
];
const VERIFIED = { phase: "Verified", sha256: "ab", revision: 9, uri: "s3://b", message: "original", conditions };
const recordOf = (status) => ({ [ANNOTATIONS.snapshot]: pendingRecordAnnotation(backupWith("b", status)) });
const copyWith = (annotations, name = "b", spec = {}) =>
  backupWith(name, undefined, { uid: "copy", generation: 4, annotations }, spec);

test.each([
  ["has no status", undefined, undefined, false],
  ["is running", { phase: "Running" }, undefined, false],
  ["has finished", VERIFIED, undefined, true],
  ["has the record already", { ...VERIFIED, message: "changed" }, recordOf(VERIFIED), false],
  ["has the record of another phase", VERIFIED, recordOf({ ...VERIFIED, phase: "Completed" }), true],
  ["has the record of another snapshot", VERIFIED, recordOf({ ...VERIFIED, sha256: "cd" }), true],
])("each result of a backup is recorded once: it %s", (_, status, annotations, isDue) => {
  expect(pendingRecordAnnotation(backupWith("b", status, { annotations })) !== undefined).toBe(isDue);
});

test("a copy gets the original's status, but does not claim to have checked the snapshot", () => {
  const message = expect.stringContaining("this copy has not checked");
  expect(recordedStatus(copyWith(recordOf(VERIFIED)))).toEqual({
    ...VERIFIED,
    message,
    observedGeneration: 4,
    conditions: [
      { ...conditions[0], observedGeneration: 4 },
      { type: "Verified", reason: "VerifiedByOriginal", message, observedGeneration: 4 },
    ],
  });
});

test("a copy of a failed backup keeps its message and its reasons", () => {
  const failed = { ...VERIFIED, phase: "Failed" };
  expect(recordedStatus(copyWith(recordOf(failed)))).toMatchObject({
    message: "original",
    conditions: conditions.map(({ reason }) => ({ reason })),
  });
});

const annotated = (text) => copyWith({ [ANNOTATIONS.snapshot]: text });

test.each([
  ["another name", copyWith(recordOf(VERIFIED), "c")],
  ["another cluster", copyWith(recordOf(VERIFIED), "b", { clusterRef: { name: "y" } })],
  ["another store", copyWith(recordOf(VERIFIED), "b", { storeRef: { name: "t" } })],
  ["a record that is no JSON", annotated("{")],
  ["a record of null", annotated("null")],
  ["a record without a status", annotated('{"of":"b/x/s","uid":"copy"}')],
  ["a record of a running backup", annotated('{"of":"b/x/s","uid":"copy","status":{"phase":"Running"}}')],
])("a copy with %s is a new backup", (_, backup) => {
  expect([recordedStatus(backup), sharesSnapshot(backup)]).toEqual([undefined, false]);
});

test.each([
  ["the original", "uid-of-b", undefined, false],
  ["a copy", "copy", undefined, true],
  ["a copy that is named as the owner", "copy", "copy", false],
  ["a copy of that copy", "second", "copy", true],
])("only a snapshot's owner may delete it: %s", (_, uid, owner, isShared) => {
  const annotations = { ...recordOf(VERIFIED), [ANNOTATIONS.ownsSnapshot]: owner };
  expect(sharesSnapshot(backupWith("b", VERIFIED, { uid, annotations }))).toBe(isShared);
});
