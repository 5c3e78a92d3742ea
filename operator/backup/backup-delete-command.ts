import { deleteBackup } from "./operations/delete-backup.ts";
import type { StoreFlags } from "./store/open-store.ts";
import type { JobEnvironment } from "./job/job-result.ts";
import { runJob } from "./job/run-job.ts";
import { readStoredManifest } from "./operations/stored-manifest.ts";

/** What `kvorum-operator backup-delete` is told. */
export interface BackupDeleteFlags extends StoreFlags {
  readonly key: string;
  /** UID of the EtcdBackup: a snapshot that another one has stored is kept. */
  readonly backupUid?: string | undefined;
}

/** Deletes one stored backup; one that is gone already is deleted. */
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
