import { parseSnapshotKey } from "../../types/backup/backup-layout.ts";
import type { Condition } from "../../types/condition.ts";
import type { EtcdBackup, EtcdBackupStatus } from "../../types/backup/etcd-backup.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import { backupOutcome } from "./finished-backup.ts";

/**
 * The status of a finished EtcdBackup, stored in an annotation so that a copy of the object can be recognized. Tools
 * that copy objects drop the status and keep annotations.
 */
interface BackupRecord {
  /**
   * The identity of the backup: its name and the names of its cluster and its store. A copy that changes any of these
   * names is a new backup.
   */
  readonly of: string;
  /** UID of the object that took the backup. */
  readonly uid: string;
  readonly status: EtcdBackupStatus;
}

/** Returns the annotation value to write, or undefined if the backup has not finished or is already annotated. */
export function pendingRecordAnnotation(backup: EtcdBackup): string | undefined {
  const { status } = backup;
  if (!status || backupOutcome(backup) === undefined) return undefined;
  const recorded = recordedStatus(backup);
  if (recorded && recorded.phase === status.phase && recorded.sha256 === status.sha256) return undefined;
  return JSON.stringify({ of: backupIdentity(backup), uid: backup.metadata.uid, status } satisfies BackupRecord);
}

/**
 * Returns the status that the object's annotation records, adapted for use as the status of a copy. Returns undefined
 * unless the annotation describes a finished backup with the same identity.
 */
export function recordedStatus(backup: EtcdBackup): EtcdBackupStatus | undefined {
  const { annotations, generation: observedGeneration = 0 } = backup.metadata;
  const { of, status } = parseRecord(annotations?.[ANNOTATIONS.snapshot]);
  if (of !== backupIdentity(backup) || !status || backupOutcome({ ...backup, status }) === undefined) return undefined;
  const conditions: readonly Condition[] = Array.isArray(status.conditions) ? status.conditions : [];
  const uncheckedMessage =
    "the original EtcdBackup verified the snapshot; this copy has not checked that it still exists";
  const isStored = status.phase !== "Failed";
  return {
    ...status,
    ...(isStored && {
      message: `revision ${String(status.revision)} was stored as ${status.uri ?? ""}: ${uncheckedMessage}`,
    }),
    observedGeneration,
    conditions: conditions.map((condition) => ({
      ...condition,
      ...(isStored && condition.type === "Verified" && { reason: "VerifiedByOriginal", message: uncheckedMessage }),
      observedGeneration,
    })),
  };
}

/**
 * Checks whether the backup is a copy that has not been annotated as the snapshot's owner. The original may still exist
 * in another Kubernetes cluster.
 */
export function sharesSnapshot(backup: EtcdBackup): boolean {
  const { annotations, uid } = backup.metadata;
  const record = parseRecord(annotations?.[ANNOTATIONS.snapshot]);
  return record.of === backupIdentity(backup) && record.uid !== uid && annotations?.[ANNOTATIONS.ownsSnapshot] !== uid;
}

/**
 * Checks whether this backup would write to the key. A copy in another namespace must not delete the original's
 * snapshot.
 */
export function ownsKey({ metadata, spec }: EtcdBackup, key: string): boolean {
  const keyParts = parseSnapshotKey(key);
  return (
    keyParts?.namespace === metadata.namespace &&
    keyParts.cluster === spec.clusterRef.name &&
    keyParts.backup === metadata.name
  );
}

function backupIdentity({ metadata, spec }: EtcdBackup): string {
  return [metadata.name, spec.clusterRef.name, spec.storeRef.name].join("/");
}

function parseRecord(text: string | undefined): Partial<BackupRecord> {
  if (text === undefined) return {};
  try {
    return (JSON.parse(text) as Partial<BackupRecord> | null) ?? {};
  } catch {
    return {};
  }
}
