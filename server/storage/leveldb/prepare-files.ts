import { chown, stat } from "node:fs/promises";
import { join } from "node:path";
import { writeDurableFile } from "../disk/durable-file.ts";
import { DamageError } from "../../lib/ports/damage-error.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { borrowProcessLock } from "../disk/borrowed-lock.ts";
import { fileSize } from "../disk/file-stats.ts";
import { nodeDisk, readableFilesDisk } from "../disk/node-disk.ts";
import { encodeManifest, manifestPath, type Manifest } from "./leveldb-manifest.ts";
import { checkManifestAndLogs } from "./leveldown-damage.ts";

/** A larger MANIFEST is rewritten, and a larger LOG is deleted. A running member keeps both files below this size. */
export const MAX_UNTRIMMED_BYTES = 2 * 1024 * 1024;
/** The folder through which the rewriting holds the database's lock. */
export const LOCK_FOLDER = "rewrite-lock";

/** Checks the tables before LevelDB opens them, and rejects if it must not. */
export type TableCheck = (manifest: Manifest) => Promise<void>;

/**
 * Prepares a store's files for LevelDB. It rejects the damage that LevelDB would not
 * report. It also trims the files that have grown with the uptime, because LevelDB keeps every table that a MANIFEST has
 * ever listed in memory while it reads that file.
 */
export async function prepareFiles(folder: string, checkTables: TableCheck, logger: Logger | undefined): Promise<void> {
  // These files may have filled the disk, so they go first.
  for (const path of ["LOG.old", "LOG"].map((name) => join(folder, name)))
    if ((await fileSize(path)) > MAX_UNTRIMMED_BYTES) await nodeDisk.remove(path);
  // An interrupted rewriting leaves this folder.
  await nodeDisk.remove(join(folder, LOCK_FOLDER));
  const manifestBytes = await manifestPath(folder).then(fileSize, () => 0);
  const isLarge = manifestBytes > MAX_UNTRIMMED_BYTES;
  const prepare = async (): Promise<void> => {
    const manifest = await checkManifestAndLogs(folder);
    if (manifest) await checkTables(manifest);
    if (manifest && isLarge) await rewriteManifest(manifest);
  };
  if (!isLarge) return prepare();
  logger?.info("rewriting the store's large MANIFEST", { path: folder, "size-bytes": manifestBytes });
  return withDatabaseLock(folder, prepare);
}

/** Replaces the manifest in one rename, after the new file has been synced. A store that cannot open keeps its old one. */
async function rewriteManifest(manifest: Manifest): Promise<void> {
  for (const { path } of manifest.tables)
    if (!(await nodeDisk.exists(path))) throw new DamageError("open", { file: path, reason: "the table is missing" });
  await writeDurableFile(readableFilesDisk, manifest.path, encodeManifest(manifest));
}

/** Runs work under LevelDB's lock. A process that had the database open would keep appending to a replaced manifest. */
async function withDatabaseLock<T>(folder: string, work: () => Promise<T>): Promise<T> {
  const scratch = join(folder, LOCK_FOLDER);
  try {
    await nodeDisk.makeFolder(scratch);
    // If root's command is interrupted, the member must be able to delete the folder. A unit's filter may kill
    // any other user for this call.
    const { uid, gid } = await stat(folder);
    if (process.getuid?.() === 0) await chown(scratch, uid, gid).catch(() => undefined);
    const lock = await borrowProcessLock(folder, scratch);
    try {
      return await work();
    } finally {
      await lock?.release();
    }
  } finally {
    await nodeDisk.remove(scratch);
  }
}
