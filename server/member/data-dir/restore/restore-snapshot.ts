import { basename, dirname, join, resolve } from "node:path";
import { messageOf } from "../../../lib/base/message-of.ts";
import { equalBytes } from "../../../lib/base/bytes.ts";
import type { Random } from "../../../lib/base/prng.ts";
import { runToCompletion } from "../../../lib/base/slices.ts";
import { StateMachine } from "../../../state/apply/state-machine.ts";
import { decodeRevision } from "../../../storage/backend/revision.ts";
import type { Disk, DiskFile } from "../../../lib/ports/disk.ts";
import { fileMethods } from "../../../lib/ports/file-methods.ts";
import { BboltReader } from "../../../storage/snapshot/bbolt-reader.ts";
import {
  hasTrailer,
  readDatabase,
  trailerHashes,
  type HashPrefix,
  type SnapshotRow,
} from "../../../storage/snapshot/snapshot-file.ts";
import { SnapshotError } from "../../../storage/snapshot/snapshot-error.ts";
import { Wal } from "../../../storage/wal/wal.ts";
import { newClusterIdentity, type BootstrapState, type InitialCluster } from "../bootstrap/bootstrap.ts";
import { dataRelease } from "../conversion/data-release.ts";
import { writeKeptCompatibility } from "../conversion/kept-compatibility.ts";
import { type DataFolder, dataFolderAt, restoringFolder } from "../data-folder.ts";
import { prepareDataFolder } from "../prepare-data-folder.ts";
import type { OpenStore } from "../recovered.ts";
import { isMembershipBucket, OriginHasher, type DataOrigin } from "../safeguards/data-origin.ts";
import { importDatabase } from "../store/import-database.ts";
import { ImportLoader } from "../store/import-loader.ts";
import { saveFirstIndex } from "../store/index-pages.ts";
import { MIN_RECORDS_TO_SAVE_INDEX } from "../../../storage/backend/saved-index.ts";
import {
  newLogIdentity,
  readLogIdentity,
  readStoreIdentity,
  writeLogIdentity,
  writeStoreIdentity,
} from "../safeguards/identity-marker.ts";
import { newestStoreFolder, storeFolder } from "../store/store-folders.ts";
import { bumpRows, initialPosition, newClusterRows } from "./new-cluster-rows.ts";
import { downgradeVersionRow, isNewerVersionRow } from "./version-rows.ts";
import { encodeWalMetadata } from "../wal-survey.ts";

/**
 * Creates the data directory of a new cluster's member from a snapshot. Keys, leases, users and alarms are kept. The
 * members are those of the new cluster, whose log begins after the snapshot.
 *
 * Everything is built under temporary names and checked by loading it. Renaming the member folder is the last step. A
 * member refuses to start beside an unfinished restore, because it would bootstrap an empty cluster where data is
 * expected.
 */

/** A longer read waits for the hash check, because a damaged page may claim a size that exceeds the memory. */
const MAX_UNCHECKED_READ_BYTES = 16 * 1024 * 1024;
/** The hash of a file up to this size is checked first, because that takes less time than creating a store. */
const SMALL_FILE_BYTES = 4 * 1024 * 1024;

/** The destination of a restore, and the cluster that it creates. */
export interface RestoreTarget {
  readonly disk: Disk;
  readonly openStore: OpenStore;
  readonly folder: DataFolder;
  readonly hasSeparateWalFolder: boolean;
  readonly cluster: InitialCluster;
  /** The IDs and the members, if they are not to be derived from `cluster`. */
  readonly identity?: BootstrapState | undefined;
  /**
   * The amount to add to the revision, or 0 for none. If it is set, all revisions up to the new one count as compacted.
   */
  readonly bumpRevision: number;
  /** Whether data of etcd 3.6 or older gets mode 3.6 as its default, so that etcd 3.6 can still take it over. */
  readonly keepsVersion?: boolean;
  readonly random: Random;
}

export interface RestoreOptions extends RestoreTarget {
  readonly file: string;
  readonly skipHashCheck: boolean;
  /** Hashes a large file on another thread. Without it, the hash shares the thread with the import. */
  readonly hashPrefix?: HashPrefix;
}

type RowConsumer = (rows: AsyncIterable<readonly SnapshotRow[]>) => Promise<void>;

/** The data that a restore reads. */
interface RestoreSource {
  readonly path: string;
  /** Passes the rows to `consume`. Rejects if the source is incomplete or damaged, or else if `consume` rejects. */
  readonly read: (consume: RowConsumer) => Promise<void>;
}

/** The reason why a snapshot was not restored, with etcdutl's message. No file is left behind. */
export class RestoreError extends Error {
  override readonly name = "RestoreError";
}

/** Restores a snapshot file. A failure leaves everything as it was. */
export async function restoreSnapshot(options: RestoreOptions): Promise<void> {
  const database = await options.disk.open(options.file, "read");
  try {
    await restore(options, {
      path: options.file,
      read: (consume) =>
        options.skipHashCheck
          ? readSnapshotFile(database, consume)
          : readAndCheckHash(database, consume, options.hashPrefix),
    });
  } finally {
    await database.close();
  }
}

/** Restores rows that have been verified. They must come in the order of a store. `path` names their source. */
export async function restoreRows(
  options: RestoreTarget,
  rows: AsyncIterable<readonly SnapshotRow[]>,
  path: string,
): Promise<void> {
  await restore(options, { path, read: (consume) => consume(rows) });
}

/** Creates a new cluster's store at `path`, in the unfinished data directory `staging`. Returns the data's origin. */
export type FillStore = (staging: RestoreTarget, path: string, identity: BootstrapState) => Promise<DataOrigin>;

function restore(options: RestoreTarget, source: RestoreSource): Promise<void> {
  return createDataDirectory(options, async (staging, path, identity) => {
    const origin = new OriginHasher(options.bumpRevision);
    await source.read((rows) => makeStore(staging, { path: source.path, rows: origin.hashRows(rows) }, path, identity));
    return origin.origin();
  });
}

/** Creates the data directory of a new cluster's member around a store. A failure leaves everything as it was. */
export async function createDataDirectory(options: RestoreTarget, fillStore: FillStore): Promise<void> {
  const { disk, folder } = options;
  const parents = options.hasSeparateWalFolder ? [folder.root, dirname(folder.wal)] : [folder.root];
  const created: NewFolder[] = [];
  try {
    for (const parent of parents) created.push(await makeFolder(disk, parent));
    for (const parent of created) await syncCreatedFolders(disk, parent);
    await buildDataDirectory(options, fillStore);
  } catch (error) {
    for (const { topmost } of created.toReversed()) if (topmost !== undefined) await disk.remove(topmost);
    throw error;
  }
}

/** Throws if the destination already holds data. Leftovers of an interrupted restore are ignored. */
export async function checkRestoreTarget(disk: Disk, folder: DataFolder, hasSeparateWalFolder: boolean): Promise<void> {
  if (await disk.exists(folder.root)) {
    const names = await disk.list(folder.root).catch(() => ["unreadable"]);
    // A pod leaves its lock behind, and so does an older release.
    const isLeftover = (name: string): boolean =>
      name === "lock" || name.startsWith(basename(restoringFolder(folder.root)));
    if (!names.every(isLeftover)) {
      throw new RestoreError(`data-dir ${JSON.stringify(folder.root)} not empty or could not be read`);
    }
  }
  if (hasSeparateWalFolder && (await disk.exists(folder.wal)) && !(await isWalOfUnfinishedRestore(disk, folder))) {
    throw new RestoreError(`wal-dir ${JSON.stringify(folder.wal)} exists`);
  }
}

/** A separate WAL gets its final name before the member folder does. No member can have run on it in between. */
async function isWalOfUnfinishedRestore(disk: Disk, folder: DataFolder): Promise<boolean> {
  const store = await newestStoreFolder(disk, dataFolderAt(folder.root, restoringFolder(folder.root), undefined));
  const ofStore = store === undefined ? undefined : await readStoreIdentity(disk, store).catch(() => undefined);
  const ofLog = ofStore && (await readLogIdentity(disk, folder.wal).catch(() => undefined));
  return ofLog !== undefined && ofLog.logId === ofStore?.logId;
}

/** Removes a restore's files. The renames come first, so that a crash leaves no partial folder under a final name. */
async function removeRestore(
  { disk, folder, hasSeparateWalFolder }: RestoreTarget,
  temporary: DataFolder,
): Promise<void> {
  if (hasSeparateWalFolder && (await isWalOfUnfinishedRestore(disk, folder))) {
    await disk.rename(folder.wal, temporary.wal);
    await disk.syncFolder(dirname(folder.wal));
  }
  await disk.remove(temporary.member);
  await disk.remove(temporary.wal);
}

/**
 * Reads the rows while it verifies the file's hash. A wrong hash stops the reading, and takes precedence over any other
 * error, because the damage may have caused that error.
 */
async function readAndCheckHash(database: DiskFile, consume: RowConsumer, hashPrefix?: HashPrefix): Promise<void> {
  const size = await database.size();
  if (!hasTrailer(size)) throw new RestoreError("snapshot missing hash but --skip-hash-check=false");
  const checked = checkHash(database, size > SMALL_FILE_BYTES ? hashPrefix : undefined);
  if (size <= SMALL_FILE_BYTES) await checked;
  let hasFailed = false;
  checked.catch(() => (hasFailed = true));
  const read: DiskFile["read"] = async (position, length, into) => {
    if (hasFailed || length > MAX_UNCHECKED_READ_BYTES) await checked;
    return database.read(position, length, into);
  };
  try {
    await readSnapshotFile({ ...fileMethods(database), read }, consume);
  } finally {
    await checked;
  }
}

async function checkHash(database: DiskFile, hashPrefix?: HashPrefix): Promise<void> {
  const { expected, actual } = await trailerHashes(database, hashPrefix);
  if (equalBytes(expected, actual)) return;
  throw new RestoreError(`expected sha256 [${expected.join(" ")}], got [${actual.join(" ")}]`);
}

/** Reads the rows of a file, which must have the meta bucket. */
async function readSnapshotFile(database: DiskFile, consume: RowConsumer): Promise<void> {
  const reader = await BboltReader.open(database);
  for await (const rows of reader.rows("meta")) if (rows.length > 0) return consume(readDatabase(database));
  throw new SnapshotError("the meta bucket is missing", database.path);
}

async function buildDataDirectory(options: RestoreTarget, fillStore: FillStore): Promise<void> {
  const { disk, folder, hasSeparateWalFolder } = options;
  const member = restoringFolder(folder.root);
  const lockFolder = `${member}.lock`;
  const lock = await disk.lock(lockFolder);
  const wal = hasSeparateWalFolder ? `${folder.wal}.restoring` : join(member, "wal");
  const temporaryFolder = dataFolderAt(folder.root, member, wal);
  let isMemberInPlace = false;
  try {
    await removeRestore(options, temporaryFolder);
    await prepareDataFolder(disk, temporaryFolder);
    const staging = { ...options, folder: temporaryFolder };
    const identity = options.identity ?? newClusterIdentity(options.cluster);
    const store = storeFolder(temporaryFolder, 0);
    const logIdentity = newLogIdentity(identity, options.random, await fillStore(staging, store, identity));
    await writeStoreIdentity(disk, store, {
      ...logIdentity,
      bornAt: identity.entries.length,
      walFolder: resolve(folder.wal),
    });
    await makeWal(disk, wal, identity);
    await writeLogIdentity(disk, wal, logIdentity);
    for (const path of [temporaryFolder.stores, member]) await disk.syncFolder(path);
    if (hasSeparateWalFolder) {
      await disk.rename(wal, folder.wal);
      await disk.syncFolder(dirname(folder.wal));
    }
    await disk.rename(member, folder.member);
    isMemberInPlace = true;
    await disk.syncFolder(folder.root);
  } catch (error) {
    if (isMemberInPlace) {
      await disk.rename(folder.member, member);
      await disk.syncFolder(folder.root);
    }
    await removeRestore(options, temporaryFolder);
    throw error;
  } finally {
    await lock.release();
    await disk.remove(lockFolder);
  }
}

async function makeStore(
  options: RestoreTarget,
  source: { readonly path: string; readonly rows: AsyncIterable<readonly SnapshotRow[]> },
  path: string,
  identity: BootstrapState,
): Promise<void> {
  const limits = { quotaBytes: 0, maxLearners: 1, minLeaseTtlSeconds: 1, valueCacheBytes: 0 };
  const machine = new StateMachine({ ...limits, memberId: identity.selfId, persistLeaseCheckpoints: false });
  const loader = new ImportLoader(machine);
  const store = await options.openStore(path);
  try {
    let lastRevision = 0;
    let isNewer = false;
    await importDatabase(source.rows, store, {
      loader,
      change(row) {
        isNewer ||= isNewerVersionRow(row);
        return downgradeVersionRow(row);
      },
      visit: ({ bucket, key }) => {
        if (bucket === "key") lastRevision = decodeRevision(key)?.main ?? lastRevision;
        return !isMembershipBucket(bucket);
      },
      finish: () => [
        ...newClusterRows(identity),
        ...(options.bumpRevision > 0 ? bumpRows(lastRevision + options.bumpRevision) : []),
      ],
    });
    verifyStateLoads(loader, source.path);
    if (options.keepsVersion && !isNewer && dataRelease(machine))
      await writeKeptCompatibility(options.disk, options.folder, "3.6");
    if (machine.mvcc.records >= MIN_RECORDS_TO_SAVE_INDEX) await saveFirstIndex(store, machine);
  } finally {
    await store.close();
  }
}

/**
 * Completes the state as a starting member would, so that bad data fails the restore instead of the member's first
 * start. A file whose hash was not checked may contain anything.
 */
function verifyStateLoads(loader: ImportLoader, file: string): void {
  try {
    runToCompletion(loader.finish());
  } catch (error) {
    const reason = messageOf(error);
    throw Object.assign(new SnapshotError(`a member cannot start from it: ${reason}`, file), { cause: error });
  }
}

/**
 * Creates the WAL with the entries that add the members. A snapshot marker records that the store holds everything up
 * to those entries.
 */
async function makeWal(disk: Disk, folder: string, identity: BootstrapState): Promise<void> {
  const { entries, hardState } = identity;
  const wal = await Wal.create(disk, folder, { metadata: encodeWalMetadata(identity) });
  try {
    await wal.append({ entries, hardState, sync: true });
    await wal.append({ entries: [], snapshot: initialPosition(identity), sync: true });
  } finally {
    await wal.close();
  }
}

/** A folder that exists, and the topmost folder that had to be created for it, if any. */
interface NewFolder {
  readonly path: string;
  readonly topmost: string | undefined;
}

async function makeFolder(disk: Disk, path: string): Promise<NewFolder> {
  let topmost: string | undefined;
  for (let current = path; !(await disk.exists(current)); current = dirname(current)) topmost = current;
  await disk.makeFolder(path);
  return { path, topmost };
}

/** Syncs the directory entries of the folders that were created. */
async function syncCreatedFolders(disk: Disk, { path, topmost }: NewFolder): Promise<void> {
  if (topmost === undefined) return;
  for (let current = path; ; current = dirname(current)) {
    await disk.syncFolder(dirname(current));
    if (current === topmost) return;
  }
}
