import { shareWithGroup } from "../../server/storage/disk/share-with-group.ts";
import { fetchedSnapshotPath } from "../types/backup/backup-layout.ts";
import type { StoreFlags } from "./store/open-store.ts";
import type { JobEnvironment } from "./job/job-result.ts";
import { runJob } from "./job/run-job.ts";
import { verifyBackup } from "./operations/verify-backup.ts";
import { highestStoredRevision, leaveHighestRevision } from "./restore/highest-revision.ts";
import { snapshotSizes } from "../types/backup/snapshot-sizes.ts";

/** The flags of `kvorum-operator backup-verify`. */
export interface BackupVerifyFlags extends StoreFlags {
  readonly key: string;
  readonly sha256?: string | undefined;
  readonly workFolder: string;
  readonly keepFolder?: string | undefined;
  /** The clusters whose highest revision is left in `keepFolder`, each as `namespace/name`. */
  readonly revisionsOf?: readonly string[] | undefined;
}

/** Reads one stored snapshot in full and compares it with its manifest. */
export function backupVerify(flags: BackupVerifyFlags, environment: JobEnvironment): Promise<number> {
  return runJob(flags, environment, async (open, dependencies) => {
    const { key, sha256, encryptionKeyFile: keyFile, workFolder, keepFolder } = flags;
    const store = await open();
    const highest = flags.revisionsOf && (await highestStoredRevision(store, flags.revisionsOf, dependencies.log));
    const verified = await verifyBackup({ store, key, sha256, keyFile, workFolder, keepFolder, dependencies });
    // The container that restores the snapshot may run as another user.
    if (keepFolder !== undefined) await shareWithGroup(keepFolder, fetchedSnapshotPath(key));
    if (keepFolder !== undefined && highest !== undefined)
      await leaveHighestRevision(dependencies, keepFolder, key, highest);
    const { summary, manifest } = verified;
    return {
      ok: true,
      command: "backup-verify",
      key,
      ...snapshotSizes(verified),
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
