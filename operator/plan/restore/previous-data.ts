import type { ArchiveStatus } from "../../types/backup/archive-schema.ts";
import type { ConditionUpdate } from "../../types/condition.ts";
import { incompleteArchiveText, type TailArchive } from "../../types/restore/archive-tail.ts";
import { REVISION_BUMP } from "../../types/restore/restored-marker.ts";
import { truncateMessage } from "../backup/status-message.ts";
import type { RestoreObservation } from "./restore-progress.ts";

/**
 * Describes how much of the previous data, which an in-place restore has replaced, can still be restored from the
 * archive. The archive is the history of the cluster's changes in the backup store. Returns undefined if there is no
 * archive.
 */
export function previousDataText(observation: RestoreObservation, restoredRevision = 0): string | undefined {
  if (observation.archives.length + appendedArchives(observation).length === 0) return undefined;
  const warnings = appendedArchives(observation).filter(isIncomplete).map(incompleteArchiveText);
  return truncateMessage([archivedRevisionsText(observation, restoredRevision), ...warnings].join(". "));
}

/** Returns the condition that says whether the archives have every write that the replaced cluster acknowledged. */
export function previousDataCondition(
  observation: RestoreObservation,
): ConditionUpdate<"PreviousDataArchived"> | undefined {
  const [type, archives] = ["PreviousDataArchived", appendedArchives(observation)] as const;
  if (archives.length === 0) return undefined;
  const incomplete = archives.filter(isIncomplete);
  const reason = incomplete[0]?.outcome;
  return reason === undefined
    ? { type, status: "True", reason: "Complete", message: "every archive has all acknowledged writes" }
    : { type, status: "False", reason, message: truncateMessage(incomplete.map(incompleteArchiveText).join(". ")) };
}

/** Returns the archives to which this restore has finished appending the stopped members' writes. */
function appendedArchives({ restore, cluster }: RestoreObservation): readonly TailArchive[] {
  const tail = cluster?.status?.archiveTail;
  return tail && tail.restoreUID === restore.metadata.uid
    ? tail.archives.filter(({ outcome }) => outcome !== undefined)
    : [];
}

function isIncomplete({ outcome }: TailArchive): boolean {
  return outcome !== "Complete";
}

function archivedRevisionsText(observation: RestoreObservation, restoredRevision: number): string {
  const { restore, cluster, archives } = observation;
  const endRevisions = [
    ...archives.flatMap((archive) => previousEndRevision(archive, cluster?.status?.clusterID) ?? []),
    ...appendedArchives(observation).flatMap(({ revision }) => revision ?? []),
  ];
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
