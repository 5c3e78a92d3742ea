import { join } from "node:path";
import type { RowStore, Store } from "../../backend/store.ts";
import { VALUE_FILE_SUFFIX } from "../../backend/value-pointer.ts";
import type { Disk } from "../../ports/disk.ts";
import { DEFAULT_VALUE_FILE_LIMITS } from "../../value-files/value-file-options.ts";
import { openValueFileStore } from "../../value-files/value-file-store.ts";
import { freeBytes } from "../disk/free-space.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { diskWithReserve, storeWithFreeSpaceCheck } from "../disk/reserved-space.ts";
import { openLeveldownStore, type MemberStoreOptions } from "../leveldb/leveldown-store.ts";
import { machineMemoryBytes } from "../machine-memory.ts";
import { NodeRangeReader } from "./node-range-reader.ts";

/** The pointer cache has one slot for this many bytes of memory, so it takes less than 1% of a small limit. */
const MEMORY_PER_POINTER = 4096;

export interface DiskStoreOptions {
  /** Whether large records go to value files. The data directory must have a format that allows them. */
  readonly writesValueFiles?: boolean;
  readonly member?: MemberStoreOptions | undefined;
}

/** Opens or creates the store in a folder: LevelDB and its value files. Rejects if another process has it open. */
export async function openDiskStore(folder: string, options: DiskStoreOptions = {}): Promise<Store> {
  return withValueFiles(await openLeveldownStore(folder, options.member), folder, options);
}

/** Completes a store whose rows are open. The result owns them. */
export async function withValueFiles(
  rows: RowStore,
  folder: string,
  { writesValueFiles = false, member }: DiskStoreOptions = {},
): Promise<Store> {
  const cachedPointers = Math.min(DEFAULT_VALUE_FILE_LIMITS.cachedPointers, machineMemoryBytes() / MEMORY_PER_POINTER);
  const rangeReader = new NodeRangeReader({ usesThread: member !== undefined });
  const store = await openValueFileStore(rows, {
    folder,
    disk: member ? diskWithReserve(holdingDisk(rangeReader), member.reservedSpace) : nodeDisk,
    rangeReader,
    freeBytes: () => freeBytes(folder),
    limits: { ...DEFAULT_VALUE_FILE_LIMITS, cachedPointers },
    writesValueFiles,
    onFailure: member?.onUnreadable,
  });
  for (const name of member ? await nodeDisk.list(folder) : [])
    if (name.endsWith(VALUE_FILE_SUFFIX)) await rangeReader.hold(join(folder, name));
  return store;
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
 * in `snapshotFolder`, and must neither fill the disk nor use the reserved space.
 */
export function memberStoreOpener(
  snapshotFolder: string,
  member: MemberStoreOptions,
): (folder: string, options: Omit<DiskStoreOptions, "member">) => Promise<Store> {
  return async (folder, options) =>
    folder.startsWith(snapshotFolder)
      ? storeWithFreeSpaceCheck(await openDiskStore(folder, options), folder)
      : openDiskStore(folder, { ...options, member });
}
