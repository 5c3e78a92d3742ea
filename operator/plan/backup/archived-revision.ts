import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { HexId } from "../../types/hex-id.ts";

/**
 * Returns the last revision of this cluster ID that all the schedules' archives are known to have. Returns undefined if
 * no schedule archives. A stale status only makes the result too low.
 *
 * A status without a revision for this ID counts as 0. That archive is new, or its archiver has restarted and cannot
 * list the store, and may then need any revision.
 */
export function archivedRevision(schedules: readonly EtcdBackupSchedule[], clusterId: HexId): number | undefined {
  const revisions = schedules
    .filter(({ metadata, spec }) => spec.archive && !spec.suspend && metadata.deletionTimestamp === undefined)
    .map(({ status }) => (status?.archive?.clusterID === clusterId ? (status.archive.revision ?? 0) : 0));
  return lowestRevision(revisions);
}

/** Returns the lowest of the revisions that are defined, if there is one. */
export function lowestRevision(revisions: readonly (number | undefined)[]): number | undefined {
  const defined = revisions.filter((revision) => revision !== undefined);
  return defined.length === 0 ? undefined : Math.min(...defined);
}
