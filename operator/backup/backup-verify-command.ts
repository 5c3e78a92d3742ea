import { chmod } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fetchedSnapshotPath } from "../types/backup/backup-layout.ts";
import type { StoreFlags } from "./store/open-store.ts";
import type { JobEnvironment } from "./job/job-result.ts";
import { runJob } from "./job/run-job.ts";
import { verifyBackup } from "./operations/verify-backup.ts";

/** The flags of `kvorum-operator backup-verify`. */
export interface BackupVerifyFlags extends StoreFlags {
  readonly key: string;
  readonly sha256?: string | undefined;
  readonly workFolder: string;
  readonly keepFolder?: string | undefined;
}

/** Reads one stored snapshot in full and compares it with its manifest. */
export function backupVerify(flags: BackupVerifyFlags, environment: JobEnvironment): Promise<number> {
  return runJob(flags, environment, async (open, dependencies) => {
    const { key, sha256, encryptionKeyFile: keyFile, workFolder, keepFolder } = flags;
    const store = await open();
    const verified = await verifyBackup({ store, key, sha256, keyFile, workFolder, keepFolder, dependencies });
    if (keepFolder !== undefined) await shareWithGroup(keepFolder, fetchedSnapshotPath(key));
    const { summary, manifest } = verified;
    return {
      ok: true,
      command: "backup-verify",
      key,
      sizeBytes: verified.sizeBytes,
      sha256: verified.sha256,
      revision: summary.revision,
      compactRevision: summary.compactRevision,
      hashKV: summary.hashKv,
      raftTerm: summary.raftTerm,
      ...(manifest && { clusterID: manifest.clusterID }),
      verifiedAt: verified.verifiedAt.toISOString(),
    };
  });
}

/** Lets the group read a file below `root`, because the container that restores it may run as another user. */
async function shareWithGroup(root: string, file: string): Promise<void> {
  await chmod(join(root, file), 0o640);
  for (let folder = dirname(file); folder !== "."; folder = dirname(folder)) await chmod(join(root, folder), 0o750);
}
