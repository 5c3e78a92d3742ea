import { FROM_ARCHIVE_FOLDER } from "../../types/backup/backup-layout.ts";
import type { Manifest } from "../../types/backup/manifest.ts";
import { JobError } from "../job/job-error.ts";
import { isReplacedData, soleDescendant, storedClusters, type StoredCluster } from "./descent.ts";
import { listBackups, usableManifest, skipCause, type ListedBackup } from "./list-backups.ts";
import type { ObjectStore } from "../store/object-store.ts";

/** The maximum number of UIDs that an error lists. */
const MAX_LISTED_UIDS = 5;

/** The cluster whose backups are searched. */
export interface BackedUpCluster {
  readonly namespace: string;
  readonly cluster: string;
  /** If undefined, one cluster must descend from all others that have had this name. */
  readonly clusterUid?: string | undefined;
}

/** The result of a search. */
export interface LatestBackup {
  readonly manifest: Manifest;
  /** One cause for each backup that was skipped, oldest first. */
  readonly skipped: readonly string[];
}

/**
 * Finds a cluster's newest backup from the manifests in the store, because the EtcdBackups may have been in another
 * Kubernetes cluster.
 *
 * Backups that were read from a volume are ignored, because their member may have stopped long before. The exception is
 * the final backup of a deleted cluster. Snapshots of replaced data are ignored too.
 *
 * An unreadable backup is skipped if it is older than the result or has no manifest. Otherwise the search fails.
 */
export async function findLatestBackup(
  store: ObjectStore,
  { namespace, cluster, clusterUid }: BackedUpCluster,
  log: (line: string) => void,
): Promise<LatestBackup> {
  const backups = await listBackups(store, `${namespace}/${cluster}/`);
  const clusters = storedClusters(backups);
  const isRequested = (uid: string): boolean => uid === (clusterUid ?? uid);
  const requested = clusters.filter(({ uid }) => isRequested(uid));
  const manifest = soleDescendant(requested, "source.latest.clusterUID")?.latest;
  const latest = backups.find(({ key }) => key === manifest?.key);
  const skipped = backups
    .filter(
      (backup) =>
        !usableManifest(backup) &&
        isRequested(backup.location.clusterUid) &&
        backup.location.clusterUid !== FROM_ARCHIVE_FOLDER,
    )
    .toSorted((a, b) => storedMs(a) - storedMs(b));
  for (const backup of skipped) log(`skipped: ${skipCause(backup)}`);
  // A snapshot without a manifest may still be uploading.
  const newerUnreadable = skipped.findLast(
    (backup) => backup.content && (!latest || storedMs(backup) >= storedMs(latest)),
  );
  if (newerUnreadable) throw unreadableBackupError(newerUnreadable, latest);
  if (!manifest) throw noBackupError(store, { namespace, cluster, clusterUid }, clusters, requested);
  return { manifest, skipped: skipped.map(skipCause) };
}

/**
 * Returns the time at which a backup was stored. It prefers the snapshot's time, because overwriting a manifest changes
 * the manifest's time.
 */
function storedMs({ snapshot, manifestFile }: ListedBackup): number {
  return (snapshot ?? manifestFile)?.modifiedMs ?? Infinity;
}

function unreadableBackupError(newest: ListedBackup, older: ListedBackup | undefined): JobError {
  const code = newest.content instanceof JobError ? newest.content.code : "BackupNotFound";
  const advice = older
    ? `. To restore the newest readable backup instead, set source.snapshot.key to ${older.key}`
    : "";
  return new JobError(code, `the latest backup cannot be read: ${skipCause(newest)}${advice}`);
}

function noBackupError(
  { description }: ObjectStore,
  { namespace, cluster, clusterUid }: BackedUpCluster,
  clusters: readonly StoredCluster[],
  requested: readonly StoredCluster[],
): JobError {
  const uids = clusters.filter(({ latest }) => latest).map(({ uid }) => uid);
  const replaced = requested
    .flatMap(({ manifests }) => manifests.filter((manifest) => isReplacedData(manifest, manifests)))
    .toSorted((a, b) => Number(!a.logTrouble) - Number(!b.logTrouble) || a.revision - b.revision)
    .at(-1);
  const uidSuffix = clusterUid === undefined ? "" : ` with UID ${clusterUid}`;
  const remedy =
    uids.length === 0
      ? "check namespace, clusterName and the store"
      : `backups exist for the UIDs ${uids.slice(0, MAX_LISTED_UIDS).join(", ")}: correct clusterUID, or omit it`;
  const message = `no backup of EtcdCluster ${cluster} in namespace ${namespace}${uidSuffix} was found in ${description}`;
  const byKey =
    replaced &&
    `it has only snapshots of replaced data: to restore the most advanced one, set source.snapshot.key to ${replaced.key}`;
  return new JobError("BackupNotFound", `${message}; ${byKey ?? remedy}`);
}
