import { cronSchedule } from "../schema/cron.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";
import { int64, text, time } from "../schema/status-fields.ts";
import { JOB_PROGRESS } from "../jobs/job-progress.ts";

/** The schema of `EtcdBackupSchedule.spec.rehearsal`. A rehearsal is a test restore of a backup in a throwaway Job. */
export const REHEARSAL = {
  type: "object",
  description:
    "Restores a backup in a throwaway Job, starts a member on it and compares its hash. The condition Restorable shows the result.",
  required: ["schedule"],
  properties: {
    schedule: cronSchedule(
      "When to rehearse, in the format and the time zone of spec.schedule. The first rehearsal follows the first backup.",
    ),
  },
} as const satisfies Schema;

/** `EtcdBackupSchedule.status.rehearsal`. */
export const REHEARSAL_STATUS = {
  type: "object",
  description: "The state of the rehearsals.",
  properties: {
    progress: JOB_PROGRESS,
    nextTime: time("When the next rehearsal is due."),
    backup: text("The EtcdBackup of the last rehearsal that ended, whatever its result."),
    jobUID: text("The UID of that rehearsal's Job."),
  },
} as const satisfies Schema;

/** `EtcdBackupSchedule.status.lastRehearsal`. */
export const LAST_REHEARSAL = {
  type: "object",
  description: "The last rehearsal that passed. The retention policy keeps its backup.",
  required: ["backup", "revision", "time", "seconds"],
  properties: {
    backup: text("The EtcdBackup that was restored."),
    revision: int64("The revision of that backup."),
    time: time("When the member was ready."),
    seconds: int64("The time from the creation of the Job until the member was ready."),
  },
} as const satisfies Schema;

export type RehearsalStatus = FromSchema<typeof REHEARSAL_STATUS>;
export type LastRehearsal = FromSchema<typeof LAST_REHEARSAL>;
