import { basename, join } from "node:path";
import { must } from "#/server/lib/base/assert.ts";
import type { DataFolder } from "#/server/member/data-dir/data-folder.ts";
import { newestStoreFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import type { Disk } from "#/server/lib/ports/disk.ts";

/** Gives a stopped member's files the places and the format file of an older format. Returns the store's path. */
export async function toOlderFormat(disk: Disk, folder: DataFolder, format: number): Promise<string> {
  const store = must(await newestStoreFolder(disk, folder));
  const path = join(folder.member, basename(store));
  await disk.rename(store, path);
  await disk.syncFolder(folder.stores);
  await writeDurableFile(disk, join(folder.member, "format"), `${String(format)}\n`);
  return path;
}
