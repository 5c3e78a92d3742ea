import { join } from "node:path";
import type { Store } from "../../backend/store.ts";
import { openLeveldownStore } from "../../host/leveldb/leveldown-store.ts";
import { nodeClock } from "../../host/node-clock.ts";
import { nodeDisk } from "../../host/disk/node-disk.ts";
import { checkFormat, dataFolder, newestStoreFolder, type DataFolder } from "../../data-dir/data-folder.ts";
import { etcdDatabasePath, hasEtcdDatabase } from "../../data-dir/safeguards/etcd-guard.ts";
import { DiskError } from "../../ports/disk-error.ts";
import { pause } from "../../ports/pause.ts";
import { CommandError } from "../command-error.ts";

/** What there is of a member that does not run. */
export interface StoppedMember {
  readonly folder: DataFolder;
  readonly store: Store;
}

/** What to do about a member that runs. */
export interface LockWaitOptions {
  /** How long its end is waited for. */
  readonly waitMs: number;
  /** The advice after that. */
  readonly advice: string;
}

const RETRY_MS = 50;

/**
 * Works on the data dir of a member that is stopped, under the lock that a member holds while it runs: so neither can
 * begin while the other is there.
 */
export async function withStoppedMember<T>(
  dataDir: string,
  lockWait: LockWaitOptions,
  work: (member: StoppedMember) => Promise<T>,
): Promise<T> {
  const folder = dataFolder(dataDir, undefined);
  await requireKvorumDataDir(folder);
  const lock = await acquireLock(folder, lockWait);
  try {
    // The store is usable even if etcd has written beside it, and restoring from it is the remedy for that.
    await checkFormat(nodeDisk, folder);
    const path = await newestStoreFolder(nodeDisk, folder);
    if (path === undefined)
      throw new CommandError(
        `data directory ${dataDir} contains no store, because no member has run on it: check the path`,
      );
    const store = await openLeveldownStore(path);
    try {
      return await work({ folder, store });
    } finally {
      await store.close();
    }
  } finally {
    await lock.release();
  }
}

/** Whether a command was given a data dir in the place of a file. */
export async function isFolder(path: string): Promise<boolean> {
  return nodeDisk.list(path).then(
    () => true,
    () => false,
  );
}

/** What is not there must not be made, and what etcd wrote cannot be read. */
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

async function acquireLock(
  { root }: DataFolder,
  { waitMs, advice }: LockWaitOptions,
): ReturnType<typeof nodeDisk.lock> {
  const deadlineMs = nodeClock.monotonicMs() + waitMs;
  for (;;) {
    try {
      return await nodeDisk.lock(join(root, "lock"));
    } catch (error) {
      if (!(error instanceof DiskError) || !error.message.endsWith("held by another process")) throw error;
      if (nodeClock.monotonicMs() >= deadlineMs)
        throw new CommandError(`data directory ${root} is in use by a running member: ${advice}`, 1, { cause: error });
    }
    await pause(nodeClock, RETRY_MS);
  }
}
