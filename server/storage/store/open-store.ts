import { dirname } from "node:path";
import { storeMethods } from "../backend/store-methods.ts";
import type { MigrationHooks, Store } from "../backend/store.ts";
import { VALUE_FILE_SUFFIX } from "../backend/value-pointer.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import { DEFAULT_VALUE_FILE_LIMITS, valueFilePath, type ValueFileOptions } from "../value-files/value-file-options.ts";
import { openValueFileStore } from "../value-files/value-file-store.ts";
import { freeBytes } from "../disk/free-space.ts";
import { HeldPath } from "../disk/held-path.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { diskWithReserve, storeWithFreeSpaceCheck } from "../disk/reserved-space.ts";
import type { MemberStoreOptions } from "../leveldb/leveldown-store.ts";
import { machineMemoryBytes } from "../../lib/system/machine-memory.ts";
import { NodeRangeReader } from "./node-range-reader.ts";
import { openRows, type OpenRows, type OpenRowsOptions } from "./open-rows.ts";
import { unlessUnreadable } from "../../lib/ports/damage-error.ts";
import { shareWith } from "../disk/copy-file.ts";
import { canContinue, migrateStore } from "../old-formats/migrate-store.ts";
import { openOldStore } from "../old-formats/old-store.ts";
import { checkForMigration, markAsClosed } from "./check-tables.ts";
import { fileNumbers } from "../backend/numbered-files.ts";

/** The cache holds one pointer row for this many bytes of memory, so it takes less than 2% of a small limit. */
const MEMORY_PER_CACHED_ROW = 256 * 1024;

/** Opens or creates the store in a folder: LevelDB and its value files. Rejects if another process has it open. */
export async function openDiskStore(folder: string, options: OpenRowsOptions = {}): Promise<Store> {
  return withValueFiles(await openRows(folder, options), folder, options.member);
}

/** Completes a store whose rows are open. The result owns them. */
export async function withValueFiles(opened: OpenRows, folder: string, member?: MemberStoreOptions): Promise<Store> {
  const rangeReader = new NodeRangeReader({ usesThread: member !== undefined });
  const heldFolder = member && new HeldPath(folder);
  const store = await (opened.isOldFormat ? openOldStore : openValueFileStore)(opened.rows, {
    ...valueFileOptions(folder, rangeReader),
    ...(member && { disk: diskWithReserve(holdingDisk(rangeReader), member.reservedSpace) }),
    // Without its folder, the store has nowhere else to write, and a snapshot can still read the open file.
    isLost: heldFolder && (async (path) => (await rangeReader.isLost(path)) && !(await heldFolder.isLost())),
    onFailure: member?.onUnreadable,
  }).catch(async (error: unknown) => {
    heldFolder?.close();
    await opened.rows.close();
    throw error;
  });
  for (const file of member ? fileNumbers(await nodeDisk.list(folder), VALUE_FILE_SUFFIX) : [])
    await rangeReader.hold(valueFilePath(folder, file));
  const close = async (): Promise<void> => {
    await store.close();
    heldFolder?.close();
    if (member) await markAsClosed(folder);
  };
  const migrate: Store["migrate"] = (to, hooks) => migrateFolder(opened, folder, to, hooks);
  return { ...storeMethods(store), close, ...(opened.isOldFormat && { migrate }) };
}

function valueFileOptions(folder: string, rangeReader: NodeRangeReader): ValueFileOptions {
  const cachedRows = Math.min(DEFAULT_VALUE_FILE_LIMITS.cachedRows, machineMemoryBytes() / MEMORY_PER_CACHED_ROW);
  const limits = { ...DEFAULT_VALUE_FILE_LIMITS, cachedRows };
  return { folder, disk: nodeDisk, rangeReader, freeBytes: () => freeBytes(folder), limits, onFailure: undefined };
}

/** Starts over if the folder holds anything but an interrupted migration of the same data. */
async function migrateFolder(old: OpenRows, from: string, to: string, hooks: MigrationHooks): Promise<void> {
  await checkForMigration(from);
  let target = await openRows(to, {}).catch(unlessUnreadable);
  if (!target || target.isOldFormat || !(await canContinue(old.rows, target.rows).catch(unlessUnreadable))) {
    await target?.rows.close();
    await nodeDisk.remove(to);
    await nodeDisk.makeFolder(to);
    target = await openRows(to, {});
  }
  const shareFile = async (file: number): Promise<void> => {
    if (await nodeDisk.exists(valueFilePath(from, file))) await shareWith(valueFilePath(from, file), to);
  };
  // A value file that the old store has lost must not stop the migration.
  const options = { ...valueFileOptions(to, new NodeRangeReader({ usesThread: false })), onFailure: () => undefined };
  await migrateStore({ ...old, shareFile }, target.rows, options, hooks).finally(() => target.rows.close());
}

/** Returns a disk that has the reader hold each new file. A member that loses its folder can then still save a snapshot. */
function holdingDisk(reader: NodeRangeReader): Disk {
  return {
    ...nodeDisk,
    async open(path, mode) {
      const file = await nodeDisk.open(path, mode);
      if (mode === "write") await reader.hold(path);
      return file;
    },
  };
}

/**
 * Returns the function that opens a running member's stores. A store that is being built from a received snapshot lies
 * directly in `snapshots`, and must neither fill the disk nor use the reserved space.
 */
export function memberStoreOpener(snapshots: string, member: MemberStoreOptions): (folder: string) => Promise<Store> {
  return async (folder) =>
    dirname(folder) === snapshots
      ? storeWithFreeSpaceCheck(await openDiskStore(folder), folder)
      : openDiskStore(folder, { member });
}
