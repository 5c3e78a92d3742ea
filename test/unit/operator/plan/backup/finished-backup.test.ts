import { expect, test } from "vitest";
import { finishedBackup } from "#/operator/plan/backup/finished-backup.ts";

test.each([
  ["is verified", "Verified", {}, "Verified"],
  ["has failed", "Failed", {}, "Failed"],
  ["is still running", "Running", {}, undefined],
  ["is being deleted", "Verified", { deletionTimestamp: "2026-01-02T03:04:05Z" }, undefined],
])("retention counts only a finished backup that stays: the backup %s", (_, phase, metadata, outcome) => {
  const finished = finishedBackup({ metadata: { name: "b", ...metadata }, status: { phase } }, false);
  expect(finished).toEqual(outcome && expect.objectContaining({ name: "b", outcome }));
});
