import { join } from "node:path";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { Snapshot } from "../../../lib/proto/raft-message.ts";
import { decodeSnapFile, snapFileName } from "../../../storage/snapshot/snap-file.ts";
import type { DataFolder } from "../data-folder.ts";
import type { WalMarker } from "../wal-survey.ts";

/** A directory of etcd. */
export interface EtcdFiles {
  readonly disk: Disk;
  readonly folder: DataFolder;
}

/** Reads the `.snap` file of a snapshot in etcd's WAL, if it exists. */
export async function readSnapFile({ disk, folder }: EtcdFiles, marker: WalMarker): Promise<Snapshot | undefined> {
  const path = join(folder.snapshots, snapFileName(marker));
  if (!(await disk.exists(path))) return undefined;
  const file = await disk.open(path, "read");
  try {
    return decodeSnapFile(await file.read(0, await file.size()));
  } finally {
    await file.close();
  }
}
