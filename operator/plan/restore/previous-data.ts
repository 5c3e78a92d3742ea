import type { ArchiveStatus } from "../../types/backup/archive-schema.ts";
import { REVISION_BUMP } from "../../types/restore/restored-marker.ts";
import type { RestoreObservation } from "./restore-progress.ts";

/** After an in-place restore: how much of the replaced data the archive has. Undefined without an archive. */
export function previousDataText(
  { restore, cluster, archives }: RestoreObservation,
  restoredRevision = 0,
): string | undefined {
  if (archives.length === 0) return undefined;
  const ends = archives.flatMap((archive) => previousEndRevision(archive, cluster?.status?.clusterID) ?? []);
  if (ends.length === 0) return "The archive cannot restore the previous data";
  const archived = Math.max(...ends);
  const reached = reachedRevision(restoredRevision, restore.status?.snapshot?.revision);
  const missing = reached > archived ? `, and lacks revisions ${String(archived + 1)} to ${String(reached)}` : "";
  return `The archive has the previous data up to revision ${String(archived)}${missing}`;
}

/** The status describes the previous cluster until the new one's archiver has reported. */
function previousEndRevision(archive: ArchiveStatus, clusterId: string | undefined): number | undefined {
  return archive.clusterID === clusterId ? archive.previous?.revision : archive.revision;
}

/** The restored revision is a fixed distance above that of the previous data or the snapshot, whichever is higher. */
function reachedRevision(restoredRevision: number, snapshotRevision = Infinity): number {
  const highest = restoredRevision - REVISION_BUMP;
  return highest > snapshotRevision ? highest : 0;
}
