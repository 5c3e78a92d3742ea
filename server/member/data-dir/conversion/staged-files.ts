import { join } from "node:path";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { DataFolder } from "../data-folder.ts";
import { conversionMarkerPath, hasConversionMarker } from "../safeguards/etcd-guard.ts";

/** Where a conversion builds its results. Neither server reads these paths. */
export interface StagedPaths {
  readonly store: string;
  /** The file that names the database from which the store is being filled. */
  readonly source: string;
  readonly database: string;
  readonly segment: string;
}

/** Returns the paths of a data directory's staged files. Each is in the folder of its final name. */
export function stagedPaths(folder: DataFolder): StagedPaths {
  const store = join(folder.member, "store.converting");
  return {
    store,
    source: join(store, "source.json"),
    // Kvorum's next start deletes a leftover with this ending.
    database: join(folder.snapshots, "converting.snap.db"),
    // Not `0.tmp`, which etcd would reuse for its next segment without clearing it.
    segment: join(folder.wal, "converting.tmp"),
  };
}

/** Removes the staged store. Its source file goes first, so that a partly removed store is never resumed. */
export async function removeStagedStore(disk: Disk, folder: DataFolder): Promise<void> {
  const { store, source } = stagedPaths(folder);
  if (!(await disk.exists(store))) return;
  await disk.remove(source);
  await disk.syncFolder(store);
  await disk.remove(store);
}

/** Frees the space of a failed conversion, unless its marker file is in place. */
export async function discardUncommitted(disk: Disk, folder: DataFolder): Promise<void> {
  if (await hasConversionMarker(disk, folder)) return;
  await removeStagedStore(disk, folder);
  const { database, segment } = stagedPaths(folder);
  for (const path of [database, segment, `${conversionMarkerPath(folder)}.new`]) await disk.remove(path);
}
