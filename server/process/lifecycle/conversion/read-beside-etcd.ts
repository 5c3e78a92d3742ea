import { readFingerprint } from "../../../member/data-dir/conversion/etcd-database.ts";
import type { DataFolder } from "../../../member/data-dir/data-folder.ts";
import { etcdDatabasePath } from "../../../member/data-dir/safeguards/etcd-guard.ts";
import { nodeDisk } from "../../../storage/disk/node-disk.ts";

const MAX_ATTEMPTS = 5;

/**
 * Reads files that a running etcd may be changing. A page that etcd reuses meanwhile looks like damage, so a failure
 * counts only if etcd has not written during the attempt, or if it persists.
 */
export async function readBesideEtcd<T>(folder: DataFolder, read: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const hasChanged = await watchEtcdDatabase(folder);
    try {
      return await read();
    } catch (error) {
      if (attempt === MAX_ATTEMPTS || !(await hasChanged())) throw error;
    }
  }
}

/** Returns a function that checks whether etcd has written to its database since this call. */
export async function watchEtcdDatabase(folder: DataFolder): Promise<() => Promise<boolean>> {
  // The caller's own read reports a database that cannot be opened.
  const fingerprint = (): Promise<string | undefined> =>
    readFingerprint(nodeDisk, etcdDatabasePath(folder)).catch(() => undefined);
  const before = await fingerprint();
  return async () => (await fingerprint()) !== before;
}
