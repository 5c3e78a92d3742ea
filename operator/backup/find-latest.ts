import { placeOfSnapshotKey } from "../types/backup-layout.ts";
import { VOLUME_SCHEME, type Manifest } from "../types/manifest.ts";
import { finalBackupName } from "../types/names.ts";
import { JobError } from "./job-error.ts";
import type { ObjectStore } from "./object-store.ts";
import { readableManifest } from "./stored-manifest.ts";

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
}

/**
 * Finds a cluster's newest backup by the manifests in the store: it knows nothing of EtcdBackups, which another Kubernetes
 * may have had. What has no manifest is no backup, and one that cannot be read is passed over. So is the backup of a
 * volume: its member may have stopped long before it was taken.
 */
export async function findLatest(
  store: ObjectStore,
  { namespace, cluster, clusterUid }: BackedUpCluster,
  log: (line: string) => void,
): Promise<LatestBackup> {
  const newest = new Map<string, Manifest>();
  for await (const { key } of store.list(`${namespace}/${cluster}/`)) {
    const place = placeOfSnapshotKey(key);
    const manifest = place && (await readableManifest(store, key, log));
    if (!manifest || mayBeStale(manifest)) continue;
    const known = newest.get(place.clusterUid);
    if (!known || isLater(manifest, known)) newest.set(place.clusterUid, manifest);
  }
  const uids = [...newest.keys()];
  const found = [...newest]
    .filter(([uid]) => clusterUid === undefined || uid === clusterUid)
    .map(([, manifest]) => manifest)
    .reduce<Manifest | undefined>((best, next) => (!best || isLater(next, best) ? next : best), undefined);
  if (!found) throw nothing(store, { namespace, cluster, clusterUid }, uids);
  return { manifest: found, others: uids.filter((uid) => uid !== found.clusterUID).slice(0, OTHERS_MAX) };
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
