import type { Disk, DiskFile, DiskLock } from "#/server/lib/ports/disk.ts";
import type { SimulatedProcess } from "./simulated-process.ts";

/** Deliberate bugs that can be added to a disk, to verify that the checkers detect them. */
export interface DiskFaults {
  /** Whether `datasync` reports success without syncing anything. */
  readonly doesSyncLie: boolean;
}

/** Wraps a disk for one process. Once the process has died, none of its calls reaches the disk. */
export function processDisk(disk: Disk, process: SimulatedProcess, faults: DiskFaults): Disk {
  const beforeIo = (operation: string, path: string): Promise<void> => process.beforeIo(operation, path);
  return {
    async open(path, mode) {
      await beforeIo("open", path);
      return processFile(await disk.open(path, mode), process, faults);
    },
    async list(path) {
      await beforeIo("list", path);
      return disk.list(path);
    },
    async exists(path) {
      await beforeIo("exists", path);
      return disk.exists(path);
    },
    async makeFolder(path) {
      await beforeIo("makeFolder", path);
      await disk.makeFolder(path);
    },
    async rename(from, to) {
      await beforeIo("rename", from);
      await disk.rename(from, to);
      await beforeIo("renamed", to);
    },
    async remove(path) {
      await beforeIo("remove", path);
      await disk.remove(path);
    },
    async syncFolder(path) {
      await beforeIo("syncFolder", path);
      await disk.syncFolder(path);
      await beforeIo("syncedFolder", path);
    },
    lock: () => Promise.resolve(noLock),
  };
}

function processFile(file: DiskFile, process: SimulatedProcess, faults: DiskFaults): DiskFile {
  const { path } = file;
  return {
    path,
    async write(buffers, position) {
      await process.beforeIo("write", path);
      await file.write(buffers, position);
    },
    async writeSynced(bytes, position) {
      await process.beforeIo("write", path);
      // Write and sync separately, so that a crash can occur between the two.
      await file.write([bytes], position);
      await process.beforeIo("datasync", path);
      if (!faults.doesSyncLie) await file.writeSynced(bytes, position);
      await process.beforeIo("datasynced", path);
    },
    async fillHole(position, length) {
      await process.beforeIo("allocate", path);
      await file.fillHole(position, length);
    },
    async read(position, length, into) {
      await process.beforeIo("read", path);
      return into ? file.read(position, length, into) : file.read(position, length);
    },
    async datasync() {
      await process.beforeIo("datasync", path);
      if (!faults.doesSyncLie) await file.datasync();
      await process.beforeIo("datasynced", path);
    },
    async size() {
      await process.beforeIo("size", path);
      return file.size();
    },
    async allocate(size) {
      await process.beforeIo("allocate", path);
      await file.allocate(size);
    },
    async truncate(size) {
      await process.beforeIo("truncate", path);
      await file.truncate(size);
    },
    async close() {
      await process.beforeIo("close", path);
      await file.close();
    },
  };
}

const noLock: DiskLock = { release: () => Promise.resolve() };
