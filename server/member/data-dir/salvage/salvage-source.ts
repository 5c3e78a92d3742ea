import type { CopiedRows, SurvivingRow } from "../../../storage/backend/damaged-rows.ts";
import { scanBatches } from "../../../storage/backend/read-ahead.ts";
import type { RowStore, StoreRow } from "../../../storage/backend/store.ts";
import { takeRows } from "../../../storage/backend/value-pointer.ts";
import { must } from "../../../lib/base/assert.ts";
import { correctFlippedBit } from "../../../lib/base/flipped-bit.ts";
import { decodeRecordHeader, isTombstoneRecord } from "../../../state/mvcc/record-codec.ts";
import { decodeRevision } from "../../../storage/backend/revision.ts";
import type { StoreRange } from "../../../storage/backend/buckets.ts";

/** The bytes of rows, and of the records that they point to, that are read at a time. */
const READ_BYTES = 1024 * 1024;

/** Wider damage to a record of up to this size passes for one flipped bit in at most one of 250,000 cases. */
const MAX_CORRECTED_RECORD_BYTES = 2048;

/** Read access to the files of a damaged store. */
export interface SalvageSource {
  /** Copies the readable rows to an empty store. Throws a DamageError if it cannot tell which files hold them. */
  readonly copyRows: (into: RowStore) => Promise<CopiedRows>;
  /** Replaces the pointers in copied rows with what is left of their records. */
  readonly readRecords: (rows: readonly StoreRow[]) => Promise<readonly SurvivingRow[]>;
}

/** Yields a range of the copied rows in batches, with their records. */
export async function* survivingRows(
  source: SalvageSource,
  copy: RowStore,
  range: StoreRange,
): AsyncGenerator<readonly SurvivingRow[]> {
  for await (const rows of scanBatches(copy, range, READ_BYTES)) {
    for (let rest = rows; rest.length > 0;) {
      const taken = takeRows(rest, READ_BYTES);
      rest = rest.slice(taken.length);
      yield await readCorrected(source, taken);
    }
  }
}

/** Reads the records of rows, and corrects a single flipped bit in a small one. */
export async function readCorrected(
  source: SalvageSource,
  rows: readonly StoreRow[],
): Promise<readonly SurvivingRow[]> {
  return (await source.readRecords(rows)).map((row) => {
    const { key, expectedCrc, damage } = row;
    if (expectedCrc === undefined || row.value.length > MAX_CORRECTED_RECORD_BYTES) return row;
    const value = new Uint8Array(row.value);
    return correctFlippedBit(value, expectedCrc) && isRecordAt(key, value)
      ? { key, value, ...(damage && { damage }) }
      : row;
  });
}

/** A lost file has so many records that one of them may look like a single flipped bit. */
function isRecordAt(storeKey: Uint8Array, record: Uint8Array): boolean {
  const { main, isTombstone } = must(decodeRevision(storeKey, 1));
  return isTombstone ? isTombstoneRecord(record) : Number(decodeRecordHeader(record)?.modRevision) === main;
}
