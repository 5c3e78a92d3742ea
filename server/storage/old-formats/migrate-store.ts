import { must } from "../../lib/base/assert.ts";
import { bytesOf, byteString, type ByteString } from "../../lib/base/byte-string.ts";
import { compareBytes } from "../../lib/base/bytes.ts";
import { combineCrc32c, crc32c } from "../../lib/base/crc32c.ts";
import { DamageError, unlessUnreadable } from "../../lib/ports/damage-error.ts";
import { DiskError, noSpaceError } from "../../lib/ports/disk-error.ts";
import {
  AFTER_RECORDS,
  ALL_BUCKETS,
  bucketRange,
  DIRECTORY_PREFIX,
  INDEX_PAGES_FROM,
  KEY_PREFIX,
  keyAfter,
  RECORDS,
  type StoreRange,
} from "../backend/buckets.ts";
import { forEachRow, scanBatches } from "../backend/read-ahead.ts";
import { firstRecordFrom, rowKey } from "../backend/revision.ts";
import { PRIVATE_ROWS, SAVED_INDEX_KEY } from "../backend/saved-index.ts";
import type { MigrationHooks, RowStore, StoreOperation } from "../backend/store.ts";
import { decodePointer, isPointerRow } from "../backend/value-pointer.ts";
import { keyChecksum, storedChecksum, unverifiedValue } from "../checksums/row-checksum.ts";
import type { WrittenRow } from "../value-files/batch-writer.ts";
import { FILE_TABLE, FileTable, type ValueFile } from "../value-files/file-table.ts";
import { openComponents } from "../value-files/store-components.ts";
import { valueFilePath, type ValueFileOptions } from "../value-files/value-file-options.ts";

/** A row counts as at least this many bytes of a batch. */
const MIN_ROW_BYTES = 256;
/** A batch has this many of the value files' chunks, and costs two syncs. */
const BATCH_CHUNKS = 8;

/** The row of the new store that records how far the migration has come. No bucket has its prefix. */
const PROGRESS_KEY = Uint8Array.of(DIRECTORY_PREFIX + 1);
const INDEX_PAGES: StoreRange = { from: INDEX_PAGES_FROM, to: FILE_TABLE.from };
/** Everything but the file table, in the order of the keys. */
const COPIED: readonly StoreRange[] = [
  PRIVATE_ROWS,
  INDEX_PAGES,
  { from: ALL_BUCKETS.from, to: RECORDS.from },
  RECORDS,
  { from: AFTER_RECORDS.from, to: ALL_BUCKETS.to },
];

interface Progress {
  /** Identifies the state of the old store, which a tool may change between two attempts. */
  readonly source: number;
  /** The first store key that has not been copied. */
  readonly from: ByteString;
  readonly bytes: number;
}

/** The store to migrate. */
export interface OldRows {
  readonly rows: RowStore;
  /** The same rows with their checksums, and without verification. */
  readonly stored: Pick<RowStore, "getMany">;
  /** Gives the new store one of the value files, unless that file is missing. */
  readonly shareFile: (file: number) => Promise<void>;
}

/** Checks whether a new store is empty, or holds a part of the old one as it is now. */
export async function canContinue(old: RowStore, target: RowStore): Promise<boolean> {
  const progress = await readProgress(target);
  return !progress || progress.source === (await fingerprintOf(old));
}

/**
 * Copies a store of an older format to a new one, which shares its value files. Every batch is synced together with the
 * position that it has reached, so the next call continues an interrupted one. It only reads the old store.
 */
export async function migrateStore(
  old: OldRows,
  target: RowStore,
  options: ValueFileOptions,
  hooks: MigrationHooks,
): Promise<void> {
  const files = (await FileTable.load(old.rows)).files.filter(({ sizeBytes }) => sizeBytes > 0);
  let progress = (await readProgress(target)) ?? (await begin(old, target, files, options));
  const { writer, table } = await openComponents(target, options);
  const requireSpace = async (bytes: number): Promise<void> => {
    if (!(await target.hasFreeSpace(bytes))) throw new DiskError("write", options.folder, noSpaceError());
  };
  let [batch, batchBytes, bytes, writing] = [[] as WrittenRow[], 0, progress.bytes, Promise.resolve()];
  const writeBatch = async (from: Uint8Array): Promise<void> => {
    await writing;
    await requireSpace(batchBytes);
    progress = { ...progress, from: byteString(from), bytes };
    // The next batch is read during this write. A failure is thrown where the write is awaited.
    writing = writer.write([...batch, progressRow(progress)], true);
    writing.catch(() => undefined);
    [batch, batchBytes] = [[], 0];
    hooks.onProgress(bytes);
  };
  try {
    const shared = new Set(files.map(({ number }) => number));
    const sharedBytes = (list: readonly ValueFile[]): number =>
      list.reduce((sum, { number, liveBytes }) => sum + (shared.has(number) ? liveBytes : 0), 0);
    // The remaining records in shared files need no space.
    await requireSpace(hooks.recordBytes - bytes - (sharedBytes(files) - sharedBytes(table.files)));
    await writer.seal(shared);
    for await (const rows of remainingRows(old, bytesOf(progress.from), hooks)) {
      for (const row of rows) {
        batch.push(row);
        batchBytes += Math.max(row.value?.length ?? 0, MIN_ROW_BYTES);
        if (row.key[0] === KEY_PREFIX) bytes += row.key.length - 1 + (row.pointer?.length ?? row.value?.length ?? 0);
      }
      const last = rows.at(-1);
      if (last && last.key !== SAVED_INDEX_KEY && batchBytes >= BATCH_CHUNKS * options.limits.chunkBytes)
        await writeBatch(keyAfter(last.key));
    }
    await writeBatch(must(ALL_BUCKETS.to));
    await writing;
  } finally {
    await writer.close();
  }
}

/** Shares the value files, and lists them in the new file table. Their bytes become live as the pointers arrive. */
async function begin(
  old: OldRows,
  target: RowStore,
  files: readonly ValueFile[],
  { disk, folder }: ValueFileOptions,
): Promise<Progress> {
  const table = new FileTable();
  for (const { number, sizeBytes } of files) {
    await disk.remove(valueFilePath(folder, number));
    await old.shareFile(number);
    table.grow(number, sizeBytes);
  }
  await disk.syncFolder(folder);
  const progress = { source: await fingerprintOf(old.rows), from: "", bytes: 0 };
  await target.write([...table.takeChanges(), progressRow(progress)], { sync: true });
  return progress;
}

/** Yields the rows from a key on. A saved index is only a cache, so the new store gets none if a page is damaged. */
async function* remainingRows(
  old: OldRows,
  start: Uint8Array,
  hooks: MigrationHooks,
): AsyncGenerator<readonly WrittenRow[]> {
  for (const whole of COPIED.filter(({ to }) => compareBytes(start, must(to)) < 0)) {
    for (let from = compareBytes(start, whole.from) > 0 ? start : whole.from; ;) {
      try {
        for await (const rows of scanBatches(old.rows, { from, to: whole.to })) {
          yield rows.map(([key, value]) => copyOf(key, value));
          from = keyAfter(must(rows.at(-1))[0]);
        }
        break;
      } catch (error) {
        if (!(error instanceof DamageError) || (whole !== RECORDS && whole !== INDEX_PAGES)) throw error;
      }
      if (whole === INDEX_PAGES) yield [{ key: SAVED_INDEX_KEY, value: undefined }];
      // The key index tells which records the damage hides, and which of their neighbors are intact.
      const keys = whole === RECORDS ? hooks.listRecords(firstRecordFrom(from)).map(rowKey) : [];
      if (keys.length === 0) break;
      for (const key of keys) yield await copyOfRecord(old, key);
      from = keyAfter(must(keys.at(-1)));
    }
  }
}

function copyOf(key: Uint8Array, value: Uint8Array): WrittenRow {
  return isPointerRow(key, value) ? { key, value: undefined, pointer: decodePointer(value) } : { key, value };
}

/** A damaged record keeps what is left of its bytes, and the checksum that they should have, for a salvage. */
async function copyOfRecord({ rows, stored }: OldRows, key: Uint8Array): Promise<readonly WrittenRow[]> {
  try {
    const [value] = await rows.getMany([key]);
    return value ? [copyOf(key, value)] : [];
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
  }
  const [row = new Uint8Array()] = (await stored.getMany([key]).catch(unlessUnreadable)) ?? [];
  const value = unverifiedValue(row);
  return [{ key, value, damagedCrc: combineCrc32c(keyChecksum(key), storedChecksum(row) ^ KEY_PREFIX, value.length) }];
}

/** Every change to the records or the value files also changes one of these rows. */
async function fingerprintOf(old: RowStore): Promise<number> {
  let crc = 0;
  for (const range of [PRIVATE_ROWS, FILE_TABLE, bucketRange("meta")])
    await forEachRow(old, range, ([key, value]) => void (crc = crc32c(value, crc32c(key, crc))));
  return crc;
}

async function readProgress(target: RowStore): Promise<Progress | undefined> {
  const [row] = await target.getMany([PROGRESS_KEY]);
  return row && (JSON.parse(byteString(row)) as Progress);
}

function progressRow(progress: Progress): StoreOperation {
  return { key: PROGRESS_KEY, value: bytesOf(JSON.stringify(progress)) };
}
