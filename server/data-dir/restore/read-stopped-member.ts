import { join } from "node:path";
import type { ClusterId, NodeId } from "../../base/ids.ts";
import { ALL_BUCKETS, BUCKETS, splitBucketKey } from "../../backend/buckets.ts";
import type { Store, StoreScan } from "../../backend/store.ts";
import type { Disk } from "../../ports/disk.ts";
import { databaseChunks, layOutDatabase, type RowBatches } from "../../snapshot/database-stream.ts";
import { checkDataFolder, newestStoreFolder, type DataFolder } from "../data-folder.ts";
import { readStoreIdentity } from "../safeguards/identity-marker.ts";
import { applyRemainingLog } from "./apply-remaining-log.ts";

/** The number of bytes to read or write at a time. */
const CHUNK_BYTES = 256 * 1024;

export interface StoppedMemberOptions {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly openStore: (folder: string) => Promise<Store>;
  /** Copies the files of a store that need rewriting, and returns the names of the others that the copy needs. */
  readonly beginCopy: (from: string, to: string) => Promise<readonly string[]>;
  /** A folder for a copy of the store, which the caller removes. */
  readonly scratch: string;
}

/** All data that a stopped member has received. */
export interface StoppedMemberData {
  /**
   * The member that owns the store. Undefined if the store has no readable marker file to identify it, as with a store
   * from an earlier release.
   */
  readonly owner: { readonly selfId: NodeId; readonly clusterId: ClusterId } | undefined;
  /**
   * Why the most recent writes may be missing or wrong: the WAL was not applied to its end, or the member has
   * diverged. The name matches the field in the status of an EtcdBackup.
   */
  readonly logTrouble: string | undefined;
  /** Yields the data as a bbolt database. Each chunk is valid only until the next one is requested. */
  readonly database: () => AsyncGenerator<Uint8Array>;
  readonly close: () => Promise<void>;
}

/**
 * Reads a data directory without writing to it. Returns undefined if it holds no store.
 *
 * The WAL entries that the store has not yet applied are applied to a copy of the store. They include entries that are
 * not known to be committed, because the leader may have acknowledged them. If the WAL cannot be read, only the store
 * is used.
 */
export async function readStoppedMember(options: StoppedMemberOptions): Promise<StoppedMemberData | undefined> {
  const { disk, folder, scratch } = options;
  await checkDataFolder(disk, folder);
  const path = await newestStoreFolder(disk, folder);
  if (path === undefined) return undefined;
  const owner = await readStoreIdentity(disk, path).catch(() => undefined);
  await copyFiles(options, path, scratch);
  const store = await options.openStore(scratch);
  try {
    const { failure } = await applyRemainingLog({ disk, folder, selfId: owner?.selfId }, store);
    const logTrouble = failure?.message;
    return { owner, logTrouble, database: () => streamDatabase(store), close: () => store.close() };
  } catch (error) {
    await store.close();
    throw error;
  }
}

async function copyFiles({ disk, beginCopy }: StoppedMemberOptions, from: string, to: string): Promise<void> {
  await disk.remove(to);
  await disk.makeFolder(to);
  const buffer = new Uint8Array(CHUNK_BYTES);
  for (const name of await beginCopy(from, to)) {
    const source = await disk.open(join(from, name), "read");
    try {
      const copy = await disk.open(join(to, name), "create");
      try {
        const size = await source.size();
        for (let offset = 0; offset < size; offset += CHUNK_BYTES)
          await copy.write([await source.read(offset, CHUNK_BYTES, buffer)], offset);
      } finally {
        await copy.close();
      }
    } finally {
      await source.close();
    }
  }
}

async function* streamDatabase(store: Store): AsyncGenerator<Uint8Array> {
  const scan = store.scan(ALL_BUCKETS);
  try {
    yield* databaseChunks(await layOutDatabase(BUCKETS, scanRows(scan)), BUCKETS, scanRows(scan));
  } finally {
    await scan.close();
  }
}

/** Yields a scan's rows from the first one on, with their buckets. */
export async function* scanRows(scan: StoreScan): RowBatches {
  scan.rewind();
  for (let rows = await scan.next(CHUNK_BYTES); rows.length > 0; rows = await scan.next(CHUNK_BYTES))
    yield rows.map(([storeKey, value]) => ({ ...splitBucketKey(storeKey), value }));
}
