import { DURATION, DURATION_PATTERN } from "../schema/duration.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";
import { int64, text, time } from "../schema/status-fields.ts";

/**
 * The schema of `EtcdBackupSchedule.spec.archive`. An archive is a continuous record of a cluster's changes, which an
 * archiver pod uploads to the backup store in files called segments.
 */
export const ARCHIVE = {
  type: "object",
  description:
    "Runs an archiver that writes every change to the store, so that you can restore any moment since a backup. The store must be a bucket, a container or a ReadWriteMany volume.",
  properties: {
    period: {
      ...DURATION,
      description: "How often the archiver uploads. If the whole cluster is lost, so are the writes of one period.",
      default: "10s",
      "x-kubernetes-validations": [
        {
          rule: `self.matches('${DURATION_PATTERN}') && duration(self) >= duration('1s') && duration(self) <= duration('2m')`,
          message: "archive.period must be a duration from 1s to 2m",
        },
      ],
    },
    keep: {
      ...DURATION,
      description: "How far back the archive reaches at least.",
      default: "168h",
    },
  },
} as const satisfies Schema;

/**
 * The maximum number of entries in `status.archive.untimed`. An untimed span is a period in which the archiver could
 * not reach the cluster, so its writes can be restored by revision but not by time. If there are more spans,
 * `recoverableFrom` moves past the oldest ones.
 */
export const MAX_UNTIMED_SPANS = 32;

/** `EtcdBackupSchedule.status.archive`. */
export const ARCHIVE_STATUS = {
  type: "object",
  description: "What the archive holds of the cluster's current data.",
  properties: {
    clusterID: text(
      "The ID of the archived cluster, in hex. An in-place restore or a recovery starts another archive.",
    ),
    recoverableFrom: time("The earliest time from which the archive has no gap. Absent until a backup starts it."),
    time: time("The latest time that can be restored."),
    revision: int64("The latest revision that can be restored."),
    untimed: {
      type: "array",
      description:
        "The spans in the window during which the archiver could not see the cluster. Their writes can be restored by revision, but not by time.",
      maxItems: MAX_UNTIMED_SPANS,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "object",
        description: "One span. Both of its ends can be restored.",
        required: ["from", "to"],
        properties: {
          from: time("When the archiver last saw the cluster."),
          to: time("When the archiver saw the cluster again."),
        },
      },
    },
    lagSeconds: int64(
      "How long the cluster may have had writes that the archive cannot restore, rounded down to ten seconds.",
    ),
    lastGap: text(
      "The newest revisions that were compacted before the archiver read them, or whose segments are lost.",
    ),
    skippedBackups: int64("The number of backups whose manifest cannot be read. The archiver's log names them."),
    previous: {
      type: "object",
      description: "Where the archive of the data before the last in-place restore or recovery ends.",
      required: ["clusterID"],
      properties: {
        clusterID: text("The ID of the previous cluster, in hex."),
        revision: int64("The latest revision that could be restored when the previous archive ended."),
      },
    },
  },
} as const satisfies Schema;

/** `EtcdBackup.spec.fromArchive`. */
export const FROM_ARCHIVE = {
  type: "object",
  description:
    "Builds the snapshot from the store's archive instead of taking it from the cluster, which need not exist. Without time and revision, it has the newest archived revision.",
  properties: {
    time: time("The moment to restore, in RFC 3339. The snapshot has no write that was made after it."),
    revision: { type: "integer", format: "int64", description: "The revision to restore.", minimum: 1 },
    namespace: {
      type: "string",
      description: "The namespace of the archived cluster. Defaults to this object's namespace.",
      maxLength: 63,
    },
    clusterUID: {
      type: "string",
      description: "The UID of the EtcdCluster, if several have had this name.",
      maxLength: 64,
    },
    clusterID: {
      type: "string",
      description: "The cluster ID in hex, if the cluster has had several.",
      maxLength: 16,
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "!has(self.time) || !has(self.revision)",
      message: "set fromArchive.time or fromArchive.revision, not both",
    },
  ],
} as const satisfies Schema;

export type ArchiveStatus = FromSchema<typeof ARCHIVE_STATUS>;
/** A revision that the store has held, according to an object in Kubernetes. */
export interface StoredRevision {
  readonly clusterID: string;
  readonly revision: number;
  /** The kind and the name of that object. */
  readonly source: string;
  /** Whether a schedule archives this cluster ID now. An in-place restore or a recovery changes the ID. */
  readonly isCurrent?: boolean;
}

/** `spec.fromArchive` as a Job gets it. The newest revision must not be below one of `stored`. */
export type ArchiveTarget = FromSchema<typeof FROM_ARCHIVE> & { readonly stored?: readonly StoredRevision[] };

/** The state that an archiver serves at `/state`. */
export interface ArchiverState {
  readonly archive: ArchiveStatus;
  /** The reason why the archive needs an unscheduled backup. Set only while it needs one. */
  readonly backupReason?: "NoBackup" | "Gap" | "AuthChanged";
  /** The same reason in words. */
  readonly backupCause?: string;
  /**
   * Set if the last archived revision is outside every range of revisions that can be restored. New writes then cannot
   * be restored.
   */
  readonly isInterrupted?: boolean;
  /** The reason why the archive lacks the revisions in `lastGap`. */
  readonly gapCause?: string;
  /** The reason why the archiver cannot read the cluster or write to the store. */
  readonly problem?: { readonly reason: string; readonly message: string };
}
