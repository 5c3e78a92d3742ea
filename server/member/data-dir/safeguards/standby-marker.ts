import { join } from "node:path";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { DataFolder } from "../data-folder.ts";
import { writeDurableFile } from "../../../storage/disk/durable-file.ts";

/**
 * Records in the empty file `member/had-standby` that the cluster has had a standby. Its log may then hold entries that
 * etcd cannot apply, even after the standby has been removed.
 */
export async function writeStandbyMarker(disk: Disk, folder: DataFolder): Promise<void> {
  if (!(await hasStandbyMarker(disk, folder))) await writeDurableFile(disk, markerPath(folder), "");
}

export function hasStandbyMarker(disk: Disk, folder: DataFolder): Promise<boolean> {
  return disk.exists(markerPath(folder));
}

function markerPath({ member }: DataFolder): string {
  return join(member, "had-standby");
}
