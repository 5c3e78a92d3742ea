import { dirname } from "node:path";
import type { Distribution } from "../../lib/base/distribution.ts";
import { goDurationText } from "../../lib/base/go-duration.ts";
import type { Disk, DiskFile } from "../../lib/ports/disk.ts";
import { fileMethods } from "../../lib/ports/file-methods.ts";
import type { Logger } from "../../lib/ports/logger.ts";

/** Statistics of the WAL files: the write and sync latencies in seconds, and the number of bytes written. */
export interface DiskStats {
  readonly walWriteSeconds: Distribution;
  readonly walSyncSeconds: Distribution;
  walBytes: number;
}

/** The suffix of WAL segments. Files that are still being preallocated do not have it. */
const SEGMENT_SUFFIX = ".wal";
/** A longer sync is logged (etcd's warnSyncDuration). */
const SLOW_SYNC_MS = 1000;

/**
 * Wraps a disk to record the write latency, sync latency and bytes written of the WAL segments in `folder`, and to log
 * their slow syncs. All other calls pass through.
 */
export function measuredDisk(disk: Disk, folder: string, stats: DiskStats, logger: Logger): Disk {
  return {
    ...diskMethods(disk),
    async open(path, mode) {
      const file = await disk.open(path, mode);
      const isSegment = mode !== "read" && path.endsWith(SEGMENT_SUFFIX) && dirname(path) === folder;
      return isSegment ? measuredFile(file, stats, logger) : file;
    },
  };
}

function diskMethods(disk: Disk): Disk {
  return {
    open: (path, mode) => disk.open(path, mode),
    list: (path) => disk.list(path),
    exists: (path) => disk.exists(path),
    makeFolder: (path) => disk.makeFolder(path),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    syncFolder: (path) => disk.syncFolder(path),
    lock: (path) => disk.lock(path),
  };
}

function measuredFile(file: DiskFile, stats: DiskStats, logger: Logger): DiskFile {
  const onSynced = (tookMs: number): void => {
    stats.walSyncSeconds.observe(tookMs / 1000);
    if (tookMs <= SLOW_SYNC_MS) return;
    logger.warn("slow fdatasync", { took: goDurationText(tookMs), "expected-duration": goDurationText(SLOW_SYNC_MS) });
  };
  return {
    ...fileMethods(file),
    async write(buffers, position) {
      const startMs = performance.now();
      await file.write(buffers, position);
      stats.walWriteSeconds.observe((performance.now() - startMs) / 1000);
      for (const { length } of buffers) stats.walBytes += length;
    },
    async datasync() {
      const startMs = performance.now();
      await file.datasync();
      onSynced(performance.now() - startMs);
    },
    // A synced write is a single call whose write and sync times cannot be separated, so all of it counts as sync time.
    async writeSynced(bytes, position) {
      const startMs = performance.now();
      await file.writeSynced(bytes, position);
      onSynced(performance.now() - startMs);
      stats.walBytes += bytes.length;
    },
  };
}
