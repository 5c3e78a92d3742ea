import type { RowStore, StoreRow, StoreScan } from "./store.ts";
import type { StoreRange } from "./buckets.ts";

/** The approximate number of bytes that a caller can visit in one event-loop iteration. */
const BATCH_BYTES = 256 * 1024;

/**
 * Yields the remaining rows of a scan in batches. The store reads the next batch while the caller processes the current
 * one. No read is in progress once the caller's loop has finished. The caller must close the scan.
 */
export async function* readAhead(
  scan: StoreScan,
  batchBytes: number,
  batchRows?: number,
): AsyncGenerator<readonly StoreRow[]> {
  for (let rows = await scan.next(batchBytes, batchRows); rows.length > 0;) {
    const next = scan.next(batchBytes, batchRows);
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

/** Yields the rows of a range in batches of about `batchBytes`, from one scan. */
export async function* scanBatches(
  store: Pick<RowStore, "scan">,
  range: StoreRange,
  batchBytes = BATCH_BYTES,
): AsyncGenerator<readonly StoreRow[]> {
  const scan = store.scan(range);
  try {
    yield* readAhead(scan, batchBytes);
  } finally {
    await scan.close();
  }
}

/** Visits the rows of a range in order. */
export async function forEachRow(
  store: Pick<RowStore, "scan">,
  range: StoreRange,
  visit: (row: StoreRow) => void,
): Promise<void> {
  for await (const rows of scanBatches(store, range)) for (const row of rows) visit(row);
}

/** Returns the first rows of a range, with the limits of `StoreScan.next`. */
export async function firstRows(
  store: Pick<RowStore, "scan">,
  range: StoreRange,
  maxBytes = BATCH_BYTES,
  maxRows?: number,
): Promise<readonly StoreRow[]> {
  const scan = store.scan(range);
  try {
    return await scan.next(maxBytes, maxRows);
  } finally {
    await scan.close();
  }
}
