import type { ArchiveStatus } from "../../types/backup/archive-schema.ts";
import { REVISION_BUMP } from "../../types/restore/restored-marker.ts";
import type { RestoreObservation } from "./restore-progress.ts";

/**
 * Describes how much of the previous data, which an in-place restore has replaced, can still be restored from the
 * archive. The archive is the history of the cluster's changes in the backup store. Returns undefined if there is no
 * archive.
 */
export function previousDataText(
  { restore, cluster, archives }: RestoreObservation,
  restoredRevision = 0,
): string | undefined {
  if (archives.length === 0) return undefined;
  const endRevisions = archives.flatMap((archive) => previousEndRevision(archive, cluster?.status?.clusterID) ?? []);
  if (endRevisions.length === 0) return "The archive cannot restore the previous data";
  const archived = Math.max(...endRevisions);
  const lastRevision = lastPreviousRevision(restoredRevision, restore.status?.snapshot?.revision);
  const missing =
    lastRevision > archived ? `, and lacks revisions ${String(archived + 1)} to ${String(lastRevision)}` : "";
  return `The archive has the previous data up to revision ${String(archived)}${missing}`;
}

/**
 * Returns the last archived revision of the previous cluster. The archive status keeps describing the previous cluster
 * until archiving of the new cluster has been reported.
 */
function previousEndRevision(archive: ArchiveStatus, clusterId: string | undefined): number | undefined {
  return archive.clusterID === clusterId ? archive.previous?.revision : archive.revision;
}

/**
 * Returns the last revision of the previous data, or 0 if it is unknown. A restore takes the revision of the previous
 * data or of the snapshot, whichever is higher, and adds `REVISION_BUMP`. The previous revision can therefore be
 * derived only if it was the higher one.
 */
function lastPreviousRevision(restoredRevision: number, snapshotRevision = Infinity): number {
  const highest = restoredRevision - REVISION_BUMP;
  return highest > snapshotRevision ? highest : 0;
}
