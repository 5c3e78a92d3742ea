import type { CopiedRows, SurvivingRow } from "../../../storage/backend/damaged-rows.ts";
import { readAhead } from "../../../storage/backend/read-ahead.ts";
import type { RowStore, StoreRange, StoreRow } from "../../../storage/backend/store.ts";
import { decodePointer, isPointerRow } from "../../../storage/backend/value-pointer.ts";

/** The bytes of rows, and of the records that they point to, that are read at a time. */
const READ_BYTES = 1024 * 1024;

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
  const scan = copy.scan(range);
  try {
    for await (const rows of readAhead(scan, READ_BYTES)) {
      let [from, bytes] = [0, 0];
      for (const [index, [key, value]] of rows.entries()) {
        if (isPointerRow(key, value)) bytes += decodePointer(value).length;
        if (bytes < READ_BYTES && index < rows.length - 1) continue;
        yield await source.readRecords(rows.slice(from, index + 1));
        [from, bytes] = [index + 1, 0];
      }
    }
  } finally {
    await scan.close();
  }
}
