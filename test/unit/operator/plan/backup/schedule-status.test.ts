import { expect, test } from "vitest";
import { scheduleStatus } from "#/operator/plan/backup/schedule-status.ts";
import { at, backupWith, observedSchedule } from "./schedules.ts";

test.each([
  ["SecretNotFound", { status: "False", reason: "SecretNotFound", message: "why" }],
  ["SecretNotAllowed", { status: "False", reason: "SecretNotAllowed", message: "why" }],
  ["Uploading", { status: "True", reason: "Scheduled", message: expect.stringContaining(at(3600)) }],
])("a schedule is not ready while a backup waits for a Secret: its reason is %s", (reason, ready) => {
  const backups = [backupWith("a"), backupWith("b", { conditions: [{ type: "Complete", reason, message: "why" }] })];
  expect(scheduleStatus(observedSchedule({ backups }), { skips: [] }).conditions).toMatchObject([
    { type: "Ready", ...ready },
  ]);
});
