import { bucketRange } from "../backend/buckets.ts";
import { decodeRevision, encodeRevision } from "../backend/revision.ts";
import { retryAbortedScan } from "../backend/scan-aborted-error.ts";
import type { StoreRange, StoreRow } from "../backend/store.ts";
import { isPointerRow } from "../backend/value-pointer.ts";
import { VERIFY_STEP_BYTES, type VerifyRange, type VerifyStep } from "../backend/verification.ts";
import { concatBytes } from "../../lib/base/bytes.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import type { StoreComponents } from "./record-mover.ts";
import { resolvedBytes, takeRows } from "./value-scan.ts";

/**
 * The bounds of the rows that a step reads. Within them, it reads twice as many as the previous step has used. A pointer
 * is so small that the byte limit alone would read a thousand rows, of which a step uses only a few.
 */
const MIN_STEP_ROWS = 16;
const MAX_STEP_ROWS = 256;

/**
 * Verifies the records that rows point to, in the order of their revisions. Value files hold no checksums, so only the
 * rows can tell what is in them. Each step has a scan of its own, because a long scan would delay garbage collection.
 */
export async function* verifyRecords(
  components: StoreComponents,
  { from, lastRevision }: VerifyRange,
): AsyncGenerator<VerifyStep> {
  if (from?.part === "wal") return;
  let at = from?.part === "records" ? from.at : 0;
  let rowLimit = MAX_STEP_ROWS;
  for (let range = { from: keyAt(at), to: keyAt(lastRevision + 1) }; ;) {
    const { rows, damage } = await verifyNextRows(components, range, rowLimit);
    rowLimit = Math.min(Math.max(2 * rows.length, MIN_STEP_ROWS), MAX_STEP_ROWS);
    const last = rows.at(-1);
    if (!last) return;
    range = { ...range, from: concatBytes([last[0], Uint8Array.of(0)]) };
    at = decodeRevision(last[0], 1)?.main ?? at;
    yield { position: { part: "records", at }, bytes: rows.reduce((sum, row) => sum + resolvedBytes(row), 0), damage };
  }
}

function verifyNextRows(
  { rows: rowStore, reader, lookupPins }: StoreComponents,
  range: StoreRange,
  rowLimit: number,
): Promise<{ readonly rows: readonly StoreRow[]; readonly damage: readonly Damage[] }> {
  return retryAbortedScan(async () => {
    const scan = rowStore.scan(range);
    const unpin = lookupPins.pin();
    try {
      const rows = takeRows(await scan.next(VERIFY_STEP_BYTES, rowLimit), 0, VERIFY_STEP_BYTES);
      return { rows, damage: await reader.verify(rows.filter(([key, value]) => isPointerRow(key, value))) };
    } finally {
      unpin();
      await scan.close();
    }
  });
}

function keyAt(revision: number): Uint8Array {
  return bucketRange("key", encodeRevision(revision, 0, false)).from;
}
