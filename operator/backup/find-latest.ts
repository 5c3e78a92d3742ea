import { FROM_ARCHIVE_FOLDER } from "../types/backup-layout.ts";
import { VOLUME_SCHEME, type Manifest } from "../types/manifest.ts";
import { finalBackupName } from "../types/names.ts";
import { JobError } from "./job-error.ts";
import { listBackups, manifestOf, skipCause, type ListedBackup } from "./list-backups.ts";
import type { ObjectStore } from "./object-store.ts";

/** Other clusters of the same name that are told of; whoever has more has to look for himself. */
const OTHERS_MAX = 5;

/** Whose backups are looked through. */
export interface BackedUpCluster {
  readonly namespace: string;
  readonly cluster: string;
  /** Undefined: every cluster that ever had the name. */
  readonly clusterUid?: string | undefined;
}

/** The newest backup, and the UIDs of other clusters of that name which have backups in the store, too. */
export interface LatestBackup {
  readonly manifest: Manifest;
  readonly others: readonly string[];
  /** One cause for each backup that was skipped, oldest first. */
  readonly skipped: readonly string[];
}

/**
 * Finds a cluster's newest backup by the manifests in the store, because another Kubernetes may have had the EtcdBackups.
 * It ignores the backup of a volume, whose member may have stopped long before. It skips an unreadable backup only if that
 * is older than the result.
 */
export async function findLatest(
  store: ObjectStore,
  { namespace, cluster, clusterUid }: BackedUpCluster,
  log: (line: string) => void,
): Promise<LatestBackup> {
  const backups = await listBackups(store, `${namespace}/${cluster}/`);
  const usable = backups.flatMap((backup) => {
    const manifest = manifestOf(backup);
    return manifest && !mayBeStale(manifest) ? [{ ...backup, manifest }] : [];
  });
  const isWanted = ({ place }: ListedBackup): boolean => place.clusterUid === (clusterUid ?? place.clusterUid);
  const found = usable.filter(isWanted).toSorted((a, b) => (isLater(a.manifest, b.manifest) ? -1 : 1))[0];
  const skipped = backups
    .filter((backup) => !manifestOf(backup) && isWanted(backup) && backup.place.clusterUid !== FROM_ARCHIVE_FOLDER)
    .toSorted((a, b) => storedMs(a) - storedMs(b));
  for (const backup of skipped) log(`skipped: ${skipCause(backup)}`);
  // A snapshot without a manifest may still be uploading.
  const newer = skipped.findLast((backup) => backup.content && (!found || storedMs(backup) >= storedMs(found)));
  if (newer) throw unreadable(newer, found);
  const uids = [...new Set(usable.map(({ place }) => place.clusterUid))];
  if (!found) throw nothing(store, { namespace, cluster, clusterUid }, uids);
  const others = uids.filter((uid) => uid !== found.manifest.clusterUID).slice(0, OTHERS_MAX);
  return { manifest: found.manifest, others, skipped: skipped.map(skipCause) };
}

/** Overwriting a manifest changes its time, so the snapshot's time comes first. */
function storedMs({ snapshot, manifestFile }: ListedBackup): number {
  return (snapshot ?? manifestFile)?.modifiedMs ?? Infinity;
}

function unreadable(newest: ListedBackup, older: ListedBackup | undefined): JobError {
  const code = newest.content instanceof JobError ? newest.content.code : "BackupNotFound";
  const advice = older
    ? `. To restore the newest readable backup instead, set source.snapshot.key to ${older.key}`
    : "";
  return new JobError(code, `the latest backup cannot be read: ${skipCause(newest)}${advice}`);
}

/** The last backup of a deleted cluster is read from a volume too, but from one that holds every acknowledged write. */
function mayBeStale({ endpoint, backupName, clusterName, clusterUID, logTrouble }: Manifest): boolean {
  const isFinal = backupName === finalBackupName(clusterName, clusterUID) && logTrouble === undefined;
  return endpoint.startsWith(VOLUME_SCHEME) && !isFinal;
}

/** Keys break ties, so that everybody finds the same. */
function isLater(left: Manifest, right: Manifest): boolean {
  const ms = Date.parse(left.completedAt) - Date.parse(right.completedAt);
  return ms > 0 || (ms === 0 && left.key > right.key);
}

function nothing(
  { description }: ObjectStore,
  { namespace, cluster, clusterUid }: BackedUpCluster,
  uids: readonly string[],
): JobError {
  const whose = clusterUid === undefined ? "" : ` with UID ${clusterUid}`;
  const there =
    uids.length === 0
      ? "check namespace, clusterName and the store"
      : `backups exist for the UIDs ${uids.slice(0, OTHERS_MAX).join(", ")}: correct clusterUID, or omit it`;
  const what = `no backup of EtcdCluster ${cluster} in namespace ${namespace}${whose} was found in ${description}`;
  return new JobError("BackupNotFound", `${what}; ${there}`);
}
