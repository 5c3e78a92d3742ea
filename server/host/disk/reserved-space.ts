import { dirname, join } from "node:path";
import type { Disk, DiskFile } from "../../ports/disk.ts";
import { DiskError } from "../../ports/disk-error.ts";
import { fileMethods } from "../../ports/file-methods.ts";
import type { Logger } from "../../ports/logger.ts";
import { after, type RunningTimer } from "../../timers/after.ts";
import { freeBytes } from "./free-space.ts";

/** What is kept back on each volume for the log and the store: enough to end what has filled the disk, and to go on. */
export const RESERVED_BYTES = 16 * 1024 * 1024;
const PLACEHOLDER_FILE = "spare";
/** How often it is tried to hold it again once it was needed. */
const RETRY_MS = 30_000;
/** What is left free by whatever can do without: this file, and a database that is received. */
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
  /** Each counts by itself: one volume may have room while the other has none. */
  readonly #reservedPaths = new Set<string>();
  #reserving: Promise<void> | undefined;
  #releasing: Promise<void> | undefined;
  #timer: RunningTimer | undefined;

  /** In each of the folders, which are on different volumes. */
  constructor(disk: Disk, folders: readonly string[], logger: Logger) {
    this.#disk = disk;
    this.#paths = folders.map((folder) => join(folder, PLACEHOLDER_FILE));
    this.#logger = logger;
  }

  get #isReserved(): boolean {
    return this.#reservedPaths.size === this.#paths.length;
  }

  /** Begins to hold the room, in the background; on a disk that is too full for it, later. */
  reserve(): void {
    if (this.#isReserved) return;
    this.#reserving ??= this.#allocateAll().finally(() => {
      this.#reserving = undefined;
    });
  }

  /** Whether the room is held, if need be from now on: for work that may fill the disk. */
  async ensureReserved(): Promise<boolean> {
    this.reserve();
    await this.#reserving;
    return this.#isReserved;
  }

  /** Resolves when the disk has the room back, also if somebody else has asked first. It is held again when there is enough. */
  release(): Promise<void> {
    return (this.#releasing ??= this.#remove().finally(() => {
      this.#releasing = undefined;
    }));
  }

  async #remove(): Promise<void> {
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
        // Somebody else may have filled the disk meanwhile, and needs what this has taken so far.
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
 * Lets a start on a full disk live on what the last process has kept for it. Whoever calls it has the lock of these folders,
 * so nobody else counts on the room.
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

/** A disk on which the log's writes use the spare room before they fail. A failed sync is final, as everywhere. */
export function diskWithReserve(disk: Disk, reservedSpace: Pick<ReservedSpace, "release">): Disk {
  return {
    ...disk,
    open: async (path, mode) => {
      const file = await disk.open(path, mode);
      if (path.endsWith(".wal") || path.endsWith(".tmp")) return fileWithReserve(file, reservedSpace);
      return path.endsWith(".snap.db") ? fileWithFreeSpaceCheck(file) : file;
    },
  };
}

/** A received database fails before the disk is full, so that the log and the store do not meet the end of it. */
function fileWithFreeSpaceCheck(file: DiskFile): DiskFile {
  return {
    ...fileMethods(file),
    async write(buffers, position) {
      if ((await freeBytes(dirname(file.path))) < MIN_FREE_BYTES)
        throw new DiskError("write", file.path, noSpaceError());
      await file.write(buffers, position);
    },
  };
}

/** The failure of somebody who leaves the last room to others. */
export function noSpaceError(): Error {
  return Object.assign(new Error("not enough free disk space"), { code: "ENOSPC" });
}

function fileWithReserve(file: DiskFile, reservedSpace: Pick<ReservedSpace, "release">): DiskFile {
  const writeWithReserve = async (write: () => Promise<void>): Promise<void> => {
    try {
      await write();
    } catch (error) {
      if (!(error instanceof DiskError && error.isFull)) throw error;
      // Tried again even if there is nothing to release: the store may just have done so.
      await reservedSpace.release();
      await write();
    }
  };
  return {
    ...fileMethods(file),
    write: (buffers, position) => writeWithReserve(() => file.write(buffers, position)),
    // Unlike a sync by itself this can be tried again: every byte that it is about is written anew.
    writeSynced: (bytes, position) => writeWithReserve(() => file.writeSynced(bytes, position)),
  };
}
