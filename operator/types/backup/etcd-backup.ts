import { FROM_ARCHIVE } from "./archive-schema.ts";
import { CONDITIONS } from "../condition.ts";
import { EXTERNAL } from "./external-schema.ts";
import { AGE_COLUMN } from "../kind.ts";
import type { KindDefinition } from "../kind.ts";
import { nameRule } from "../schema/name-rule.ts";
import type { CustomResource } from "../object-meta.ts";
import { referenceTo } from "../schema/reference.ts";
import type { FromSchema, InputOf, Schema } from "../schema/schema.ts";
import { int64, text, time } from "../schema/status-fields.ts";
import { JOB_PROGRESS } from "../jobs/job-progress.ts";

/**
 * The maximum length of a backup's name. The names of its Jobs append `-` and up to six letters, and a Job's name must
 * fit into a label value.
 */
export const BACKUP_NAME_MAX = 56;

/** `EtcdBackup.spec`. */
export const ETCD_BACKUP_SPEC = {
  type: "object",
  description: "The cluster to back up and the destination. Only deletionPolicy can be changed.",
  required: ["clusterRef", "storeRef"],
  properties: {
    clusterRef: referenceTo("The EtcdCluster to back up."),
    member: {
      type: "string",
      description:
        "The pod to take the snapshot from, even if the cluster has no quorum. The snapshot may then lack the latest writes. Defaults to a healthy follower.",
      minLength: 1,
      maxLength: 63,
    },
    fromVolume: {
      type: "boolean",
      description:
        "If true, reads the member's volume instead of connecting to the member. Unless the volume is a kept copy, the backup fails if the member has a pod, so hibernate the cluster first. A recovery takes such backups automatically.",
    },
    fromArchive: FROM_ARCHIVE,
    external: EXTERNAL,
    storeRef: referenceTo("The EtcdBackupStore that stores the backup."),
    deletionPolicy: {
      type: "string",
      description:
        "What happens to the stored snapshot when this object is deleted. Retain keeps it, and Delete deletes it. Expire, which a schedule sets, keeps it too, unless the schedule's retention deletes the object.",
      enum: ["Retain", "Delete", "Expire"],
      default: "Retain",
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "self.clusterRef == oldSelf.clusterRef && self.storeRef == oldSelf.storeRef && has(self.member) == has(oldSelf.member) && (!has(self.member) || self.member == oldSelf.member)",
      message:
        "clusterRef, storeRef and member are immutable, because a backup runs only once: create another EtcdBackup",
    },
    {
      rule: "(has(self.fromVolume) && self.fromVolume) == (has(oldSelf.fromVolume) && oldSelf.fromVolume)",
      message: "fromVolume is immutable, because a backup runs only once: create another EtcdBackup",
    },
    {
      rule: "!has(self.fromVolume) || !self.fromVolume || has(self.member)",
      message: "fromVolume requires member: set member to the name of the pod whose volume to read",
    },
    {
      rule: "has(self.fromArchive) == has(oldSelf.fromArchive) && (!has(self.fromArchive) || self.fromArchive == oldSelf.fromArchive)",
      message: "fromArchive is immutable, because a backup runs only once: create another EtcdBackup",
    },
    {
      rule: "!has(self.fromArchive) || !has(self.member)",
      message: "fromArchive reads the store and no member: remove member",
    },
    {
      rule: "has(self.external) == has(oldSelf.external) && (!has(self.external) || self.external == oldSelf.external)",
      message: "external is immutable, because a backup runs only once: create another EtcdBackup",
    },
    {
      rule: "!has(self.external) || (!has(self.member) && !has(self.fromArchive))",
      message: "external reads another etcd: remove member and fromArchive",
    },
  ],
} as const satisfies Schema;

/** `EtcdBackup.status`. */
export const ETCD_BACKUP_STATUS = {
  type: "object",
  description: "The observed state of the backup.",
  properties: {
    observedGeneration: int64("The metadata.generation that this status is based on."),
    phase: {
      type: "string",
      description:
        "The phase of the backup. Completed: the snapshot is stored. Verified: the snapshot was read back from the store and is intact.",
      enum: ["Pending", "Running", "Completed", "Verified", "Failed"],
    },
    member: text("The pod that the snapshot was taken from."),
    clusterID: text("The cluster ID, in hex."),
    clusterUID: text("The UID of the EtcdCluster."),
    revision: int64("The exact revision of the snapshot."),
    sourceRevision: int64(
      "For an external etcd, its revision when the backup ended. Writes after status.revision are not in the snapshot.",
    ),
    raftTerm: int64("The member's Raft term when the snapshot was taken."),
    raftIndex: int64("The index of the last Raft log entry in the snapshot."),
    logTrouble: text("The reason why the member's latest writes may be missing or wrong."),
    uri: text("The URL of the snapshot, such as s3://bucket/key."),
    key: text("The snapshot's key in the store. An EtcdRestore accepts it as source.snapshot.key."),
    sizeBytes: int64("The size of the stored snapshot in bytes."),
    uncompressedBytes: int64("For a compressed snapshot, its size in bytes before the compression."),
    sha256: text("The SHA-256 checksum of the stored snapshot."),
    hashKV: int64("The HashKV at the snapshot's revision, for comparison with a restored cluster."),
    serverVersion: text("The Kvorum version that produced the snapshot."),
    startedAt: time("When the backup started."),
    completedAt: time("When the snapshot was stored."),
    verifiedAt: time("When the snapshot was last read back and found intact."),
    progress: JOB_PROGRESS,
    message: text("What the backup is waiting for, or why it failed."),
    conditions: CONDITIONS,
  },
} as const satisfies Schema;

/** The spec of an EtcdBackup, with defaults applied. */
export type EtcdBackupSpec = FromSchema<typeof ETCD_BACKUP_SPEC>;

/** The spec of an EtcdBackup as a user writes it, before defaults are applied. */
export type EtcdBackupSpecInput = InputOf<typeof ETCD_BACKUP_SPEC>;

/** The observed state of an EtcdBackup. */
export type EtcdBackupStatus = FromSchema<typeof ETCD_BACKUP_STATUS>;

/** One backup of a cluster. */
export type EtcdBackup = CustomResource<"EtcdBackup", EtcdBackupSpec, EtcdBackupStatus>;

/** The condition types of a backup. */
export type BackupConditionType = "Complete" | "Failed" | "Verified";

/** The definition from which the EtcdBackup CRD is generated. */
export const ETCD_BACKUP: KindDefinition = {
  kind: "EtcdBackup",
  plural: "etcdbackups",
  singular: "etcdbackup",
  shortNames: [],
  schema: {
    type: "object",
    description: "EtcdBackup is a one-time backup of a cluster.",
    required: ["spec"],
    properties: { spec: ETCD_BACKUP_SPEC, status: ETCD_BACKUP_STATUS },
    "x-kubernetes-validations": [nameRule("EtcdBackup", BACKUP_NAME_MAX, "the names of its Jobs are derived from it")],
  },
  columns: [
    {
      name: "Cluster",
      type: "string",
      jsonPath: ".spec.clusterRef.name",
      description: "The cluster that is backed up.",
    },
    { name: "Phase", type: "string", jsonPath: ".status.phase", description: "The phase of the backup." },
    { name: "Revision", type: "integer", jsonPath: ".status.revision", description: "The revision of the snapshot." },
    {
      name: "Bytes",
      type: "integer",
      jsonPath: ".status.sizeBytes",
      description: "The size of the stored snapshot in bytes.",
    },
    {
      name: "Completed",
      type: "date",
      jsonPath: ".status.completedAt",
      description: "Time since the snapshot was stored.",
    },
    AGE_COLUMN,
    { name: "URI", type: "string", jsonPath: ".status.uri", description: "The URL of the snapshot.", priority: 1 },
  ],
};
