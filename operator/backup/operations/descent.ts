import { EXTERNAL_FOLDER, FROM_ARCHIVE_FOLDER } from "../../types/backup/backup-layout.ts";
import { VOLUME_SCHEME, type Manifest } from "../../types/backup/manifest.ts";
import { predecessors } from "../../types/backup/predecessors.ts";
import { parseRecoveryBackupName } from "../../types/backup/replaced-data.ts";
import { finalBackupName } from "../../types/names.ts";
import { JobError } from "../job/job-error.ts";
import { usableManifest, type ListedBackup } from "./list-backups.ts";

/** The number of candidates that fit into a Job's result. */
const MAX_LISTED_CANDIDATES = 5;

/** One of the clusters that have had a name: an EtcdCluster with all its cluster IDs, or one external etcd. */
export interface StoredCluster {
  readonly uid: string;
  readonly backups: readonly ListedBackup[];
  /** The readable manifests, oldest first. Their keys are those in the listing. */
  readonly manifests: readonly Manifest[];
  /** The newest backup that may count as the latest. */
  readonly latest: Manifest | undefined;
}

/** Groups the backups of one name by their clusters. A snapshot that was rebuilt from the archive belongs to none. */
export function storedClusters(listed: readonly ListedBackup[]): readonly StoredCluster[] {
  const groups = Map.groupBy(listed, (backup) => {
    const { clusterUid } = backup.location;
    return clusterUid === EXTERNAL_FOLDER ? `${clusterUid}/${usableManifest(backup)?.clusterID ?? ""}` : clusterUid;
  });
  groups.delete(FROM_ARCHIVE_FOLDER);
  return [...groups.values()].map((backups) => {
    const manifests = backups
      .flatMap((backup) => {
        const manifest = usableManifest(backup);
        return manifest ? [{ ...manifest, key: backup.key }] : [];
      })
      .toSorted(byCompletion);
    const latest = manifests.findLast((manifest) => !isReplacedData(manifest, manifests) && !mayBeStale(manifest));
    return { uid: backups[0]?.location.clusterUid ?? "", backups, manifests, latest };
  });
}

/**
 * Returns the cluster that descends from all others that have a backup, or undefined if none has one. Throws if there is
 * no such cluster: a lost one may have been created again without its data, or two Kubernetes clusters may share the store.
 *
 * `uidField` names the field that chooses a cluster.
 */
export function soleDescendant(clusters: readonly StoredCluster[], uidField: string): StoredCluster | undefined {
  const withBackups = clusters.filter((cluster) => cluster.latest ?? isUnreadable(cluster));
  const superseded = new Set(withBackups.flatMap((cluster) => [...predecessors(cluster, clusters)]));
  const candidates = withBackups.filter((cluster) => !superseded.has(cluster));
  if (candidates.length === 1 || withBackups.length === 0) return candidates[0];
  throw severalClustersError(candidates.length === 0 ? withBackups : candidates, uidField);
}

/** Checks whether an EtcdCluster has backups, none of which can be read. They may be in an archive tier. */
function isUnreadable({ uid, backups, manifests }: StoredCluster): boolean {
  const hasError = backups.some(({ snapshot, content }) => snapshot && content instanceof JobError);
  return uid !== EXTERNAL_FOLDER && manifests.length === 0 && hasError;
}

function severalClustersError(candidates: readonly StoredCluster[], uidField: string): JobError {
  const choices = candidates
    .toSorted((a, b) => (b.latest?.revision ?? 0) - (a.latest?.revision ?? 0))
    .slice(0, MAX_LISTED_CANDIDATES)
    .map(({ uid, latest }) => {
      if (!latest) return `${uidField} to ${uid} (its backups cannot be read)`;
      const choice = uid === EXTERNAL_FOLDER ? `source.snapshot.key to ${latest.key}` : `${uidField} to ${uid}`;
      return `${choice} (last backup at ${latest.completedAt}, revision ${String(latest.revision)}, ${String(latest.sizeBytes)} bytes)`;
    });
  const cause = `${String(candidates.length)} clusters of this name have backups, and none is known to descend from the others`;
  return new JobError("SeveralClusters", `${cause}: set ${choices.join(", or ")}`);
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
export function isReplacedData(manifest: Manifest, all: readonly Manifest[]): boolean {
  if (manifest.replacedData) return true;
  const name = parseRecoveryBackupName(manifest.clusterName, manifest.backupName);
  if (!name) return false;
  const isRelated = (other: Manifest): boolean =>
    parseRecoveryBackupName(other.clusterName, other.backupName)?.recoveryId === name.recoveryId ||
    (other.clusterID === manifest.clusterID && byCompletion(manifest, other) > 0);
  return name.ordinal > 0 || all.some((other) => other !== manifest && isRelated(other));
}

/** Orders backups, oldest first. Keys break ties, so that every search finds the same backup. */
function byCompletion(left: Manifest, right: Manifest): number {
  return Date.parse(left.completedAt) - Date.parse(right.completedAt) || (left.key > right.key ? 1 : -1);
}
