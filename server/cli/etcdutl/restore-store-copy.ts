import { basename, join } from "node:path";
import { scanRows } from "../../member/data-dir/restore/read-stopped-member.ts";
import { restoreRows, type RestoreTarget } from "../../member/data-dir/restore/restore-snapshot.ts";
import { ALL_BUCKETS } from "../../storage/backend/buckets.ts";
import type { StoreScan } from "../../storage/backend/store.ts";
import { discardUnfinishedRevision } from "../../storage/backend/discard-unfinished-revision.ts";
import { storeFolders } from "../../member/data-dir/store/store-folders.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { rejectMissingLog } from "../../storage/leveldb/leveldown-damage.ts";
import { cloneStore } from "../../storage/store/clone-store.ts";
import { damageOf } from "../../lib/ports/damage-error.ts";
import { CommandError } from "../command-error.ts";
import { withScratchFolder } from "./scratch-folder.ts";

/** Returns the stores in a copy of `member/snap/db` or of `member/snap`, oldest first. A data directory has none. */
export async function findCopiedStores(path: string): Promise<readonly string[]> {
  const inSnapshots = await storeFolders(nodeDisk, join(path, "db"));
  return inSnapshots.length > 0 ? inSnapshots : storeFolders(nodeDisk, path);
}

/** Throws if the path is a copy of a store, which only a restore reads. */
export async function rejectStoreCopy(path: string): Promise<void> {
  if ((await findCopiedStores(path)).length === 0) return;
  throw new CommandError(
    `${path} is a copy of Kvorum's store, and not a snapshot file: to check it, run "etcdutl snapshot restore ${path} ` +
      '--skip-hash-check --data-dir NEW", which verifies every row',
  );
}

/**
 * Restores the last flushed state of a store, as etcd does from a copy of its database. It works on a clone, so the copy
 * stays unchanged and may be read-only. A member may have changed the files while they were copied. The result is then
 * a state that the store has had, or an error.
 */
export async function restoreStoreCopy(path: string, storeFolder: string, target: RestoreTarget): Promise<void> {
  try {
    await rejectMissingLog(storeFolder);
    await withScratchFolder(target.folder.root, async (scratch) => {
      const store = await cloneStore(storeFolder, join(scratch, "store"), { isHotCopy: true });
      let scan: StoreScan | undefined;
      try {
        await discardUnfinishedRevision(store);
        scan = store.scan(ALL_BUCKETS);
        await restoreRows(target, scanRows(scan), path);
      } finally {
        await scan?.close();
        await store.close();
      }
    });
  } catch (error) {
    const damage = damageOf(error);
    if (!damage) throw error;
    throw new CommandError(
      `${path} is an incomplete or damaged copy of a store (${basename(damage.file)}: ${damage.reason}). A member may ` +
        'have changed its files during the copy: restore another copy, and back up with "etcdctl snapshot save FILE"',
      1,
      { cause: error },
    );
  }
}
