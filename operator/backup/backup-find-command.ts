import { readCatalogs } from "./archive/catalog.ts";
import { chainFrom } from "./archive/coverage.ts";
import { findLatest } from "./find-latest.ts";
import type { StoreFlags } from "./open-store.ts";
import type { JobEnvironment } from "./job-result.ts";
import { runJob } from "./run-job.ts";

/** What `kvorum-operator backup-find` is told. */
export interface BackupFindFlags extends StoreFlags {
  readonly namespace: string;
  readonly cluster: string;
  readonly clusterUid?: string | undefined;
}

/** Finds the newest backup of a cluster in a store. */
export function backupFind(flags: BackupFindFlags, environment: JobEnvironment): Promise<number> {
  return runJob(flags, environment, async (open, { log }) => {
    const store = await open();
    const { manifest, others } = await findLatest(store, flags, log);
    const { key, sha256, revision, clusterID, clusterUID, completedAt } = manifest;
    // Credentials that may read only the backups are enough for a restore.
    const catalogs = await readCatalogs(store, { ...flags, clusterUid: clusterUID }).catch(() => []);
    const { segments = [] } = catalogs.find(({ timeline }) => timeline.clusterId === clusterID) ?? {};
    const archivedRevision = chainFrom(segments, revision).at(-1)?.last;
    const found = { key, sha256, revision, clusterID, clusterUID, completedAt, others };
    return { ok: true, command: "backup-find", ...found, ...(archivedRevision !== undefined && { archivedRevision }) };
  });
}
