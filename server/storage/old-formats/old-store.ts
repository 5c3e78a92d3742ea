import { assert, must } from "../../lib/base/assert.ts";
import { rowStoreMethods } from "../backend/store-methods.ts";
import type { RowStore, Store, StoreRow, StoreScan } from "../backend/store.ts";
import { isPointerRow, pointersInRows, takeRows } from "../backend/value-pointer.ts";
import { FileTable } from "../value-files/file-table.ts";
import { recoverValueFiles } from "../value-files/recover-value-files.ts";
import type { ValueFileOptions } from "../value-files/value-file-options.ts";
import { SCAN_GAP_BYTES, ValueReader } from "../value-files/value-reader.ts";

/**
 * Opens a store of the formats 1 to 4, in which each record has a row. That row holds the record, or a pointer to a value
 * file. The store keeps its format: it writes new records to their rows, and leaves the value files alone. The result
 * owns the row store and the range reader.
 */
export async function openOldStore(rows: RowStore, options: ValueFileOptions): Promise<Store> {
  await recoverValueFiles(options, (await FileTable.load(rows)).files);
  const reader = new ValueReader(options);
  const scan: Store["scan"] = (range, { keepsPointers = false } = {}) =>
    keepsPointers ? rows.scan(range) : resolvingScan(rows.scan(range), reader);
  return {
    ...rowStoreMethods(rows),
    async getMany(keys) {
      const values = await rows.getMany(keys);
      const found = keys.flatMap((key, index): StoreRow[] => (values[index] ? [[key, values[index]]] : []));
      const resolved = (await resolve(found, reader)).values();
      return values.map((value) => value && must(resolved.next().value)[1]);
    },
    scan,
    pointers: () => assert(false, "only a running member hashes pointers, and it has migrated its store") as never,
    reclaim: async () => undefined,
    close: () => reader.close().then(() => rows.close()),
  };
}

/** Returns a scan that replaces pointers with their records. A few rows with pointers can fill the caller's byte limit. */
function resolvingScan(rows: StoreScan, reader: ValueReader): StoreScan {
  let waiting: readonly StoreRow[] = [];
  return {
    async next(byteLimit, rowLimit) {
      if (waiting.length === 0) waiting = await rows.next(byteLimit, rowLimit);
      const taken = takeRows(waiting, byteLimit);
      waiting = waiting.slice(taken.length);
      return resolve(taken, reader);
    },
    rewind(from) {
      waiting = [];
      rows.rewind(from);
    },
    close: () => rows.close(),
  };
}

async function resolve(rows: readonly StoreRow[], reader: ValueReader): Promise<readonly StoreRow[]> {
  const records = (await reader.read(pointersInRows(rows), SCAN_GAP_BYTES)).values();
  return rows.map((row) => (isPointerRow(...row) ? [row[0], must(records.next().value)] : row));
}
