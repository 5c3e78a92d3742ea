import type { StoreRow, StoreScan } from "../../backend/store.ts";

/**
 * Yields the remaining rows of a scan in batches. The store reads the next batch while the caller processes the current
 * one. No read is in progress once the caller's loop has finished. The caller must close the scan.
 */
export async function* readAhead(scan: StoreScan, batchBytes: number): AsyncGenerator<readonly StoreRow[]> {
  for (let rows = await scan.next(batchBytes); rows.length > 0;) {
    const next = scan.next(batchBytes);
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
