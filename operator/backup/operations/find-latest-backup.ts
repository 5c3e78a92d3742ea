import { FROM_ARCHIVE_FOLDER } from "../../types/backup/backup-layout.ts";
import { VOLUME_SCHEME, type Manifest } from "../../types/backup/manifest.ts";
import { parseRecoveryBackupName } from "../../types/backup/replaced-data.ts";
import { finalBackupName } from "../../types/names.ts";
import { JobError } from "../job/job-error.ts";
import { listBackups, usableManifest, skipCause, type ListedBackup } from "./list-backups.ts";
import type { ObjectStore } from "../store/object-store.ts";

/**
 * The maximum number of other clusters with the same name that are reported. To find any more, the user must list the
 * store.
 */
const MAX_OTHER_CLUSTERS = 5;

/** The cluster whose backups are searched. */
export interface BackedUpCluster {
  readonly namespace: string;
  readonly cluster: string;
  /** If undefined, the search covers every cluster that has had this name. */
  readonly clusterUid?: string | undefined;
}

/** The newest backup, and the UIDs of other clusters with the same name that also have backups in the store. */
export interface LatestBackup {
  readonly manifest: Manifest;
  readonly others: readonly string[];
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
  const readable = backups
    .flatMap((backup) => {
      const manifest = usableManifest(backup);
      return manifest ? [{ ...backup, manifest }] : [];
    })
    .toSorted((a, b) => (isCompletedLater(a.manifest, b.manifest) ? -1 : 1));
  const manifests = readable.map(({ manifest }) => manifest);
  const replaced = readable.filter(({ manifest }) => isReplacedData(manifest, manifests));
  const usable = readable.filter((backup) => !replaced.includes(backup) && !mayBeStale(backup.manifest));
  const matchesCluster = ({ location }: ListedBackup): boolean =>
    location.clusterUid === (clusterUid ?? location.clusterUid);
  const latest = usable.find(matchesCluster);
  const skipped = backups
    .filter(
      (backup) =>
        !usableManifest(backup) && matchesCluster(backup) && backup.location.clusterUid !== FROM_ARCHIVE_FOLDER,
    )
    .toSorted((a, b) => storedMs(a) - storedMs(b));
  for (const backup of skipped) log(`skipped: ${skipCause(backup)}`);
  // A snapshot without a manifest may still be uploading.
  const newerUnreadable = skipped.findLast(
    (backup) => backup.content && (!latest || storedMs(backup) >= storedMs(latest)),
  );
  if (newerUnreadable) throw unreadableBackupError(newerUnreadable, latest);
  const uids = [...new Set(usable.map(({ location }) => location.clusterUid))];
  if (!latest) throw noBackupError(store, { namespace, cluster, clusterUid }, uids, replaced.find(matchesCluster));
  const others = uids.filter((uid) => uid !== latest.manifest.clusterUID).slice(0, MAX_OTHER_CLUSTERS);
  return { manifest: latest.manifest, others, skipped: skipped.map(skipCause) };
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

/**
 * Checks whether a backup was read from a volume that may lack recent writes. The final backup of a deleted cluster is
 * also read from a volume, but that volume holds every acknowledged write unless `logTrouble` reports a problem with
 * its log.
 */
function mayBeStale({ endpoint, backupName, clusterName, clusterUID, logTrouble }: Manifest): boolean {
  const isFinal = backupName === finalBackupName(clusterName, clusterUID) && logTrouble === undefined;
  return endpoint.startsWith(VOLUME_SCHEME) && !isFinal;
}

/**
 * Checks whether a restore, a recovery or a rejoin has replaced a snapshot's data. A recovery's manifest may lack the
 * mark, and a failover's first backup of the new cluster has the same kind of name. That one has the ordinal 0, is alone
 * with its ID, and is the first of its cluster. A recovery's backup that looks the same has the data that the recovery kept.
 */
function isReplacedData(manifest: Manifest, all: readonly Manifest[]): boolean {
  if (manifest.replacedData) return true;
  const name = parseRecoveryBackupName(manifest.clusterName, manifest.backupName);
  if (!name) return false;
  const isRelated = (other: Manifest): boolean =>
    parseRecoveryBackupName(other.clusterName, other.backupName)?.recoveryId === name.recoveryId ||
    (other.clusterID === manifest.clusterID && isCompletedLater(manifest, other));
  return name.ordinal > 0 || all.some((other) => other !== manifest && isRelated(other));
}

/** Checks whether `left` was completed after `right`. Keys break ties, so that every search finds the same backup. */
function isCompletedLater(left: Manifest, right: Manifest): boolean {
  const differenceMs = Date.parse(left.completedAt) - Date.parse(right.completedAt);
  return differenceMs > 0 || (differenceMs === 0 && left.key > right.key);
}

function noBackupError(
  { description }: ObjectStore,
  { namespace, cluster, clusterUid }: BackedUpCluster,
  uids: readonly string[],
  replaced: ListedBackup | undefined,
): JobError {
  const uidSuffix = clusterUid === undefined ? "" : ` with UID ${clusterUid}`;
  const remedy =
    uids.length === 0
      ? "check namespace, clusterName and the store"
      : `backups exist for the UIDs ${uids.slice(0, MAX_OTHER_CLUSTERS).join(", ")}: correct clusterUID, or omit it`;
  const message = `no backup of EtcdCluster ${cluster} in namespace ${namespace}${uidSuffix} was found in ${description}`;
  const byKey =
    replaced &&
    `it has only snapshots of replaced data: to restore the last one, set source.snapshot.key to ${replaced.key}`;
  return new JobError("BackupNotFound", `${message}; ${byKey ?? remedy}`);
}
