import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { JobDependencies } from "#/operator/backup/job/job-dependencies.ts";
import { restoreFetch } from "#/operator/backup/restore/restore-fetch.ts";
import { takeBackup } from "#/operator/backup/operations/take-backup.ts";
import { verifyBackup } from "#/operator/backup/operations/verify-backup.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { snapshotKey } from "#/operator/types/backup/backup-layout.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { tempFolder } from "../harness/temp-folder.ts";
import { snapshotMember } from "./snapshot-member.ts";
import { testJobDependencies } from "./test-job-dependencies.ts";

const location = { namespace: "ns", cluster: "x", clusterUid: "uid", backup: "nightly" };
const key = snapshotKey(location);

/**
 * Writes a key file with these identities (age's term for private keys), as mounted from a Secret, and returns its
 * path.
 */
export function writeKeyFile(...identities: readonly string[]): string {
  const path = join(tempFolder(), "key.txt");
  writeFileSync(path, `# created by age-keygen\n${identities.join("\n")}\n`);
  return path;
}

/** Creates a volume store, with functions that take, verify and restore a backup in it. */
export function volumeBackup(overrides: Partial<JobDependencies> = {}) {
  const [root, workFolder, data] = [tempFolder(), tempFolder(), tempFolder()];
  const [store, dependencies] = [new VolumeStore(nodeDisk, root), testJobDependencies(overrides)];
  const file = join(root, key);
  mkdirSync(dirname(file), { recursive: true });
  return {
    file,
    workFolder,
    data,
    take: async (keyFile?: string, compression?: "zstd") => {
      const { source } = await snapshotMember();
      return takeBackup({ location, endpoints: [source], store, compression, keyFile, workFolder, dependencies });
    },
    verify: (keyFile?: string) => verifyBackup({ store, key, keyFile, workFolder, dependencies }),
    restore: (keyFile?: string) =>
      restoreFetch({
        open: () => Promise.resolve(store),
        key,
        keyFile,
        dataFolder: data,
        clusterUid: "new",
        member: { name: "y-0", peerUrl: "http://y-0:2380" },
        dependencies,
      }),
  };
}
