import type { FromSchema, Schema } from "../schema/schema.ts";
import { int64, text } from "../schema/status-fields.ts";

/** The most stores whose archives one restore completes. */
export const MAX_TAIL_ARCHIVES = 64;

const VOLUME = {
  type: "object",
  description: "One attempt to read a member's volume.",
  required: ["ordinal"],
  properties: {
    ordinal: int64("The ordinal of the member's pod."),
    logTerm: int64("The Raft term of the last entry in the member's log."),
    logRevision: int64("The revision at the end of the member's log, whose last entries may be uncommitted."),
    committedRevision: int64("For a second attempt, the revision up to which the log was known to be committed."),
    failure: text("Why the volume or its log could not be read."),
  },
} as const satisfies Schema;

const ARCHIVE = {
  type: "object",
  description: "The archive in one store.",
  required: ["store", "volumes"],
  properties: {
    store: text("The name of the EtcdBackupStore."),
    revision: int64("The last revision that the archive can restore."),
    outcome: {
      type: "string",
      description:
        "Absent until the operator has finished. Complete: the archive has every acknowledged write. Compacted: the history that it lacks is compacted. NoBackup: it has no backup to start from. StoreFailed: the store cannot be used. TimedOut: a Job took too long. Unconfirmed: the readable volumes do not show the last acknowledged write.",
      enum: ["Complete", "Compacted", "NoBackup", "StoreFailed", "TimedOut", "Unconfirmed"],
    },
    message: text("Why the archive may lack acknowledged writes."),
    volumes: {
      type: "array",
      description: "The attempts, in order.",
      maxItems: 64,
      "x-kubernetes-list-type": "atomic",
      items: VOLUME,
    },
  },
} as const satisfies Schema;

/** The schema of `EtcdCluster.status.archiveTail`. The tail is the part of the history that an archive still lacks. */
export const ARCHIVE_TAIL = {
  type: "object",
  description:
    "How far the last in-place restore or recovery has appended the stopped members' writes to the cluster's archives.",
  required: ["restoreUID", "clusterID", "archives"],
  properties: {
    restoreUID: text("The UID of the EtcdRestore, or a unique name for a recovery."),
    clusterID: text("The ID of the stopped cluster, in hex."),
    archives: {
      type: "array",
      description: "The archives, one entry per store.",
      maxItems: MAX_TAIL_ARCHIVES,
      "x-kubernetes-list-type": "atomic",
      items: ARCHIVE,
    },
  },
} as const satisfies Schema;

/** One entry of `status.archiveTail.archives`. */
export type TailArchive = FromSchema<typeof ARCHIVE>;

/** One entry of `status.archiveTail.archives[].volumes`. */
export type TailVolume = FromSchema<typeof VOLUME>;

/** The work of one Job: to append from a member's volume to the archive in a store. */
export interface AppendTask extends Pick<TailVolume, "ordinal" | "committedRevision"> {
  readonly store: string;
}

/** The annotation that holds a Job's `appendTaskId`. */
export const APPEND_TASK_ANNOTATION = "kvorum.io/append-task";

/** The name of that Job's container. */
export const APPEND_CONTAINER = "append";

/** Returns the name of the Job that appends to a cluster's archive. A cluster has one at a time. */
export function appendJobName(cluster: string): string {
  return `${cluster}-archive`;
}

/** Identifies a task within one restore. */
export function appendTaskId({ store, ordinal, committedRevision = 0 }: AppendTask): string {
  return [store, ordinal, committedRevision].join("/");
}

/** Says that an archive is incomplete, and why. */
export function incompleteArchiveText({ store, message = "" }: TailArchive): string {
  return `The archive in EtcdBackupStore ${store} may lack acknowledged writes, because ${message}`;
}
