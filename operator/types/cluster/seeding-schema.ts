import type { FromSchema, Schema } from "../schema/schema.ts";
import { int64, text, time } from "../schema/status-fields.ts";

const CAUSE = {
  type: "string",
  description: "Why the operator starts a cluster from one member. A recovery of a standby is a Failover.",
  enum: ["Create", "Restore", "Recovery", "Failover"],
} as const satisfies Schema;

const PARENT = {
  type: "object",
  description: "The cluster whose data the first member started with, if the operator knows it.",
  required: ["clusterID"],
  properties: {
    clusterID: text("The ID of that cluster, in hex."),
    revision: int64("The last revision of that cluster that the data includes."),
    member: text("For a recovery or a failover, the pod that had the data."),
  },
} as const satisfies Schema;

/** The schema of `EtcdCluster.status.seeding`. The seed is the first member of a cluster, which all others join. */
export const SEEDING = {
  type: "object",
  description: "Present while the operator creates, restores or recovers the cluster, or fails over.",
  required: ["cause", "source", "phase"],
  properties: {
    cause: CAUSE,
    source: {
      type: "string",
      description: "What the first member starts with: nothing, a snapshot in a store, or the data on its own volume.",
      enum: ["Empty", "Snapshot", "Volume"],
    },
    phase: {
      type: "string",
      description:
        "Stop: the pods stop. Preserve: Jobs back up volumes. Prepare: the new data is written. Permit: the first member starts. Serve: it has started. Retire: it serves, and the old volumes are backed up and deleted. RollBack: the previous data returns.",
      enum: ["Stop", "Preserve", "Prepare", "Permit", "Serve", "Retire", "RollBack"],
    },
    parent: PARENT,
  },
} as const satisfies Schema;

/** The maximum number of entries in `status.lineage.ancestors`. */
export const MAX_ANCESTORS = 16;

const ANCESTOR = {
  type: "object",
  required: ["id", "until"],
  properties: {
    id: text("Its cluster ID in hex, or the UID of its EtcdCluster."),
    until: time("When this cluster took its place."),
  },
} as const satisfies Schema;

/** The schema of `EtcdCluster.status.lineage`. */
export const LINEAGE = {
  type: "object",
  description: "Where the data of status.clusterID came from. Absent if the cluster has adopted or joined its data.",
  required: ["cause"],
  properties: {
    cause: CAUSE,
    parent: PARENT,
    ancestors: {
      type: "array",
      description: "The clusters that this one descends from, newest first. Its backups record them.",
      maxItems: MAX_ANCESTORS,
      "x-kubernetes-list-type": "atomic",
      items: ANCESTOR,
    },
  },
} as const satisfies Schema;

/** The fields that name a snapshot of replaced data. */
export const REPLACED_DATA_FIELDS = {
  backup: text("The EtcdBackup with the most advanced replaced data. Restore it to bring that data back."),
  revision: int64("The revision of that backup."),
} as const;

/** `EtcdCluster.status.seeding`. */
export type SeedingStatus = FromSchema<typeof SEEDING>;

/** The cluster that another one descends from. */
export type ParentCluster = FromSchema<typeof PARENT>;

/** A cluster whose data another one has continued, directly or through others. */
export type Ancestor = FromSchema<typeof ANCESTOR>;
