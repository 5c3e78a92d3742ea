import * as fs from "node:fs/promises";
import { join } from "node:path";
import type { DiskLock } from "../../lib/ports/disk.ts";
import { DiskError, LOCK_HELD } from "../../lib/ports/disk-error.ts";
import { openDatabase, callLeveldown, isDamageError } from "../leveldown/leveldown-database.ts";
import { loadLeveldown } from "../leveldown/load-leveldown.ts";

/**
 * Takes an inter-process lock that cannot go stale. The lock is an empty LevelDB database in a folder of its own.
 * LevelDB holds an fcntl write lock on its LOCK file, and the kernel releases that lock no matter how the process
 * exits.
 *
 * Node has neither flock nor fcntl, and the alternatives do not work. A socket in the abstract namespace is invisible
 * to another container that mounts the same volume, and an exclusively created file survives `kill -9`.
 *
 * No other code may open the LOCK file, because closing any descriptor of it releases the lock (POSIX).
 */
export async function holdProcessLock(folder: string): Promise<DiskLock> {
  // A module that does not load is not an error of the disk.
  await loadLeveldown();
  try {
    await fs.mkdir(folder, { recursive: true, mode: 0o700 });
    const database = await openDatabase(folder, MINIMAL_OPTIONS).catch(async (error: unknown) => {
      if (!isDamageError(error)) throw error;
      // The database holds nothing, and no other process has its lock. Without this file, LevelDB creates a new one.
      await fs.rm(join(folder, "CURRENT"), { force: true });
      return openDatabase(folder, MINIMAL_OPTIONS);
    });
    return { release: () => callLeveldown<void>("unlock", folder, (done) => database.close(done)) };
  } catch (error) {
    if (isLockHeldError(error)) {
      const cause = Object.assign(new Error("held by another process", { cause: error }), { code: LOCK_HELD });
      throw new DiskError("lock", folder, cause);
    }
    throw error instanceof DiskError ? error : new DiskError("lock", folder, error);
  }
}

/** The lock database is never written to, so it gets no cache and the smallest write buffer. */
const MINIMAL_OPTIONS = { cacheSize: 0, writeBufferSize: 64 * 1024, maxFileSize: 1024 * 1024 };

/**
 * Matches LevelDB's messages "IO error: lock …/LOCK: Resource temporarily unavailable" and "… already held by process".
 */
function isLockHeldError(error: unknown): boolean {
  return error instanceof Error && /lock .*LOCK: (Resource temporarily unavailable|already held)/.test(error.message);
}
