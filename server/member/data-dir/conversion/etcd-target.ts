import { COMPATIBILITIES } from "../../../lib/base/compatibility.ts";
import { formatMinorVersion, isOlderVersion, opensDataOf, type MinorVersion } from "../../../lib/base/minor-version.ts";
import type { ShortLog } from "../../../storage/wal/log-tail.ts";
import { logBytes } from "./continued-log.ts";

/** What etcd's start and its first writes add to the database. */
const FIRST_WRITES_BYTES = 1024 * 1024;

/** Two batches of a compaction, because bbolt reuses the old pages of a batch only after the next one. */
const COMPACTION_ROWS = 2 * 1000;

/** What the administrator has said about the etcd that will start on the directory. */
export interface EtcdTarget {
  readonly release?: MinorVersion | undefined;
  readonly quotaBytes?: number | undefined;
}

/** What etcd needs to start on a directory and accept writes. */
export interface EtcdNeeds {
  /** The oldest release that starts. */
  readonly release: MinorVersion;
  /** With less than this, etcd refuses writes at once. */
  readonly minQuotaBytes: number;
  /** This also leaves room for a compaction, because the new file has no free pages. */
  readonly quotaBytes: number;
}

/** Returns the needs of a database and the log that follows it. A record may take twice its size in a database. */
export function etcdNeeds(
  release: MinorVersion | undefined,
  { bytes, records }: { readonly bytes: number; readonly records: number },
  log: ShortLog,
): EtcdNeeds {
  const minQuotaBytes = bytes + 2 * logBytes(log) + FIRST_WRITES_BYTES;
  const compactionBytes = Math.ceil(bytes * Math.min(1, COMPACTION_ROWS / records));
  return {
    release: release ?? COMPATIBILITIES["3.6"].release,
    minQuotaBytes,
    quotaBytes: minQuotaBytes + compactionBytes,
  };
}

/** Returns why the target would not start or accept writes, with the remedy. Undefined if it would. */
export function findUnmetNeed(needs: EtcdNeeds, { release, quotaBytes = Infinity }: EtcdTarget): string | undefined {
  if (release && !opensDataOf(release, needs.release)) {
    const [own, other] = [formatMinorVersion(needs.release), formatMinorVersion(release)];
    const remedy = isOlderVersion(release, needs.release) ? downgradeAdvice(needs.release) : `go back to etcd ${own}`;
    return `it belongs to etcd ${own}, so etcd ${other} would not start: ${remedy}`;
  }
  if (needs.minQuotaBytes <= quotaBytes) return undefined;
  return (
    `etcd would refuse writes with its quota of ${String(quotaBytes)} bytes: give etcd and this command a ` +
    `--quota-backend-bytes of at least ${String(needs.quotaBytes)}, or first delete keys and compact while Kvorum runs`
  );
}

/** Returns the steps that take data to the release before its own. */
export function downgradeAdvice(release: MinorVersion): string {
  const previous = formatMinorVersion({ ...release, minor: release.minor - 1 });
  return (
    `start Kvorum, run "etcdctl downgrade enable ${previous}" once for the cluster, wait until "etcdctl endpoint ` +
    'status" shows that storage version, stop the member cleanly, and convert again'
  );
}
