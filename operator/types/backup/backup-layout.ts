/**
 * Where a backup lies within its store: one folder a backup, below the life of the cluster that it is of. A cluster that
 * is made anew under an old name has another uid, so it never meets the backups of its predecessor.
 */
export interface BackupLocation {
  readonly namespace: string;
  readonly cluster: string;
  readonly clusterUid: string;
  readonly backup: string;
}

/** Takes the place of the cluster's UID for a backup from the archive, whose key is fixed before a Job finds the cluster. */
export const FROM_ARCHIVE_FOLDER = "from-archive";

/** Takes the place of the cluster's UID for a backup of an external etcd. */
export const EXTERNAL_FOLDER = "external";

const SNAPSHOT_FILE = "snapshot.db";
const MANIFEST_FILE = "manifest.json";

/** `<namespace>/<cluster>/<cluster uid>/<backup>/snapshot.db`: what `etcdctl snapshot save` would have written. */
export function snapshotKey({ namespace, cluster, clusterUid, backup }: BackupLocation): string {
  return [namespace, cluster, clusterUid, backup, SNAPSHOT_FILE].join("/");
}

/** The inverse; undefined for any other key. */
export function parseSnapshotKey(key: string): BackupLocation | undefined {
  const [namespace = "", cluster = "", clusterUid = "", backup = "", file, ...extraSegments] = key.split("/");
  const isComplete = [namespace, cluster, clusterUid, backup].every((segment) => segment !== "");
  if (!isComplete || file !== SNAPSHOT_FILE || extraSegments.length > 0) return undefined;
  return { namespace, cluster, clusterUid, backup };
}

/** Where the manifest of a snapshot is: beside it. A file that somebody else put there has none. */
export function manifestKey(snapshot: string): string {
  return [...snapshot.split("/").slice(0, -1), MANIFEST_FILE].join("/");
}

/** The key of the snapshot in the same folder as a file. */
export function siblingSnapshotKey(key: string): string {
  return [...key.split("/").slice(0, -1), SNAPSHOT_FILE].join("/");
}

/**
 * Where a snapshot lies in a folder that hands it from one container to the next: under its key, but for what leads nowhere or out of
 * the folder in a path, which buckets take.
 */
export function fetchedSnapshotPath(key: string): string {
  const segments = key.split("/").filter((segment) => segment !== "" && segment !== "." && segment !== "..");
  return segments.join("/") || SNAPSHOT_FILE;
}
