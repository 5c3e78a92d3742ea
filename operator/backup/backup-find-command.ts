import { readCatalogs } from "./archive/catalog.ts";
import { restorableWindows } from "./archive/coverage.ts";
import { findLatestBackup } from "./operations/find-latest-backup.ts";
import type { StoreFlags } from "./store/open-store.ts";
import type { JobEnvironment } from "./job/job-result.ts";
import { runJob } from "./job/run-job.ts";
import { snapshotSizes } from "../types/backup/snapshot-sizes.ts";

/**
 * The maximum length of the reported reason for skipping a backup. The result has to fit into a termination message.
 */
const MAX_CAUSE_LENGTH = 500;

/** The flags of `kvorum-operator backup-find`. */
export interface BackupFindFlags extends StoreFlags {
  readonly namespace: string;
  readonly cluster: string;
  readonly clusterUid?: string | undefined;
}

/** Finds the newest backup of a cluster in a store. */
export function backupFind(flags: BackupFindFlags, environment: JobEnvironment): Promise<number> {
  return runJob(flags, environment, async (open, { log }) => {
    const store = await open();
    const { manifest, skipped } = await findLatestBackup(store, flags, log);
    const { key, sha256, revision, clusterID, clusterUID, completedAt } = manifest;
    // Ignore failures, because a restore must work with credentials that can read only the backups.
    const catalogs = await readCatalogs(store, { ...flags, clusterUid: clusterUID }).catch(() => []);
    const catalog = catalogs.find(({ timeline }) => timeline.clusterId === clusterID);
    const archivedRevision = catalog && restorableWindows(catalog).findLast(({ last }) => last > revision)?.last;
    const cause = skipped.at(-1)?.slice(0, MAX_CAUSE_LENGTH);
    return {
      ok: true,
      command: "backup-find",
      key,
      sha256,
      revision,
      clusterID,
      clusterUID,
      completedAt,
      ...snapshotSizes(manifest),
      ...(archivedRevision !== undefined && { archivedRevision }),
      ...(cause !== undefined && { skipped: { count: skipped.length, cause } }),
    };
  });
}
