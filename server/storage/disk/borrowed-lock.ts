import * as fs from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { DiskLock } from "../../lib/ports/disk.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { holdProcessLock } from "./process-lock.ts";

/** The answers of file systems that have no symbolic links, such as exFAT, SMB shares and some FUSE drivers. */
const NO_LINKS: readonly unknown[] = ["EPERM", "ENOTSUP", "ENOSYS"];

/**
 * Takes the lock of `holdProcessLock` without writing to its folder. The lock's database is created in `scratch`, with
 * a link to the original LOCK file. Returns undefined if that file is missing or on a read-only mount.
 */
export async function borrowProcessLock(folder: string, scratch: string): Promise<DiskLock | undefined> {
  const original = resolve(folder, "LOCK");
  try {
    await fs.access(original, fs.constants.W_OK);
  } catch (error) {
    const failure = new DiskError("lock", folder, error);
    if (failure.code === "ENOENT" || failure.code === "EROFS") return undefined;
    throw failure;
  }
  return lockThroughLink(original, scratch);
}

/**
 * Takes a POSIX write lock on an existing file, through a lock database in `scratch` whose LOCK file links to it. If that
 * file system has no symbolic links, the database is in a temporary folder.
 */
export async function lockThroughLink(file: string, scratch: string): Promise<DiskLock> {
  try {
    await fs.mkdir(scratch, { recursive: true, mode: 0o700 });
    await fs.symlink(resolve(file), join(scratch, "LOCK"));
  } catch (error) {
    const failure = new DiskError("lock", file, error);
    if (!NO_LINKS.includes(failure.code)) throw failure;
    return lockFromTemporaryFolder(file, failure);
  }
  return holdProcessLock(scratch);
}

async function lockFromTemporaryFolder(file: string, failure: DiskError): Promise<DiskLock> {
  const fail = (): never => {
    throw failure;
  };
  const folder = await fs.mkdtemp(join(tmpdir(), "kvorum-lock-")).catch(fail);
  const remove = (): Promise<void> => fs.rm(folder, { recursive: true, force: true });
  try {
    await fs.symlink(resolve(file), join(folder, "LOCK")).catch(fail);
    const lock = await holdProcessLock(folder);
    return { release: () => lock.release().then(remove) };
  } catch (error) {
    await remove();
    throw error;
  }
}
