import type { Disk } from "#/server/lib/ports/disk.ts";
import type { WalSnapshot } from "#/server/storage/wal/record.ts";
import { readWal } from "#/server/storage/wal/wal-contents.ts";

/**
 * Returns the snapshot markers in a WAL, oldest first. A marker is the WAL record that notes a snapshot's index and
 * term. Markers beyond the commit index are invalid and are omitted.
 */
export async function readSnapshotMarkers(disk: Disk, folder: string): Promise<readonly WalSnapshot[]> {
  const snapshots: WalSnapshot[] = [];
  let commit = 0;
  await readWal(disk, folder, (item) => {
    if (item.kind === "snapshot") snapshots.push(item.snapshot);
    else if (item.kind === "hard-state") commit = item.hardState.commit;
  });
  return snapshots.filter((snapshot) => snapshot.index <= commit);
}
