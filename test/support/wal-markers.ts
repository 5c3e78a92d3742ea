import type { Disk } from "../../server/ports/disk.ts";
import type { WalSnapshot } from "../../server/wal/record.ts";
import { readWal } from "../../server/wal/wal-contents.ts";

/** The markers of all valid snapshots: those no newer than the commit index, oldest first. */
export async function readSnapshotMarkers(disk: Disk, folder: string): Promise<readonly WalSnapshot[]> {
  const snapshots: WalSnapshot[] = [];
  let commit = 0;
  await readWal(disk, folder, (item) => {
    if (item.kind === "snapshot") snapshots.push(item.snapshot);
    else if (item.kind === "hard-state") commit = item.hardState.commit;
  });
  return snapshots.filter((snapshot) => snapshot.index <= commit);
}
