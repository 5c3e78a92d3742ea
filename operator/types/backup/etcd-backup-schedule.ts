import { ARCHIVE, ARCHIVE_STATUS } from "./archive-schema.ts";
import { CONDITIONS } from "../condition.ts";
import { cronSchedule } from "../schema/cron.ts";
import { DURATION, DURATION_PATTERN } from "../schema/duration.ts";
import { EXTERNAL } from "./external-schema.ts";
import { AGE_COLUMN } from "../kind.ts";
import type { KindDefinition } from "../kind.ts";
import { nameRule } from "../schema/name-rule.ts";
import type { CustomResource } from "../object-meta.ts";
import { referenceTo } from "../schema/reference.ts";
import { LAST_REHEARSAL, REHEARSAL, REHEARSAL_STATUS } from "./rehearsal-schema.ts";
import type { FromSchema, InputOf, Schema } from "../schema/schema.ts";
import { int64, text, time } from "../schema/status-fields.ts";

/** The maximum length of a schedule's name. The names of its backups append `-` and a 14-digit timestamp. */
export const SCHEDULE_NAME_MAX = 41;

/** The maximum number of entries in `status.retained`. */
export const RETAINED_MAX = 256;

const RETENTION = {
  type: "object",
  description:
    "The retention policy. The operator deletes backups that exceed either limit, together with their snapshots. The count restarts after an in-place restore or a recovery, and the newest verified backup from before it stays. So do all backups of a lost cluster, and those that the archive needs. status.retained lists the backups that exist beyond the limits.",
  properties: {
    keepLast: {
      type: "integer",
      format: "int32",
      description: "The number of backups to keep per cluster.",
      "x-kubernetes-validations": [
        {
          rule: "self >= 1 && self <= 1000",
          message: "retention.keepLast must be 1 to 1000: the last backup is always kept",
        },
      ],
    },
    maxAge: {
      ...DURATION,
      description: "How long to keep backups, such as 720h.",
      "x-kubernetes-validations": [
        {
          rule: `self.matches('${DURATION_PATTERN}') && duration(self) >= duration('1m')`,
          message:
            "retention.maxAge must be a duration of at least 1m, such as 720h for 30 days (the unit d is not supported)",
        },
      ],
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "has(self.keepLast) || has(self.maxAge)",
      message: "retention requires a limit: set keepLast, maxAge or both, or omit retention to keep every backup",
    },
  ],
} as const satisfies Schema;

/** `EtcdBackupSchedule.spec`. */
export const ETCD_BACKUP_SCHEDULE_SPEC = {
  type: "object",
  description: "The cluster to back up, the schedule and the retention policy.",
  required: ["clusterRef", "storeRef", "schedule"],
  properties: {
    clusterRef: referenceTo("The EtcdCluster to back up."),
    storeRef: referenceTo("The EtcdBackupStore that stores the backups."),
    external: EXTERNAL,
    schedule: cronSchedule(
      "The schedule, as five cron fields (minute, hour, day of month, month, day of week) or a macro such as @hourly, @daily or @weekly.",
    ),
    timeZone: {
      type: "string",
      description: "The IANA time zone of the schedule, such as Europe/Berlin.",
      default: "UTC",
      maxLength: 64,
      "x-kubernetes-validations": [
        {
          rule: "self.matches('^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+){0,2}$') && self != 'Local'",
          message: "timeZone must be an IANA name such as UTC or Europe/Berlin",
        },
      ],
    },
    suspend: { type: "boolean", description: "If true, the operator starts no new backups.", default: false },
    immediate: {
      type: "boolean",
      description: "If true, the operator takes the first backup as soon as this object is created.",
      default: false,
    },
    concurrencyPolicy: {
      type: "string",
      description: "What to do if a backup is due while another is running. Forbid skips the new backup.",
      enum: ["Forbid"],
      default: "Forbid",
    },
    startingDeadlineSeconds: {
      type: "integer",
      format: "int64",
      description:
        "How many seconds after its scheduled time a backup may still start. A later backup is skipped. If unset, there is no deadline.",
      "x-kubernetes-validations": [
        {
          rule: "self >= 10 && self <= 604800",
          message:
            "startingDeadlineSeconds must be 10 to 604800: it is the number of seconds that a backup may start late",
        },
      ],
    },
    retention: RETENTION,
    archive: ARCHIVE,
    rehearsal: REHEARSAL,
  },
  "x-kubernetes-validations": [
    {
      rule: "!has(self.external) || !has(self.archive)",
      message: "an archive needs an EtcdCluster: remove archive or external",
    },
  ],
} as const satisfies Schema;

/** `EtcdBackupSchedule.status`. */
export const ETCD_BACKUP_SCHEDULE_STATUS = {
  type: "object",
  description: "The observed state of the schedule.",
  properties: {
    observedGeneration: int64("The metadata.generation that this status is based on."),
    destination: text("Where the backups go, and whether they are encrypted."),
    lastScheduleTime: time("The scheduled time of the last backup that was started."),
    lastSuccessfulTime: time("When the last successful backup completed."),
    nextScheduleTime: time("When the next backup is due."),
    skippedRuns: int64(
      "The number of backups skipped because another was running or the starting deadline had passed.",
    ),
    active: {
      type: "array",
      description: "The backups that are running.",
      maxItems: 16,
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["name"],
      items: {
        type: "object",
        required: ["name"],
        properties: { name: text("The name of the EtcdBackup.") },
      },
    },
    retained: {
      type: "array",
      description: `The backups of this schedule that exist beyond the limits in spec.retention. Lists at most ${String(RETAINED_MAX)}.`,
      maxItems: RETAINED_MAX,
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["name"],
      items: {
        type: "object",
        required: ["name", "reason"],
        properties: {
          name: text("The name of the EtcdBackup."),
          reason: {
            type: "string",
            description:
              "Why the backup still exists. Restoring: an EtcdRestore is reading it. Rehearsed: it is being rehearsed, or was the last to pass a rehearsal. LastVerified: no newer backup of the same data is verified. EarlierData: it precedes a restore, a recovery or the loss of the cluster. Archive: the archive needs it. Failed: failed backups are counted separately. Deleting: its snapshot is being deleted.",
            enum: ["Restoring", "LastVerified", "EarlierData", "Failed", "Deleting", "Rehearsed", "Archive"],
          },
        },
      },
    },
    archive: ARCHIVE_STATUS,
    rehearsal: REHEARSAL_STATUS,
    lastRehearsal: LAST_REHEARSAL,
    conditions: CONDITIONS,
  },
} as const satisfies Schema;

/** The spec of an EtcdBackupSchedule, with defaults applied. */
export type EtcdBackupScheduleSpec = FromSchema<typeof ETCD_BACKUP_SCHEDULE_SPEC>;

/** The spec of an EtcdBackupSchedule as a user writes it, before defaults are applied. */
export type EtcdBackupScheduleSpecInput = InputOf<typeof ETCD_BACKUP_SCHEDULE_SPEC>;

/** The observed state of an EtcdBackupSchedule. */
export type EtcdBackupScheduleStatus = FromSchema<typeof ETCD_BACKUP_SCHEDULE_STATUS>;

/** A schedule of backups. */
export type EtcdBackupSchedule = CustomResource<"EtcdBackupSchedule", EtcdBackupScheduleSpec, EtcdBackupScheduleStatus>;

/**
 * The condition types of a schedule. Ready is False while the schedule cannot start backups, or if the last backup
 * failed. Archiving requires `spec.archive`. Restorable requires `spec.rehearsal`, which schedules test restores
 * (rehearsals).
 */
export type BackupScheduleConditionType = "Ready" | "Archiving" | "Restorable";

/** The definition from which the EtcdBackupSchedule CRD is generated. */
export const ETCD_BACKUP_SCHEDULE: KindDefinition = {
  kind: "EtcdBackupSchedule",
  plural: "etcdbackupschedules",
  singular: "etcdbackupschedule",
  shortNames: [],
  schema: {
    type: "object",
    description: "EtcdBackupSchedule backs up a cluster on a cron schedule and deletes old backups.",
    required: ["spec"],
    properties: { spec: ETCD_BACKUP_SCHEDULE_SPEC, status: ETCD_BACKUP_SCHEDULE_STATUS },
    "x-kubernetes-validations": [
      nameRule(
        "EtcdBackupSchedule",
        SCHEDULE_NAME_MAX,
        "the names of its backups consist of this name and a timestamp",
      ),
    ],
  },
  columns: [
    { name: "Cluster", type: "string", jsonPath: ".spec.clusterRef.name", description: "The cluster to back up." },
    { name: "Schedule", type: "string", jsonPath: ".spec.schedule", description: "The cron schedule." },
    { name: "TimeZone", type: "string", jsonPath: ".spec.timeZone", description: "The schedule's time zone." },
    { name: "Suspend", type: "string", jsonPath: ".spec.suspend", description: "Whether the schedule is suspended." },
    {
      name: "LastSuccess",
      type: "date",
      jsonPath: ".status.lastSuccessfulTime",
      description: "Time since the last successful backup.",
    },
    { name: "Next", type: "string", jsonPath: ".status.nextScheduleTime", description: "When the next backup is due." },
    AGE_COLUMN,
  ],
};
