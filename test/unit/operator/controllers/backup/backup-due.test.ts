import { expect, test } from "vitest";
import { backupSample } from "#/operator/controllers/backup/backup-sample.ts";

const CREATED = "2026-11-01T10:20:00Z";
const LAST = "2026-11-06T03:05:00Z";

test.each([
  ["an hourly schedule", ["@hourly"], LAST, "2026-11-06T04:00:00Z"],
  ["a schedule of weekdays, on a Friday", ["0 3 * * 1-5"], LAST, "2026-11-09T03:00:00Z"],
  ["two schedules", ["@monthly", "0 12 * * *"], LAST, "2026-11-06T12:00:00Z"],
  ["a schedule without a backup", ["0 3 * * *"], undefined, "2026-11-02T03:00:00Z"],
  ["a schedule that is newer than the backup", ["0 3 * * *"], "2026-01-01T00:00:00Z", "2026-11-02T03:00:00Z"],
  ["a schedule that never runs", ["0 0 30 2 *"], LAST, "2026-11-07T03:05:00Z"],
  ["a manual backup", [], LAST, "2026-11-07T03:05:00Z"],
  ["neither a schedule nor a backup", [], undefined, undefined],
])("the next backup is due as the schedules say: %s", (_, expressions, time, due) => {
  const metadata = { creationTimestamp: CREATED };
  const schedules = expressions.map((schedule) => ({ metadata, spec: { schedule, timeZone: "UTC" } }));
  expect(backupSample(time && { time }, schedules).backupDueSeconds).toBe(due && Date.parse(due) / 1000);
});
