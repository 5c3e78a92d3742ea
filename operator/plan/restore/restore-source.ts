import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { hasReplacedData } from "../../types/backup/replaced-data.ts";
import type { EtcdRestore, EtcdRestoreStatus } from "../../types/restore/etcd-restore.ts";
import type { FoundBackup } from "../../types/jobs/job-result.ts";
import { findCondition } from "../../types/condition.ts";
import { finalBackupName } from "../../types/names.ts";
import { START_DELAY_REASONS, strandedOn, type JobOutcome } from "../backup/job-outcome.ts";
import { snapshotSizes } from "../../types/backup/snapshot-sizes.ts";

/** How long a restore waits for an object that it refers to, which may have been created at the same time. */
const MISSING_LIMIT_MS = 30_000;

/** The snapshot that a restore reads. */
export type RestoreSnapshot = NonNullable<EtcdRestoreStatus["snapshot"]>;

/** The result of resolving a restore's `spec.source`. */
export type ResolvedSource =
  /** `found` describes the backup that a search chose, because the user did not name it. */
  | { readonly kind: "Resolved"; readonly snapshot: RestoreSnapshot; readonly found?: string }
  /** A Job has to search the store. `SearchAgain` means that the last Job will give no result. */
  | { readonly kind: "Search" | "SearchAgain" }
  | { readonly kind: "Wait" | "Fail"; readonly reason: string; readonly message: string; readonly hasStartTime?: true };

/** The observed state of the objects that a restore refers to. */
export interface RestoreSourceObjects {
  readonly nowMs: number;
  readonly backup: EtcdBackup | undefined;
  /** Checks whether a store with this name exists. */
  readonly hasStore: (name: string) => boolean;
  /** The Job that searches for a cluster's newest backup. */
  readonly search: JobOutcome;
}

/**
 * Resolves an EtcdRestore's `spec.source` to a snapshot in a store. It does not check that the snapshot is valid and
 * intact: the pod that fetches it does.
 */
export function restoreSource(restore: EtcdRestore, objects: RestoreSourceObjects): ResolvedSource {
  const { backupRef, snapshot, latest } = restore.spec.source;
  if (latest) return resolveLatest(restore, latest, objects);
  if (snapshot) return resolveInStore(restore, { storeRef: snapshot.storeRef, key: snapshot.key }, objects);
  if (!backupRef)
    return { kind: "Fail", reason: "NoSource", message: "spec.source must set one of backupRef, snapshot and latest" };
  const { backup } = objects;
  if (!backup)
    return waitForMissingObject(
      restore,
      "BackupNotFound",
      `EtcdBackup ${backupRef.name} does not exist`,
      objects.nowMs,
    );
  if (backup.metadata.deletionTimestamp !== undefined)
    return { kind: "Fail", reason: "BackupNotFound", message: `EtcdBackup ${backupRef.name} is being deleted` };
  return resolveBackup(restore, backup, objects);
}

function resolveLatest(
  restore: EtcdRestore,
  { storeRef }: NonNullable<EtcdRestore["spec"]["source"]["latest"]>,
  objects: RestoreSourceObjects,
): ResolvedSource {
  const { search } = objects;
  const reason = "SearchingBackup";
  if (strandedOn(search) !== undefined) return { kind: "SearchAgain" };
  switch (search.kind) {
    case "Missing":
      if (objects.hasStore(storeRef.name)) return { kind: "Search" };
      return waitForMissingObject(
        restore,
        "StoreNotFound",
        `EtcdBackupStore ${storeRef.name} does not exist`,
        objects.nowMs,
      );
    case "Terminating":
      return { kind: "Wait", reason, message: "searching for the latest backup again" };
    case "Running": {
      const searching = `a Job is searching for the latest backup in EtcdBackupStore ${storeRef.name}`;
      const { problem } = search;
      if (!problem) return { kind: "Wait", reason, message: searching };
      return { kind: "Wait", reason: problem.reason, message: `${searching} and is retrying: ${problem.message}` };
    }
    case "Failed":
      return { kind: "Fail", reason: search.reason, message: search.message };
    case "Succeeded": {
      const { result } = search;
      if (result?.ok !== true || result.command !== "backup-find") return { kind: "SearchAgain" };
      const { key, sha256, revision, clusterID } = result;
      return {
        kind: "Resolved",
        snapshot: { storeRef, key, sha256, revision, clusterID, ...snapshotSizes(result) },
        found: describeFoundBackup(result),
      };
    }
  }
}

function describeFoundBackup({ key, revision, completedAt, archivedRevision, skipped }: FoundBackup): string {
  const archiveNote =
    archivedRevision === undefined
      ? ""
      : `; the archive continues to revision ${String(archivedRevision)}, which an EtcdBackup with spec.fromArchive would restore`;
  const skippedNote = skipped
    ? `; skipped backups: ${String(skipped.count)} (the newest because ${skipped.cause})`
    : "";
  return `the latest backup is ${key} with revision ${String(revision)}, completed at ${completedAt}${archiveNote}${skippedNote}`;
}

function resolveBackup(restore: EtcdRestore, backup: EtcdBackup, objects: RestoreSourceObjects): ResolvedSource {
  const { name } = backup.metadata;
  const { key, sha256, revision, clusterID, message = "" } = backup.status ?? {};
  switch (backup.status?.phase) {
    case undefined:
    case "Pending":
    case "Running":
      return {
        kind: "Wait",
        reason: "BackupNotComplete",
        message: `EtcdBackup ${name} is not complete yet: ${message}`,
        ...(reportsStartTime(backup) && { hasStartTime: true }),
      };
    case "Failed": {
      const failed = `EtcdBackup ${name} failed, so there is nothing to restore: ${message}`;
      return { kind: "Fail", reason: "BackupFailed", message: failed };
    }
    case "Completed":
    case "Verified":
      return resolveInStore(
        restore,
        {
          storeRef: backup.spec.storeRef,
          key: key ?? "",
          ...snapshotSizes(backup.status),
          ...(sha256 !== undefined && { sha256 }),
          ...(revision !== undefined && { revision }),
          ...(clusterID !== undefined && { clusterID }),
          // Replaced data is meant to return into a cluster that has a quorum.
          ...(backup.spec.member !== undefined &&
            !isFinalBackup(backup) &&
            !hasReplacedData(backup) && { member: backup.spec.member }),
        },
        objects,
      );
  }
}

/** Checks whether an unfinished backup's message has a start time. It has none while the Job waits for a pod. */
function reportsStartTime({ status }: EtcdBackup): boolean {
  if (START_DELAY_REASONS.has(findCondition(status?.conditions, "Failed")?.reason ?? "")) return false;
  return status?.phase === "Pending" || status?.startedAt !== undefined;
}

/**
 * Checks whether this is the final backup of a deleted cluster. Such a backup names one member, but holds every write
 * that the cluster acknowledged.
 */
function isFinalBackup({ metadata, spec, status }: EtcdBackup): boolean {
  return metadata.name === finalBackupName(spec.clusterRef.name, status?.clusterUID ?? "");
}

function resolveInStore(
  restore: EtcdRestore,
  snapshot: RestoreSnapshot,
  objects: RestoreSourceObjects,
): ResolvedSource {
  const { name } = snapshot.storeRef;
  if (objects.hasStore(name)) return { kind: "Resolved", snapshot };
  return waitForMissingObject(restore, "StoreNotFound", `EtcdBackupStore ${name} does not exist`, objects.nowMs);
}

function waitForMissingObject(
  { metadata, status }: EtcdRestore,
  reason: string,
  problem: string,
  nowMs: number,
): ResolvedSource {
  const message = `${problem} in namespace ${metadata.namespace}`;
  const sinceMs = Date.parse(status?.startedAt ?? "");
  const hasTimedOut = nowMs - sinceMs >= MISSING_LIMIT_MS;
  if (hasTimedOut) return { kind: "Fail", reason, message: `${message}: create it, then create another EtcdRestore` };
  return { kind: "Wait", reason, message };
}
