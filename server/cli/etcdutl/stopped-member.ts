import { join } from "node:path";
import type { Store } from "../../storage/backend/store.ts";
import { readFormat } from "../../member/data-dir/format-file.ts";
import { findStoppedMember } from "../../member/data-dir/stopped-member/stopped-member.ts";
import { canReplayAfter } from "../../member/data-dir/safeguards/can-replay.ts";
import { trimIfCopied } from "../../storage/store/trim-copied-log.ts";
import { openDiskStore } from "../../storage/store/open-store.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { dataFolder, type DataFolder, lockPath } from "../../member/data-dir/data-folder.ts";
import { lockDataDir } from "../../member/data-dir/data-dir-lock.ts";
import { etcdDatabasePath, hasEtcdDatabase } from "../../member/data-dir/safeguards/etcd-guard.ts";
import { DiskError, LOCK_HELD } from "../../lib/ports/disk-error.ts";
import { pause } from "../../lib/ports/pause.ts";
import { CommandError } from "../command-error.ts";
import { returnFiles } from "./return-files.ts";

/** The data directory and open store of a stopped member. */
export interface LockedStore {
  readonly folder: DataFolder;
  readonly store: Store;
}

/** How to handle a data directory that a running member has locked. */
export interface LockWaitOptions {
  /** How long to wait for the member to stop. */
  readonly waitMs: number;
  /** The advice to include in the error if the wait times out. */
  readonly advice: string;
}

const RETRY_MS = 50;

/**
 * Runs `work` on the data directory of a stopped member. It holds the same lock as a running member, so a member and a
 * command never use the directory at the same time.
 */
export async function withStoppedMember<T>(
  dataDir: string,
  lockWait: LockWaitOptions,
  work: (member: LockedStore) => Promise<T>,
): Promise<T> {
  const folder = dataFolder(dataDir, undefined);
  await requireKvorumDataDir(folder);
  const lock = await lockDataDir(nodeDisk, folder, (path) => acquireLock(path, { ...lockWait, root: folder.root }));
  try {
    // Check only the format version, and not whether etcd has also written to this directory. The store is still usable
    // in that case, and restoring from it is the remedy.
    await readFormat(nodeDisk, folder);
    const member = await findStoppedMember(nodeDisk, dataDir);
    if (!member)
      throw new CommandError(
        `data directory ${dataDir} contains no store, because no member has run on it: check the path`,
      );
    await trimIfCopied(member.storeFolder, (index) => canReplayAfter(nodeDisk, member.folder, index));
    const store = await openDiskStore(member.storeFolder);
    try {
      // This also covers a command that is interrupted.
      await returnFiles(folder);
      return await work({ folder, store });
    } finally {
      await store.close();
    }
  } finally {
    await returnFiles(folder);
    await lock.release();
  }
}

/** Checks whether a path is a directory. Commands use this to distinguish a data directory from a snapshot file. */
export async function isFolder(path: string): Promise<boolean> {
  return nodeDisk.list(path).then(
    () => true,
    () => false,
  );
}

/**
 * Throws unless the directory contains Kvorum's data. A command must not create a missing data directory, and cannot
 * read one that etcd wrote.
 */
async function requireKvorumDataDir(folder: DataFolder): Promise<void> {
  const { root, member } = folder;
  const format = join(member, "format");
  if (await nodeDisk.exists(format)) return;
  const isEtcdDataDir = await hasEtcdDatabase(nodeDisk, folder);
  throw new CommandError(
    isEtcdDataDir
      ? `data directory ${root} was written by etcd, not by Kvorum: use the etcdutl of that etcd release, or run ` +
          `"snapshot restore" with --skip-hash-check on the file ${etcdDatabasePath(folder)}`
      : `stat ${format}: no such file or directory`,
  );
}

/** Takes the lock that a running member holds on its data directory or its WAL. */
export async function acquireLock(
  path: string,
  { root, waitMs, advice }: LockWaitOptions & { readonly root: string },
): ReturnType<typeof nodeDisk.lock> {
  const deadlineMs = nodeClock.monotonicMs() + waitMs;
  for (;;) {
    try {
      return await nodeDisk.lock(lockPath(path));
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== LOCK_HELD) throw error;
      if (nodeClock.monotonicMs() >= deadlineMs)
        throw new CommandError(`data directory ${root} is in use by a running member: ${advice}`, 1, { cause: error });
    }
    await pause(nodeClock, RETRY_MS);
  }
}
