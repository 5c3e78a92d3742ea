import { VOLUME_VERDICT } from "./volume-verdict.ts";
import { referenceTo } from "../schema/reference.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";
import { flag, int64, text, time } from "../schema/status-fields.ts";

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

/** The schema of `status.seeding.permit`. */
export const PERMIT = {
  type: "object",
  description:
    "The pod that may start the seed. The operator records it before it sends the permit, so that only one pod receives it.",
  required: ["podUid", "grantedAt", "started"],
  properties: {
    podUid: text("The UID of the pod."),
    grantedAt: time("When the permit was granted."),
    started: flag("Whether the operator has seen the seed running."),
  },
} as const satisfies Schema;

const REQUEST = {
  type: "object",
  description: "Present if the seeding replaces the cluster's data.",
  required: ["id", "startedAt"],
  properties: {
    id: text("The UID of the EtcdRestore, or a unique name for a recovery."),
    recoveryID: text("For a recovery or a failover, the digest of the fields that requested it."),
    storeRef: referenceTo("The EtcdBackupStore that receives the backups of the replaced data."),
    startedAt: time("When the replacement began."),
  },
} as const satisfies Schema;

const VOLUME_ROW = {
  type: "object",
  required: ["ordinal", "uid", "verdict"],
  properties: {
    ordinal: int64("The ordinal of its pod."),
    uid: text("The UID of its PVC."),
    verdict: VOLUME_VERDICT,
    backup: text("The EtcdBackup that the verdict rests on."),
  },
} as const satisfies Schema;

/** The schema of `EtcdCluster.status.seeding`. */
export const SEEDING = {
  type: "object",
  description:
    "Present while the operator creates, restores or recovers the cluster, or fails over. It starts one member, the seed, which all others then join.",
  required: ["cause", "source", "phase"],
  properties: {
    cause: CAUSE,
    source: {
      type: "string",
      description: "What the seed starts with: nothing, a snapshot in a store, or the data on its own volume.",
      enum: ["Empty", "Snapshot", "Volume"],
    },
    phase: {
      type: "string",
      description:
        "Stop: the pods stop. Preserve: Jobs back up volumes. Prepare: the new data is written. Permit: the seed starts. Serve: it has started. Retire: it serves, and the old volumes are backed up and deleted. Lost: it has stopped serving, and the old volumes are kept. RollBack: the previous data returns.",
      enum: ["Stop", "Preserve", "Prepare", "Permit", "Serve", "Retire", "Lost", "RollBack"],
    },
    parent: PARENT,
    permit: PERMIT,
    request: REQUEST,
    ordinal: int64("In a replacement, the ordinal of the seed, once it is chosen."),
    snapshot: {
      type: "object",
      description: "In a replacement, the snapshot that the seed starts with.",
      required: ["storeRef", "key"],
      properties: {
        storeRef: referenceTo("The EtcdBackupStore that holds it."),
        key: text("Its key in the store."),
        sha256: text("The SHA-256 checksum of the stored file."),
      },
    },
    wayBack: {
      type: "object",
      description: "The cluster that resumes if the request ends before the seed's permit.",
      required: ["clusterID"],
      properties: { clusterID: text("Its ID, in hex."), life: text("Its status.life.") },
    },
    volumes: {
      type: "array",
      description: "The volumes from before the replacement. A volume without an entry stays.",
      maxItems: 32,
      "x-kubernetes-list-type": "atomic",
      items: VOLUME_ROW,
    },
    oldCopyUID: text("In a failover in place, the PVC that becomes status.oldCopyUID."),
    failure: {
      type: "object",
      description: "Why a restore in place cannot succeed. Its EtcdRestore then fails.",
      required: ["reason", "message"],
      properties: { reason: text("The reason of the EtcdRestore's condition."), message: text("The cause.") },
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "!has(self.request) || has(self.ordinal) || self.phase in ['Stop', 'Preserve', 'RollBack']",
      message: "a replacement chooses its seed before the phase Prepare",
    },
  ],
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
export type Seeding = FromSchema<typeof SEEDING>;

/** The record of a seeding that replaces the cluster's data. */
export type ReplacementRecord = Seeding &
  Required<Pick<Seeding, "request" | "volumes">> & { readonly cause: Exclude<Seeding["cause"], "Create"> } & (
    | { readonly phase: "Stop" | "Preserve" | "RollBack" }
    | { readonly phase: "Prepare" | "Permit" | "Serve" | "Retire" | "Lost"; readonly ordinal: number }
  );

/** One entry of `status.seeding.volumes`. */
export type VolumeRow = FromSchema<typeof VOLUME_ROW>;

/** Returns the record of the replacement that is in progress. */
export function replacementOf(status: { readonly seeding?: Seeding } | undefined): ReplacementRecord | undefined {
  return status?.seeding?.request && (status.seeding as ReplacementRecord);
}

/** Returns the cluster's ID or, until a replacement has given it a new one, the ID of the cluster that is replaced. */
export function lastClusterId(
  status: { readonly clusterID?: string; readonly seeding?: Seeding } | undefined,
): string | undefined {
  return status?.clusterID ?? status?.seeding?.wayBack?.clusterID;
}

/** Checks whether all of the former data is still in place, which holds until the seed gets its permit. */
export function canRollBack(seeding: Seeding | undefined): boolean {
  return seeding?.wayBack !== undefined && !seeding.permit;
}

/** The cluster that another one descends from. */
export type ParentCluster = FromSchema<typeof PARENT>;

/** A cluster whose data another one has continued, directly or through others. */
export type Ancestor = FromSchema<typeof ANCESTOR>;
