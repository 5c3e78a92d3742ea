import type { RowStore, ScanOptions, StoreRow, StoreScan } from "./store.ts";
import type { StoreRange } from "./buckets.ts";

/** The approximate number of bytes that `forEachRow` reads at a time and visits in one event-loop iteration. */
const VISIT_BYTES = 256 * 1024;
/** The mean size from which the rows of a batch count as large. */
const LARGE_ROW_BYTES = 2048;

export interface ReadAheadOptions {
  /** The size of the batch that follows a batch of large rows, which cost little time per byte. */
  readonly largeBatchBytes?: number | undefined;
}

/**
 * Yields the remaining rows of a scan in batches. The store reads the next batch while the caller processes the current
 * one. No read is in progress once the caller's loop has finished. The caller must close the scan.
 */
export async function* readAhead(
  scan: StoreScan,
  batchBytes: number,
  { largeBatchBytes = batchBytes }: ReadAheadOptions = {},
): AsyncGenerator<readonly StoreRow[]> {
  for (let rows = await scan.next(batchBytes); rows.length > 0;) {
    const bytes = rows.reduce((sum, [, value]) => sum + value.length, 0);
    const next = scan.next(bytes >= rows.length * LARGE_ROW_BYTES ? largeBatchBytes : batchBytes);
    // If this read fails, the error is thrown only when the caller requests that batch.
    const settled = next.catch(() => undefined);
    try {
      yield rows;
    } finally {
      await settled;
    }
    rows = await next;
  }
}

/** Visits the rows of a range in order. */
export async function forEachRow(
  store: Pick<RowStore, "scan">,
  range: StoreRange,
  visit: (row: StoreRow) => void,
): Promise<void> {
  const scan = store.scan(range);
  try {
    for await (const rows of readAhead(scan, VISIT_BYTES)) for (const row of rows) visit(row);
  } finally {
    await scan.close();
  }
}

/** Returns the first rows of a range, with the limits of `StoreScan.next`. */
export async function firstRows(
  store: Pick<RowStore, "scan">,
  range: StoreRange,
  maxBytes: number,
  maxRows?: number,
  options?: ScanOptions,
): Promise<readonly StoreRow[]> {
  const scan = store.scan(range, options);
  try {
    return await scan.next(maxBytes, maxRows);
  } finally {
    await scan.close();
  }
}
