import type { Index } from "../../lib/base/ids.ts";
import type { MinorVersion } from "../../lib/base/minor-version.ts";
import { newerOf, versionNeeded } from "../../state/cluster/entry-version.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { readWal } from "../../storage/wal/wal-contents.ts";

/**
 * Returns the etcd release that is needed to read the WAL entries after the last snapshot. This is the newest release
 * that any of these entries requires. Returns undefined if etcd 3.5 can read them all.
 */
export async function newestVersionInLog(folder: string): Promise<MinorVersion | undefined> {
  const requiredVersions: { readonly index: Index; readonly version: MinorVersion }[] = [];
  let [snapshotIndex, commit] = [0, 0];
  await readWal(nodeDisk, folder, (item) => {
    if (item.kind === "hard-state") ({ commit } = item.hardState);
    else if (item.kind === "snapshot" && item.snapshot.index <= commit) snapshotIndex = item.snapshot.index;
    else if (item.kind === "entry") {
      const version = versionNeeded(item.entry);
      if (version !== undefined) requiredVersions.push({ index: item.entry.index, version });
    }
  });
  const versionsAfterSnapshot = requiredVersions
    .filter(({ index }) => index > snapshotIndex)
    .map(({ version }) => version);
  return versionsAfterSnapshot.reduce<MinorVersion | undefined>(newerOf, undefined);
}
