import { COMPATIBILITIES } from "../../../lib/base/compatibility.ts";
import { formatStoredVersion } from "../../../lib/base/minor-version.ts";
import { equalBytes } from "../../../lib/base/bytes.ts";
import { CLUSTER, META } from "../../../storage/backend/buckets.ts";
import { UNDECIDED_CLUSTER_VERSION } from "../../../state/cluster/storage-version.ts";
import type { SnapshotRow } from "../../../storage/snapshot/snapshot-file.ts";

/** The etcd versions after 3.6 whose stored data has the same format as that of 3.6, apart from the version number. */
const COMPATIBLE_VERSIONS: ReadonlySet<string> = new Set(["3.7.0"]);

/** The rows that `downgradeVersionRow` may change. */
export const VERSION_ROWS = [
  { bucket: "meta", key: META.storageVersion },
  { bucket: "cluster", key: CLUSTER.clusterVersion },
] as const;

/** Checks whether a row names a version after 3.6. */
export function isNewerVersionRow(row: SnapshotRow): boolean {
  const isVersion = VERSION_ROWS.some(({ bucket, key }) => row.bucket === bucket && equalBytes(row.key, key));
  return isVersion && COMPATIBLE_VERSIONS.has(Buffer.from(row.value).toString());
}

/**
 * Rewrites a snapshot's storage version from 3.7 to 3.6, so that every member can start from it. The cluster version becomes
 * undecided instead, so that the members' modes decide it as in a new cluster. Other rows are returned unchanged.
 */
export function downgradeVersionRow(row: SnapshotRow): SnapshotRow {
  if (!isNewerVersionRow(row)) return row;
  const version =
    row.bucket === "cluster" ? UNDECIDED_CLUSTER_VERSION : formatStoredVersion(COMPATIBILITIES["3.6"].release);
  return { ...row, value: Buffer.from(version) };
}
