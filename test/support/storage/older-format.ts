import { basename, join } from "node:path";
import { must } from "#/server/lib/base/assert.ts";
import type { DataFolder } from "#/server/member/data-dir/data-folder.ts";
import { newestStoreFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import type { Disk } from "#/server/lib/ports/disk.ts";
import { CheckedRows } from "#/server/storage/checksums/checked-rows.ts";
import { KEY_PREFIX, DIRECTORY_PREFIX } from "#/server/storage/backend/buckets.ts";
import { firstGroups, groupOperation, rootOperation } from "#/server/storage/checksums/row-groups.ts";
import type { RowStore } from "#/server/storage/backend/store.ts";

/** Gives a stopped member's files the places and the format file of an older format. Returns the store's path. */
export async function toOlderFormat(disk: Disk, folder: DataFolder, format: number): Promise<string> {
  const store = must(await newestStoreFolder(disk, folder));
  const path = format < 4 ? join(folder.member, basename(store)) : store;
  if (path !== store) await disk.rename(store, path);
  await disk.syncFolder(folder.stores);
  await writeDurableFile(disk, join(folder.member, "format"), `${String(format)}\n`);
  return path;
}

export const OLD_FORMATS = [
  ["of the formats 1 to 3", "unchecked"],
  ["on its way to format 4", "half-checked"],
  ["of format 4", "checked"],
] as const;

/** Makes an empty row store one of an older format. If it is half checked, only the rows before the records have checksums. */
export async function withOldChecksums(stored: RowStore, format: (typeof OLD_FORMATS)[number][1]): Promise<RowStore> {
  if (format === "unchecked") return stored;
  const isComplete = format === "checked";
  const list = firstGroups(true)
    .list.filter(({ from }) => from.charCodeAt(0) !== DIRECTORY_PREFIX)
    .map((group) => ({ ...group, isChecked: isComplete || group.from.charCodeAt(0) < KEY_PREFIX }));
  const groups = { list, lastRecord: "", total: list.filter(({ isChecked }) => !isChecked).length, isComplete };
  await stored.write([...list.map(groupOperation), rootOperation(groups)], { sync: true });
  return new CheckedRows(stored, groups, { folder: "/store", nextIteration: async () => {}, onDamage: undefined });
}
