import { dirname, join } from "node:path";
import { storeMethods } from "../backend/store-methods.ts";
import type { Store } from "../backend/store.ts";
import type { Disk, DiskFile } from "../../lib/ports/disk.ts";
import { DiskError, noSpaceError } from "../../lib/ports/disk-error.ts";
import { fileMethods } from "../../lib/ports/file-methods.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { after, type RunningTimer } from "../../lib/timers/after.ts";
import { VALUE_FILE_SUFFIX } from "../backend/value-pointer.ts";
import { freeBytes } from "./free-space.ts";

/**
 * The space that is reserved on each file system for the WAL and the store. It is enough to keep running until the work
 * that filled the disk has stopped.
 */
export const RESERVED_BYTES = 16 * 1024 * 1024;
const PLACEHOLDER_FILE = "spare";
/** How often to try to reserve the space again after it was released or could not be reserved. */
const RETRY_MS = 30_000;
/**
 * The free space that optional writes must leave on the disk. The optional writes are those to the placeholder file and
 * to an incoming snapshot.
 */
const MIN_FREE_BYTES = 2 * 1024 * 1024;

/**
 * Reserves disk space in a placeholder file, which is deleted when the disk fills up. Optional work that fills the disk
 * (receiving a snapshot, defragmenting) fails first and frees its space. Until then, the WAL and the store use the
 * reserve.
 */
export class ReservedSpace {
  readonly #disk: Disk;
  readonly #paths: readonly string[];
  readonly #logger: Logger;
  /**
   * The placeholder files that are allocated. Each is tracked separately, because one file system may have free space
   * while the other is full.
   */
  readonly #reservedPaths = new Set<string>();
  #reserving: Promise<void> | undefined;
  #releasing: Promise<void> | undefined;
  #timer: RunningTimer | undefined;

  /**
   * Takes the folders in which to reserve space, such as the data and WAL directories. Each gets its own placeholder
   * file, because they may be on different file systems.
   */
  constructor(disk: Disk, folders: readonly string[], logger: Logger) {
    this.#disk = disk;
    this.#paths = folders.map((folder) => join(folder, PLACEHOLDER_FILE));
    this.#logger = logger;
  }

  get #isReserved(): boolean {
    return this.#reservedPaths.size === this.#paths.length;
  }

  /** Starts to reserve the space in the background. If the disk is too full, it retries later. */
  reserve(): void {
    if (this.#isReserved) return;
    this.#reserving ??= this.#allocateAll().finally(() => {
      this.#reserving = undefined;
    });
  }

  /**
   * Reserves the space if necessary, and resolves with whether it is reserved. Call it before work that may fill the
   * disk.
   */
  async ensureReserved(): Promise<boolean> {
    this.reserve();
    await this.#reserving;
    return this.#isReserved;
  }

  /**
   * Frees the reserved space. Resolves once the space is free, even if another caller started the release. The space is
   * reserved again later, when the disk has enough free space.
   */
  release(): Promise<void> {
    return (this.#releasing ??= this.#removePlaceholders().finally(() => {
      this.#releasing = undefined;
    }));
  }

  async #removePlaceholders(): Promise<void> {
    await this.#reserving;
    const paths = [...this.#reservedPaths];
    if (paths.length === 0) return;
    this.#reservedPaths.clear();
    for (const path of paths) await this.#disk.remove(path);
    warnOfFullDisk(this.#logger, paths);
    this.#scheduleRetry();
  }

  async #allocateAll(): Promise<void> {
    for (const path of this.#paths) {
      if (this.#reservedPaths.has(path)) continue;
      try {
        await this.#allocate(path);
        this.#reservedPaths.add(path);
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        // Delete the partial file. Another writer may have filled the disk in the meantime, and may need the space.
        await this.#disk.remove(path).catch(() => undefined);
        this.#scheduleRetry();
      }
    }
  }

  async #allocate(path: string): Promise<void> {
    const file = await this.#disk.open(path, "write");
    try {
      if ((await file.size()) >= RESERVED_BYTES) return;
      if ((await freeBytes(dirname(path))) < RESERVED_BYTES + MIN_FREE_BYTES)
        throw new DiskError("allocate", path, noSpaceError());
      await file.allocate(RESERVED_BYTES);
    } finally {
      await file.close();
    }
  }

  #scheduleRetry(): void {
    this.#timer?.cancel();
    this.#timer = after(RETRY_MS, () => this.reserve(), { keepsAlive: false });
  }
}

/**
 * If the disk is full, frees the space that the previous process reserved, so that the member can start. The caller
 * must hold the lock on these folders, which guarantees that no other process relies on the reserved space.
 */
export async function releaseReservedSpace(disk: Disk, folders: readonly string[], logger: Logger): Promise<void> {
  for (const folder of folders) {
    const path = join(folder, PLACEHOLDER_FILE);
    if (!(await disk.exists(path)) || (await freeBytes(folder)) >= MIN_FREE_BYTES) continue;
    await disk.remove(path);
    warnOfFullDisk(logger, [path]);
  }
}

function warnOfFullDisk(logger: Logger, files: readonly string[]): void {
  const message = "the disk is full: the WAL and the store are using their reserved space; free up disk space";
  logger.warn(message, { files, "spare-bytes": RESERVED_BYTES });
}

/**
 * Wraps a disk so that a write to the WAL or to a value file that hits a full disk releases the reserved space and is
 * retried. A failed sync is never retried. Writes to an incoming snapshot fail before the disk is full.
 */
export function diskWithReserve(disk: Disk, reservedSpace: Pick<ReservedSpace, "release">): Disk {
  return {
    ...disk,
    open: async (path, mode) => {
      const file = await disk.open(path, mode);
      if ([".wal", ".tmp", VALUE_FILE_SUFFIX].some((suffix) => path.endsWith(suffix)))
        return fileWithReserve(file, reservedSpace);
      return path.endsWith(".snap.db") ? fileWithFreeSpaceCheck(file) : file;
    },
  };
}

/**
 * Wraps the file of an incoming snapshot so that its writes fail before the disk is full. This leaves space for the WAL
 * and the store.
 */
function fileWithFreeSpaceCheck(file: DiskFile): DiskFile {
  return {
    ...fileMethods(file),
    async write(buffers, position) {
      await checkFreeSpace(file.path);
      await file.write(buffers, position);
    },
  };
}

/** Wraps the store that is built from an incoming snapshot, for the same purpose as `fileWithFreeSpaceCheck`. */
export function storeWithFreeSpaceCheck(store: Store, folder: string): Store {
  return {
    ...storeMethods(store),
    async write(operations, options) {
      await checkFreeSpace(
        folder,
        operations.reduce((sum, { value }) => sum + (value?.length ?? 0), 0),
      );
      await store.write(operations, options);
    },
  };
}

/** Throws unless an optional write of this size leaves `MIN_FREE_BYTES` on the disk. */
async function checkFreeSpace(path: string, bytes = 0): Promise<void> {
  if ((await freeBytes(dirname(path))) < MIN_FREE_BYTES + bytes) throw new DiskError("write", path, noSpaceError());
}

function fileWithReserve(file: DiskFile, reservedSpace: Pick<ReservedSpace, "release">): DiskFile {
  const writeWithReserve = async (write: () => Promise<void>): Promise<void> => {
    try {
      await write();
    } catch (error) {
      if (!(error instanceof DiskError && error.isFull)) throw error;
      // Retry even if there is nothing to release, because the store may have just released the reserve.
      await reservedSpace.release();
      await write();
    }
  };
  return {
    ...fileMethods(file),
    write: (buffers, position) => writeWithReserve(() => file.write(buffers, position)),
    // Unlike a separate sync, a synced write is safe to retry, because it rewrites every byte that it syncs.
    writeSynced: (bytes, position) => writeWithReserve(() => file.writeSynced(bytes, position)),
  };
}
