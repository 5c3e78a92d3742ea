/**
 * The location of a backup within its store. Each backup has its own folder under the UID of its cluster. A cluster
 * that is re-created under the same name has a different UID, so its backups never mix with those of its predecessor.
 */
export interface BackupLocation {
  readonly namespace: string;
  readonly cluster: string;
  readonly clusterUid: string;
  readonly backup: string;
}

/**
 * The folder that replaces the cluster UID in the key of a backup that is rebuilt from the archive of changes. The UID
 * cannot be used, because the key is chosen before the backup's Job looks up the cluster.
 */
export const FROM_ARCHIVE_FOLDER = "from-archive";

/** The folder that replaces the cluster UID in the key of a backup of an external etcd. */
export const EXTERNAL_FOLDER = "external";

const SNAPSHOT_FILE = "snapshot.db";
const MANIFEST_FILE = "manifest.json";

/**
 * Returns the key of a backup's snapshot: `<namespace>/<cluster>/<cluster uid>/<backup>/snapshot.db`. The snapshot has
 * the format that `etcdctl snapshot save` writes.
 */
export function snapshotKey({ namespace, cluster, clusterUid, backup }: BackupLocation): string {
  return [namespace, cluster, clusterUid, backup, SNAPSHOT_FILE].join("/");
}

/** Parses a key from `snapshotKey`. Returns undefined for any other key. */
export function parseSnapshotKey(key: string): BackupLocation | undefined {
  const [namespace = "", cluster = "", clusterUid = "", backup = "", file, ...extraSegments] = key.split("/");
  const isComplete = [namespace, cluster, clusterUid, backup].every((segment) => segment !== "");
  if (!isComplete || file !== SNAPSHOT_FILE || extraSegments.length > 0) return undefined;
  return { namespace, cluster, clusterUid, backup };
}

/** Returns the UID of the EtcdCluster that a snapshot was taken from, if its key has one. */
export function clusterUidOfKey(key: string | undefined): string | undefined {
  const { clusterUid } = parseSnapshotKey(key ?? "") ?? {};
  return clusterUid === FROM_ARCHIVE_FOLDER || clusterUid === EXTERNAL_FOLDER ? undefined : clusterUid;
}

/**
 * Returns the key of a snapshot's manifest, which is in the same folder. A snapshot that Kvorum did not store has no
 * manifest.
 */
export function manifestKey(snapshot: string): string {
  return [...snapshot.split("/").slice(0, -1), MANIFEST_FILE].join("/");
}

/** Returns the key of the snapshot in the same folder as the given key. */
export function siblingSnapshotKey(key: string): string {
  return [...key.split("/").slice(0, -1), SNAPSHOT_FILE].join("/");
}

/**
 * Returns the relative path of a fetched snapshot in the folder that a pod's containers share. The path is the
 * snapshot's key without empty, `.` and `..` segments. Buckets accept those segments in a key, but in a file path they
 * are redundant or escape the folder.
 */
export function fetchedSnapshotPath(key: string): string {
  const segments = key.split("/").filter((segment) => segment !== "" && segment !== "." && segment !== "..");
  return segments.join("/") || SNAPSHOT_FILE;
}

/** Returns the path, beside a fetched snapshot, of the file with the highest revision that the store has of its cluster. */
export function highestRevisionPath(fetchedPath: string): string {
  return `${fetchedPath}.highest-revision`;
}
