import type { StoreFlags } from "./store/open-store.ts";
import type { JobEnvironment } from "./job/job-result.ts";
import { runJob } from "./job/run-job.ts";
import { readStoredManifest } from "./operations/stored-manifest.ts";
import { manifestKey } from "../types/backup/backup-layout.ts";
import type { ObjectStore } from "./store/object-store.ts";

/** The flags of `kvorum-operator backup-delete`. */
export interface BackupDeleteFlags extends StoreFlags {
  readonly key: string;
  /** The UID of the EtcdBackup. A snapshot that a different EtcdBackup stored is not deleted. */
  readonly backupUid?: string | undefined;
}

/** Deletes one stored backup. It also succeeds if the backup does not exist. */
export function backupDelete(flags: BackupDeleteFlags, environment: JobEnvironment): Promise<number> {
  return runJob(flags, environment, async (open, { log }) => {
    const store = await open();
    const manifest = flags.backupUid === undefined ? undefined : await readStoredManifest(store, flags.key);
    if (manifest && manifest.backupUID !== flags.backupUid)
      log(`keeping ${flags.key}: it belongs to an earlier EtcdBackup`);
    else await deleteBackup(store, flags.key);
    return { ok: true, command: "backup-delete", key: flags.key };
  });
}

/**
 * Deletes a stored backup, and does nothing if it does not exist. The manifest is deleted first, because a snapshot
 * without one does not count as a backup. If the Job is interrupted between the two deletions, the next attempt removes
 * the snapshot.
 */
export async function deleteBackup(store: ObjectStore, key: string): Promise<void> {
  await store.delete(manifestKey(key));
  await store.delete(key);
}
