import { must } from "../../lib/base/assert.ts";
import type { SurvivingRow } from "../backend/damaged-rows.ts";
import type { StoreRow } from "../backend/store.ts";
import { isPointerRow, pointersInRows } from "../backend/value-pointer.ts";
import { SCAN_GAP_BYTES, type ValueReader } from "./value-reader.ts";

/** Reads the records of rows from a folder whose value files may be damaged. It changes nothing in the folder. */
export async function readSurvivingRecords(
  reader: ValueReader,
  rows: readonly StoreRow[],
): Promise<readonly SurvivingRow[]> {
  const pointers = pointersInRows(rows);
  const { records, damage } = await reader.inspect(pointers, SCAN_GAP_BYTES);
  let next = 0;
  return rows.map(([key, row]) => {
    if (!isPointerRow(key, row)) return { key, value: row };
    const index = next++;
    const found = damage.get(index);
    return { key, value: must(records[index]), ...(found && { damage: found, expectedCrc: pointers.crc(index) }) };
  });
}
