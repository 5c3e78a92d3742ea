import { must } from "../../lib/base/assert.ts";
import { bytesOf, byteString } from "../../lib/base/byte-string.ts";
import { DIRECTORY_PREFIX, POINTER_ROWS_PREFIX, type StoreRange } from "../backend/buckets.ts";
import { Pointers } from "../backend/pointers.ts";
import { compareRecords, decodeRevision, rowKey, type RecordId } from "../backend/revision.ts";
import type { StoreOperation, StoreRow } from "../backend/store.ts";
import { storedChecksum, verifiedValue, withChecksum } from "../checksums/row-checksum.ts";
import { partitionPoint } from "../../lib/base/sorted-array.ts";

/**
 * The directory's entry for one row of LevelDB, which holds the pointers of consecutive records. A change replaces the
 * entry, so a list of entries is a consistent view of all records. `main` and `sub` are those of the first record.
 */
export interface PointerRow extends RecordId {
  readonly last: RecordId;
  /** The number of records, without those in `deleted`. */
  readonly count: number;
  /** The checksum with which the stored row ends. It shows an outdated row. */
  readonly checksum: number;
  /** The bounds of the value files' numbers, so that a collection reads only the rows that it may have to change. */
  readonly firstFile: number;
  readonly lastFile: number;
  /** The records that were deleted while the row could not be read. They must not return with it. */
  readonly deleted: readonly RecordId[] | undefined;
  /** The pointers, if they are cached. A replaced entry keeps them for the scans that still use it. */
  pointers: Pointers | undefined;
  isReplaced: boolean;
}

/** The value of an entry in the directory, as JSON. */
type StoredEntry = readonly [RecordId, number, number, number, number, (readonly RecordId[])?];

export const WRONG_POINTER_ROW = "a row of pointers is missing, outdated or does not match its checksum";

export const DIRECTORY: StoreRange = { from: Uint8Array.of(DIRECTORY_PREFIX), to: Uint8Array.of(DIRECTORY_PREFIX + 1) };

/** Returns the store key of a pointer row, or of its entry in the directory. */
export function pointerRowKey({ main, sub }: RecordId, prefix = POINTER_ROWS_PREFIX): Uint8Array {
  const key = rowKey({ main, sub, isTombstone: false });
  key[0] = prefix;
  return key;
}

/** Returns the entry for a list of pointers, and appends the operations that store both to a batch. */
export function putPointerRow(pointers: Pointers, batch: StoreOperation[]): PointerRow {
  const { count } = pointers;
  const first = pointers.revision(0);
  const key = pointerRowKey(first);
  const value = withChecksum(key, pointers.bytes);
  let [firstFile, lastFile] = [pointers.file(0), 0];
  for (let index = 0; index < count; index++) {
    firstFile = Math.min(firstFile, pointers.file(index));
    lastFile = Math.max(lastFile, pointers.file(index));
  }
  const last = { main: pointers.main(count - 1), sub: pointers.sub(count - 1) };
  const row = entryOf(first, [last, count, storedChecksum(value), firstFile, lastFile]);
  row.pointers = pointers;
  batch.push({ key, value }, entryOperation(row));
  return row;
}

/** Returns the operation that stores an entry in the directory. */
export function entryOperation(row: PointerRow): StoreOperation {
  const fields = [row.last, row.count, row.checksum, row.firstFile, row.lastFile];
  const text = JSON.stringify(row.deleted ? [...fields, row.deleted] : fields);
  return { key: pointerRowKey(row, DIRECTORY_PREFIX), value: bytesOf(text) };
}

/** Decodes a row of the directory. */
export function decodeEntry([key, value]: StoreRow): PointerRow {
  return entryOf(must(decodeRevision(key, 1)), JSON.parse(byteString(value)) as StoredEntry);
}

function entryOf({ main, sub }: RecordId, entry: StoredEntry): PointerRow {
  const [last, count, checksum, firstFile, lastFile, deleted] = entry;
  return { main, sub, last, count, checksum, firstFile, lastFile, deleted, pointers: undefined, isReplaced: false };
}

/** Returns the pointers in a stored row, or undefined if it is missing, damaged or outdated. */
export function decodePointerRow(row: PointerRow, stored: Uint8Array | undefined): Pointers | undefined {
  const bytes = stored && storedChecksum(stored) === row.checksum && verifiedValue(pointerRowKey(row), stored);
  if (!bytes) return undefined;
  const all = Pointers.fromBytes(bytes);
  const { deleted } = row;
  if (!deleted) return all;
  const rest = new Pointers(all.count);
  for (let index = 0; index < all.count; index++)
    if (!deleted.some((record) => all.isAt(index, record))) rest.pushFrom(all, index);
  return rest;
}

/** Returns the position of the first row that ends at or after a record. */
export function findPointerRow(rows: readonly PointerRow[], record: RecordId): number {
  return partitionPoint(rows.length, (position) => compareRecords((rows[position] as PointerRow).last, record) < 0);
}

/** Checks whether a row may point to one of these value files. */
export function mayPointTo({ firstFile, lastFile }: PointerRow, files: ReadonlySet<number>): boolean {
  for (const file of files) if (file >= firstFile && file <= lastFile) return true;
  return false;
}
