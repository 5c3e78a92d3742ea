import { join } from "node:path";
import { ALL_BUCKETS, BUCKETS, splitBucketKey } from "../../../storage/backend/buckets.ts";
import type { Store, StoreScan } from "../../../storage/backend/store.ts";
import { checkDataFolder } from "../prepare-data-folder.ts";
import { findStoppedMember, openStoppedMember, type StoppedMember } from "../stopped-member/stopped-member.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import { databaseChunks, layOutDatabase, type RowBatches } from "../../../storage/snapshot/database-stream.ts";
import type { DataFolder } from "../data-folder.ts";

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
  readonly owner: StoppedMember["owner"];
  /**
   * Why the most recent writes may be missing or wrong: the WAL was not applied to its end, or the member has
   * diverged. The name matches the field in the status of an EtcdBackup.
   */
  readonly logTrouble: string | undefined;
  /** Yields the data as a bbolt database. Each chunk is valid only until the next one is requested. */
  readonly database: () => AsyncGenerator<Uint8Array>;
  readonly close: () => Promise<void>;
}

/** Reads a data directory through a copy of its store, without writing to it. Returns undefined if it holds no store. */
export async function readStoppedMember(options: StoppedMemberOptions): Promise<StoppedMemberData | undefined> {
  const { disk, folder, scratch } = options;
  await checkDataFolder(disk, folder);
  const member = await findStoppedMember(disk, folder.root);
  if (!member) return undefined;
  await copyFiles(options, member.storeFolder, scratch);
  const store = await options.openStore(scratch);
  try {
    const logTrouble = (await openStoppedMember(member, store)).problem?.message;
    return { owner: member.owner, logTrouble, database: () => streamDatabase(store), close: () => store.close() };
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
