import { compareBytes } from "../../lib/base/bytes.ts";
import { AFTER_RECORDS, BEFORE_RECORDS, RECORDS, type StoreRange } from "./buckets.ts";
import type { RowStore, StoreScan } from "./store.ts";

/** Returns a scan that takes the records of a range from `scanRecords`, and all other rows from `rows`. */
export function joinedScan(
  range: StoreRange,
  rows: Pick<RowStore, "scan">,
  scanRecords: (range: StoreRange) => StoreScan,
): StoreScan {
  const parts = [BEFORE_RECORDS, RECORDS, AFTER_RECORDS].flatMap((whole) => {
    const from = compareBytes(range.from, whole.from) > 0 ? range.from : whole.from;
    const to = range.to && (!whole.to || compareBytes(range.to, whole.to) < 0) ? range.to : whole.to;
    if (!isBefore(from, to)) return [];
    return { from, to, scan: whole === RECORDS ? scanRecords({ from, to }) : rows.scan({ from, to }) };
  });
  let current = 0;
  return {
    async next(...limits) {
      for (let part = parts[current]; part; part = parts[++current]) {
        const next = await part.scan.next(...limits);
        if (next.length > 0) return next;
      }
      return [];
    },
    rewind(from = range.from) {
      current = parts.filter(({ to }) => !isBefore(from, to)).length;
      for (const part of parts.slice(current)) part.scan.rewind(isBefore(from, part.from) ? part.from : from);
    },
    close: async () => void (await Promise.all(parts.map(({ scan }) => scan.close()))),
  };
}

function isBefore(key: Uint8Array, end: Uint8Array | undefined): boolean {
  return !end || compareBytes(key, end) < 0;
}
