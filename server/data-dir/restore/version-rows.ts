import { COMPATIBILITIES } from "../../base/compatibility.ts";
import { formatStoredVersion } from "../../base/minor-version.ts";
import { equalBytes } from "../../base/bytes.ts";
import { CLUSTER, META } from "../../backend/buckets.ts";
import type { SnapshotRow } from "../../snapshot/snapshot-file.ts";

/** Of releases after 3.6, those whose rows mean the same; only their version is another. */
const COMPATIBLE_VERSIONS: ReadonlySet<string> = new Set(["3.7.0"]);

const VERSION_ROWS = [
  { bucket: "meta", key: META.storageVersion },
  { bucket: "cluster", key: CLUSTER.clusterVersion },
] as const;

/** A row of a snapshot as every member can start on it: data of 3.7 become data of 3.6, which members of 3.7 raise again. */
export function downgradeVersionRow(row: SnapshotRow): SnapshotRow {
  const isVersion = VERSION_ROWS.some(({ bucket, key }) => row.bucket === bucket && equalBytes(row.key, key));
  if (!isVersion || !COMPATIBLE_VERSIONS.has(Buffer.from(row.value).toString())) return row;
  return { ...row, value: Buffer.from(formatStoredVersion(COMPATIBILITIES["3.6"].release)) };
}
