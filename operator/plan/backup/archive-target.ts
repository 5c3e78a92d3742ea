import type { ArchiveTarget, StoredRevision } from "../../types/backup/archive-schema.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";

/** The objects of a backup's namespace that record what its store has held. */
export interface StoreRecords {
  readonly schedules: readonly EtcdBackupSchedule[];
  readonly backups: readonly EtcdBackup[];
}

/**
 * Returns the target of a backup that is rebuilt from the archive. A store cannot show that its newest files are missing,
 * so a request for the newest revision carries the highest revisions that the schedules and the backups have recorded.
 */
export function archiveTarget({ metadata, spec }: EtcdBackup, records: StoreRecords): ArchiveTarget | undefined {
  const target = spec.fromArchive;
  const isNewest = target && target.time === undefined && target.revision === undefined;
  if (!isNewest || (target.namespace ?? metadata.namespace) !== metadata.namespace) return target;
  const isOfSource = (other: EtcdBackup | EtcdBackupSchedule): boolean =>
    other.spec.clusterRef.name === spec.clusterRef.name && other.spec.storeRef.name === spec.storeRef.name;
  const archived = records.schedules
    .filter(isOfSource)
    .flatMap(({ metadata: { name }, status }) =>
      [status?.archive, status?.archive?.previous].flatMap((end) => storedRevision(`EtcdBackupSchedule ${name}`, end)),
    );
  const current = records.schedules.filter(isOfSource).flatMap(({ status }) => status?.archive?.clusterID ?? []);
  const backedUp = records.backups
    .filter(isOfSource)
    // A backup of one member's volume may have writes that were never committed.
    .filter((other) => other.spec.member === undefined && other.metadata.deletionTimestamp === undefined)
    .flatMap((other) => storedRevision(`EtcdBackup ${other.metadata.name}`, other.status));
  const stored = [...Map.groupBy([...archived, ...backedUp], ({ clusterID }) => clusterID).values()].map((revisions) =>
    revisions.reduce((highest, next) => (next.revision > highest.revision ? next : highest)),
  );
  const marked = stored.map((entry) => ({ ...entry, isCurrent: current.includes(entry.clusterID) }));
  return stored.length === 0 ? target : { ...target, stored: marked };
}

function storedRevision(
  source: string,
  { clusterID, revision }: { readonly clusterID?: string; readonly revision?: number } = {},
): readonly StoredRevision[] {
  return clusterID === undefined || revision === undefined ? [] : [{ clusterID, revision, source }];
}
