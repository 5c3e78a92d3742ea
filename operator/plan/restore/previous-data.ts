import type { ArchiveStatus } from "../../types/backup/archive-schema.ts";
import { REVISION_BUMP } from "../../types/restore/restored-marker.ts";
import type { RestoreObservation } from "./restore-progress.ts";

/**
 * Describes how much of the data that an in-place restore replaced is in the archive. Returns undefined if there is no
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
 * Returns the last archived revision of the previous cluster. The status describes that cluster until the new cluster's
 * archiver has reported.
 */
function previousEndRevision(archive: ArchiveStatus, clusterId: string | undefined): number | undefined {
  return archive.clusterID === clusterId ? archive.previous?.revision : archive.revision;
}

/**
 * Returns the last revision of the previous data, or 0 if it is unknown. The restored revision is a fixed distance
 * above that of the previous data or the snapshot, whichever is higher.
 */
function lastPreviousRevision(restoredRevision: number, snapshotRevision = Infinity): number {
  const highest = restoredRevision - REVISION_BUMP;
  return highest > snapshotRevision ? highest : 0;
}
