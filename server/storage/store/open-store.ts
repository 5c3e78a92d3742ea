import { dirname, join } from "node:path";
import { storeMethods } from "../backend/store-methods.ts";
import type { Store } from "../backend/store.ts";
import { VALUE_FILE_SUFFIX } from "../backend/value-pointer.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import { DEFAULT_VALUE_FILE_LIMITS } from "../value-files/value-file-options.ts";
import { openValueFileStore } from "../value-files/value-file-store.ts";
import { freeBytes } from "../disk/free-space.ts";
import { HeldPath } from "../disk/held-path.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { diskWithReserve, storeWithFreeSpaceCheck } from "../disk/reserved-space.ts";
import type { MemberStoreOptions } from "../leveldb/leveldown-store.ts";
import { machineMemoryBytes } from "../../lib/system/machine-memory.ts";
import { NodeRangeReader } from "./node-range-reader.ts";
import { openRows, type OpenRows, type OpenRowsOptions } from "./open-rows.ts";

/** The pointer cache has one slot for this many bytes of memory, so it takes less than 1% of a small limit. */
const MEMORY_PER_POINTER = 4096;

/** Opens or creates the store in a folder: LevelDB and its value files. Rejects if another process has it open. */
export async function openDiskStore(folder: string, options: OpenRowsOptions = {}): Promise<Store> {
  return withValueFiles(await openRows(folder, options), folder, options.member);
}

/** Completes a store whose rows are open. The result owns them. */
export async function withValueFiles(
  { rows, isOldFormat, hasUncheckedRows, beforeClose, afterClose }: OpenRows,
  folder: string,
  member?: MemberStoreOptions,
): Promise<Store> {
  const cachedPointers = Math.min(DEFAULT_VALUE_FILE_LIMITS.cachedPointers, machineMemoryBytes() / MEMORY_PER_POINTER);
  const rangeReader = new NodeRangeReader({ usesThread: member !== undefined });
  const minValueBytes = isOldFormat && !member ? Infinity : DEFAULT_VALUE_FILE_LIMITS.minValueBytes;
  const heldFolder = member && new HeldPath(folder);
  const store = await openValueFileStore(rows, {
    folder,
    disk: member ? diskWithReserve(holdingDisk(rangeReader), member.reservedSpace) : nodeDisk,
    rangeReader,
    freeBytes: () => freeBytes(folder),
    limits: { ...DEFAULT_VALUE_FILE_LIMITS, cachedPointers, minValueBytes },
    hasUncheckedRows,
    // Without its folder, the store has nowhere else to write, and a snapshot can still read the open file.
    isLost: heldFolder && (async (path) => (await rangeReader.isLost(path)) && !(await heldFolder.isLost())),
    onFailure: member?.onUnreadable,
  }).catch(async (error: unknown) => {
    heldFolder?.close();
    await beforeClose();
    throw error;
  });
  for (const name of member ? await nodeDisk.list(folder) : [])
    if (name.endsWith(VALUE_FILE_SUFFIX)) await rangeReader.hold(join(folder, name));
  const close = async (): Promise<void> => {
    await beforeClose();
    await store.close();
    heldFolder?.close();
    await afterClose();
  };
  return { ...storeMethods(store), hasUncheckedRows, close };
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
export function memberStoreOpener(
  snapshots: string,
  member: MemberStoreOptions,
): (folder: string, options?: Pick<OpenRowsOptions, "migrates">) => Promise<Store> {
  return async (folder, options) =>
    dirname(folder) === snapshots
      ? storeWithFreeSpaceCheck(await openDiskStore(folder), folder)
      : openDiskStore(folder, { ...options, member });
}
