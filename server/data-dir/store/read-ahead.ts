import type { StoreRow, StoreScan } from "../../backend/store.ts";

/**
 * Yields the remaining rows of a scan in slices. The store reads the next slice while the caller processes one. No read
 * is in progress once the loop has finished. The caller closes the scan.
 */
export async function* readAhead(scan: StoreScan, batchBytes: number): AsyncGenerator<readonly StoreRow[]> {
  for (let rows = await scan.next(batchBytes); rows.length > 0;) {
    const next = scan.next(batchBytes);
    // A failure counts only if the caller requests that slice.
    const settled = next.catch(() => undefined);
    try {
      yield rows;
    } finally {
      await settled;
    }
    rows = await next;
  }
}
