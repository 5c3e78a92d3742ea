import { must } from "../../lib/base/assert.ts";
import { byteString } from "../../lib/base/byte-string.ts";
import { compareBytes } from "../../lib/base/bytes.ts";
import { DIRECTORY_PREFIX, keyAfter, POINTER_ROWS_PREFIX, RECORDS, type StoreRange } from "../backend/buckets.ts";
import { overlaps, type CopiedRows, type DamagedRows } from "../backend/damaged-rows.ts";
import { Pointers } from "../backend/pointers.ts";
import { firstRows, forEachRow } from "../backend/read-ahead.ts";
import { rowKey, type RevisionKey } from "../backend/revision.ts";
import type { RowStore, StoreOperation } from "../backend/store.ts";
import { encodePointer } from "../backend/value-pointer.ts";
import { verifiedValue, withChecksum } from "../checksums/row-checksum.ts";
import { correctedRow } from "../checksums/strip-checksums.ts";
import {
  decodeEntry,
  decodePointerRow,
  DIRECTORY,
  pointerRowKey,
  WRONG_POINTER_ROW,
  type PointerRow,
} from "./pointer-row.ts";
import { LargeMap } from "../../lib/base/large-map.ts";

const POINTER_ROWS: StoreRange = { from: Uint8Array.of(POINTER_ROWS_PREFIX), to: undefined };
/** The bytes of pointer rows that are unpacked in one batch. */
const BATCH_BYTES = 64 * 1024;
const LAST_RECORD: RevisionKey = { main: Number.MAX_SAFE_INTEGER, sub: 0, isTombstone: false };

/**
 * Gives each record in a salvage's copy a row of its own, as older formats do, and adds the records of lost pointer rows
 * to the findings. The rows of the directory must already be verified. A copy of an older format stays as it is.
 */
export async function unpackPointerRows(copy: RowStore, folder: string, found: CopiedRows): Promise<CopiedRows> {
  const unseen = new LargeMap<PointerRow>();
  await forEachRow(copy, DIRECTORY, (row) => void unseen.set(byteString(row[0].subarray(1)), decodeEntry(row)));
  if (unseen.size === 0 && (await firstRows(copy, POINTER_ROWS, 1, 1)).length === 0) return found;
  const isLost = (first: Uint8Array, last = first): boolean =>
    found.lost.some((lost) => overlaps(lost, { first, last }));
  const damage = { file: folder, reason: WRONG_POINTER_ROW };
  const corrected = [...found.corrected];
  let hasLostRows = isLost(POINTER_ROWS.from, pointerRowKey(LAST_RECORD));
  for (let { from } = POINTER_ROWS; ;) {
    const rows = await firstRows(copy, { from, to: undefined }, BATCH_BYTES);
    if (rows.length === 0) break;
    const operations: StoreOperation[] = [];
    for (const stored of rows) {
      const intact = verifiedValue(...stored);
      const [key, value] = intact ? [stored[0], intact] : (correctedRow(stored) ?? []);
      hasLostRows ||= !value;
      if (!key || !value) continue;
      if (!intact) corrected.push(damage);
      const name = byteString(key.subarray(1));
      const entry = unseen.get(name);
      // A row without an entry has been deleted, unless that entry is lost.
      const pointers = entry
        ? decodePointerRow(entry, withChecksum(key, value))
        : isLost(key.with(0, DIRECTORY_PREFIX)) && Pointers.fromBytes(value);
      if (!pointers) continue;
      unseen.delete(name);
      for (let index = 0; index < pointers.count; index++)
        operations.push({ key: rowKey(pointers.revision(index)), value: encodePointer(pointers.pointer(index)) });
    }
    await copy.write(operations, { sync: false });
    from = keyAfter(must(rows.at(-1))[0]);
  }
  const lost = found.lost.flatMap(withoutRecords);
  for (const [, row] of unseen)
    lost.push({
      damage,
      first: rowKey({ ...row, isTombstone: false }),
      last: rowKey({ ...row.last, isTombstone: true }),
    });
  // Nothing shows which records a lost row had if its entry is lost too.
  if (hasLostRows && isLost(DIRECTORY.from, must(DIRECTORY.to)))
    lost.push({ damage, first: RECORDS.from, last: must(RECORDS.to) });
  return { lost, corrected };
}

/** The bucket `key` has no rows in LevelDB, so a damaged block that spans it has held no record. */
function withoutRecords(rows: DamagedRows): readonly DamagedRows[] {
  const [start, end] = [RECORDS.from, must(RECORDS.to)];
  const before = compareBytes(rows.last, start) < 0 ? rows : { ...rows, last: start };
  const after = compareBytes(rows.first, end) > 0 ? rows : { ...rows, first: end };
  return [before, after].filter(({ first, last }) => compareBytes(first, last) <= 0);
}
