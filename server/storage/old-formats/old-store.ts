import { must } from "../../lib/base/assert.ts";
import { rowStoreMethods } from "../backend/store-methods.ts";
import type { RowStore, Store, StoreRow, StoreScan } from "../backend/store.ts";
import { decodePointer, isPointerRow, pointersInRows, takeRows } from "../backend/value-pointer.ts";
import { FileTable } from "../value-files/file-table.ts";
import { recoverValueFiles } from "../value-files/recover-value-files.ts";
import type { ValueFileOptions } from "../value-files/value-file-options.ts";
import { SCAN_GAP_BYTES, ValueReader } from "../value-files/value-reader.ts";
import { crc32c } from "../../lib/base/crc32c.ts";
import { Pointers, type ValuePointer } from "../backend/pointers.ts";
import { scanBatches } from "../backend/read-ahead.ts";
import { decodeRevision } from "../backend/revision.ts";

/**
 * Opens a store of the formats 1 to 4, in which each record has a row. That row holds the record, or a pointer to a value
 * file. The store keeps its format: it writes new records to their rows, and leaves the value files alone. The result
 * owns the row store and the range reader.
 */
export async function openOldStore(rows: RowStore, options: ValueFileOptions): Promise<Store> {
  await recoverValueFiles(options, (await FileTable.load(rows)).files);
  const reader = new ValueReader(options);
  return {
    ...rowStoreMethods(rows),
    async getMany(keys) {
      const values = await rows.getMany(keys);
      const found = keys.flatMap((key, index): StoreRow[] => (values[index] ? [[key, values[index]]] : []));
      const resolved = (await resolve(found, reader)).values();
      return values.map((value) => value && must(resolved.next().value)[1]);
    },
    scan: (range) => resolvingScan(rows.scan(range), reader),
    async *pointers(range) {
      for await (const batch of scanBatches(rows, range)) {
        const pointers = new Pointers(batch.length);
        for (const row of batch) pointers.push(must(decodeRevision(row[0], 1)), pointerOf(row));
        yield pointers;
      }
    },
    reclaim: async () => undefined,
    close: () => reader.close().then(() => rows.close()),
  };
}

/** A record in a row has no place in a file. */
function pointerOf([key, value]: StoreRow): ValuePointer {
  if (isPointerRow(key, value)) return decodePointer(value);
  return { file: 0, offset: 0, length: value.length, crc: crc32c(value) };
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
