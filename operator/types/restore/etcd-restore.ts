import { CONDITIONS } from "../condition.ts";
import { ETCD_CLUSTER_TEMPLATE } from "../cluster/etcd-cluster-spec.ts";
import { CLUSTER_NAME_MAX } from "../cluster/etcd-cluster.ts";
import { AGE_COLUMN, type KindDefinition } from "../kind.ts";
import { nameRule } from "../schema/name-rule.ts";
import type { CustomResource } from "../object-meta.ts";
import { referenceTo } from "../schema/reference.ts";
import type { FromSchema, InputOf, Schema } from "../schema/schema.ts";
import { int64, text, time } from "../schema/status-fields.ts";
import { JOB_PROGRESS } from "../jobs/job-progress.ts";
import { REPLACED_DATA_FIELDS } from "../cluster/seeding-schema.ts";

const SOURCE = {
  type: "object",
  description:
    "The data to restore: an EtcdBackup, a snapshot in a store (including one taken by etcd), or a cluster's latest backup in a store.",
  properties: {
    backupRef: referenceTo("The EtcdBackup to restore."),
    snapshot: {
      type: "object",
      description: "A snapshot, identified by its store and key.",
      required: ["storeRef", "key"],
      properties: {
        storeRef: referenceTo("The EtcdBackupStore that holds the snapshot."),
        key: {
          type: "string",
          description: "The snapshot's key, relative to the store's prefix or path.",
          minLength: 1,
          maxLength: 1024,
        },
      },
    },
    latest: {
      type: "object",
      description:
        "The latest backup of a cluster in a store, even if it was taken in another Kubernetes cluster. status.snapshot shows which backup was chosen.",
      required: ["storeRef"],
      properties: {
        storeRef: referenceTo("The EtcdBackupStore that holds the backups."),
        clusterName: {
          type: "string",
          description: "The name of the cluster that was backed up. Defaults to spec.clusterName.",
          maxLength: 253,
        },
        namespace: {
          type: "string",
          description: "The namespace of the cluster that was backed up. Defaults to this object's namespace.",
          maxLength: 63,
        },
        clusterUID: {
          type: "string",
          description:
            "The UID of the EtcdCluster, if several clusters have had the same name. Required unless one of them descends from the others.",
          maxLength: 64,
        },
      },
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "(has(self.backupRef) ? 1 : 0) + (has(self.snapshot) ? 1 : 0) + (has(self.latest) ? 1 : 0) == 1",
      message: "set exactly one of source.backupRef, source.snapshot and source.latest",
    },
  ],
} as const satisfies Schema;

/** `EtcdRestore.spec`. */
export const ETCD_RESTORE_SPEC = {
  type: "object",
  description: "The data to restore and the target cluster. Immutable.",
  required: ["source", "clusterName"],
  properties: {
    source: SOURCE,
    clusterName: {
      type: "string",
      description: "The name of the target EtcdCluster. It must not exist yet, unless inPlace is true.",
      maxLength: 253,
      "x-kubernetes-validations": [
        {
          rule: `self.size() <= ${CLUSTER_NAME_MAX} && self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')`,
          message: `clusterName must be a valid EtcdCluster name: at most ${CLUSTER_NAME_MAX} lower-case letters, digits and '-', starting with a letter`,
        },
      ],
    },
    inPlace: {
      type: "boolean",
      description:
        "Restore into an existing EtcdCluster and replace its data. The cluster keeps its name, Services and spec, and is unavailable during the restore. The template is ignored.",
      default: false,
    },
    replacedData: {
      type: "object",
      description:
        "What a restore in place does with the cluster's current data. By default, it saves a snapshot in the source's store, and fails if that is not possible.",
      properties: {
        storeRef: referenceTo("The EtcdBackupStore that receives the snapshot."),
        discard: { type: "boolean", description: "If true, deletes the current data without a snapshot." },
      },
      "x-kubernetes-validations": [
        {
          rule: "!has(self.storeRef) || !has(self.discard) || !self.discard",
          message:
            "set replacedData.storeRef to save the current data, or replacedData.discard to delete it, but not both",
        },
      ],
    },
    bumpRevision: {
      type: "boolean",
      description:
        "Unless this is false, the new cluster starts one billion revisions above the highest that is known of the original, and the older revisions count as compacted. Clients of the original then list again. A restore in place always does this.",
    },
    template: {
      ...ETCD_CLUSTER_TEMPLATE,
      description:
        "The spec of the new cluster, with the fields of EtcdCluster.spec except bootstrap, recovery and paused.",
      default: {},
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "self.source == oldSelf.source && self.clusterName == oldSelf.clusterName && self.template == oldSelf.template && self.inPlace == oldSelf.inPlace && (has(self.bumpRevision) && self.bumpRevision) == (has(oldSelf.bumpRevision) && oldSelf.bumpRevision) && has(self.replacedData) == has(oldSelf.replacedData) && (!has(self.replacedData) || self.replacedData == oldSelf.replacedData)",
      message: "an EtcdRestore is immutable: create another one, or edit the EtcdCluster that it created",
    },
  ],
} as const satisfies Schema;

/** `EtcdRestore.status`. */
export const ETCD_RESTORE_STATUS = {
  type: "object",
  description: "The observed state of the restore.",
  properties: {
    observedGeneration: int64("The metadata.generation that this status is based on."),
    phase: {
      type: "string",
      description:
        "The phase of the restore. Validating: the operator checks the source. Fetching: a Job restores the snapshot to the first member's volume. Seeding: the first member starts. Joining: the other members join. Verifying: the operator compares the data with the source.",
      enum: ["Validating", "Fetching", "Seeding", "Joining", "Verifying", "Completed", "Failed"],
    },
    clusterUID: text("The UID of the target EtcdCluster."),
    snapshot: {
      type: "object",
      description: "The snapshot that spec.source resolved to.",
      required: ["storeRef", "key"],
      properties: {
        storeRef: referenceTo("The EtcdBackupStore that holds the snapshot."),
        key: text("The snapshot's key in the bucket, or its path in the volume."),
        sha256: text("The SHA-256 checksum of the stored snapshot."),
        revision: int64("The revision of the snapshot."),
        sizeBytes: int64("The size of the stored snapshot in bytes."),
        uncompressedBytes: int64("For a compressed snapshot, its size in bytes before the compression."),
        clusterID: text("The ID of the cluster that the snapshot was taken from, in hex."),
        member: text(
          "The pod that the snapshot was taken from, if the backup named a member and did not require a quorum.",
        ),
      },
    },
    restoredRevision: int64("The revision at which the restored cluster started."),
    replacedData: {
      type: "object",
      description: "The snapshot of the data that a restore in place has replaced.",
      required: ["backup", "revision"],
      properties: REPLACED_DATA_FIELDS,
    },
    startedAt: time("When the restore started."),
    completedAt: time("When the restore completed."),
    progress: JOB_PROGRESS,
    message: text("What the restore is waiting for, or why it failed."),
    conditions: CONDITIONS,
  },
} as const satisfies Schema;

/** The spec of an EtcdRestore, with defaults applied. */
export type EtcdRestoreSpec = FromSchema<typeof ETCD_RESTORE_SPEC>;

/** The spec of an EtcdRestore as a user writes it, before defaults are applied. */
export type EtcdRestoreSpecInput = InputOf<typeof ETCD_RESTORE_SPEC>;

/** The observed state of an EtcdRestore. */
export type EtcdRestoreStatus = FromSchema<typeof ETCD_RESTORE_STATUS>;

/** A restore of a snapshot into a new or an existing cluster. */
export type EtcdRestore = CustomResource<"EtcdRestore", EtcdRestoreSpec, EtcdRestoreStatus>;

/** The condition types of a restore. */
export type RestoreConditionType = "Complete" | "Failed";

/** The definition from which the EtcdRestore CRD is generated. */
export const ETCD_RESTORE: KindDefinition = {
  kind: "EtcdRestore",
  plural: "etcdrestores",
  singular: "etcdrestore",
  shortNames: [],
  schema: {
    type: "object",
    description: "EtcdRestore restores a snapshot into a new or an existing cluster.",
    required: ["spec"],
    properties: { spec: ETCD_RESTORE_SPEC, status: ETCD_RESTORE_STATUS },
    "x-kubernetes-validations": [nameRule("EtcdRestore", 63, "the name is used as a label value")],
  },
  columns: [
    { name: "Cluster", type: "string", jsonPath: ".spec.clusterName", description: "The target cluster." },
    { name: "Phase", type: "string", jsonPath: ".status.phase", description: "The phase of the restore." },
    {
      name: "Revision",
      type: "integer",
      jsonPath: ".status.restoredRevision",
      description: "The revision at which the restored cluster started.",
    },
    {
      name: "Message",
      type: "string",
      jsonPath: ".status.message",
      description: "What the restore is waiting for, or why it failed.",
      priority: 1,
    },
    AGE_COLUMN,
  ],
};
