import type { Index } from "../../base/ids.ts";
import type { MinorVersion } from "../../base/minor-version.ts";
import { newerOf, versionNeeded } from "../../cluster/entry-version.ts";
import { nodeDisk } from "../../host/disk/node-disk.ts";
import { readWal } from "../../wal/wal-contents.ts";

/**
 * Returns the newest etcd release that an entry after the last snapshot requires, or undefined if none requires more
 * than 3.5.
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
