import type { RowStore, Store, StoreRow, StoreScan } from "../backend/store.ts";
import { DamageError } from "../../lib/ports/damage-error.ts";
import { GarbageCollector } from "./garbage-collector.ts";
import { findLoss } from "./recover-value-files.ts";
import type { ValueFileOptions } from "./value-file-options.ts";
import { LOOKUP_GAP_BYTES, SCAN_GAP_BYTES } from "./value-reader.ts";
import { verifyRecords } from "./verify-records.ts";
import { must } from "../../lib/base/assert.ts";
import { KEY_PREFIX, type StoreRange } from "../backend/buckets.ts";
import { joinedScan } from "../backend/joined-scan.ts";
import { decodeRevision, rowKey } from "../backend/revision.ts";
import { PointerCursor } from "./pointer-cursor.ts";
import { openComponents, type StoreComponents } from "./store-components.ts";
import { rowStoreMethods } from "../backend/store-methods.ts";

/**
 * Opens a store that keeps its records in append-only value files, and their pointers in a few packed rows. The row store
 * then has little to rewrite when it compacts, and a read takes only the record's own bytes from the disk. This is the
 * design of WiscKey (Lu et al., FAST 2016). The result owns the row store and the range reader.
 */
export async function openValueFileStore(rows: RowStore, options: ValueFileOptions): Promise<Store> {
  const components = await openComponents(rows, options);
  const { table, directory, writer, reader } = components;
  const collector = new GarbageCollector(components);
  return {
    ...rowStoreMethods(rows),
    async getMany(keys) {
      const recordKeys = keys.filter((key) => key[0] === KEY_PREFIX);
      if (recordKeys.length === keys.length) return getRecords(components, keys);
      const others = (await rows.getMany(keys.filter((key) => key[0] !== KEY_PREFIX))).values();
      const records = (await getRecords(components, recordKeys)).values();
      return keys.map((key) => (key[0] === KEY_PREFIX ? records : others).next().value);
    },
    async write(operations, { sync }) {
      await writer.write(operations, sync);
      if (sync) collector.onWritten();
    },
    scan: (range) => joinedScan(range, rows, (records) => scanRecords(components, records)),
    async *pointers(range, nextRowLimit) {
      for (const cursor = new PointerCursor(directory, range); ;) {
        const pointers = await cursor.next(Infinity, nextRowLimit?.());
        if (pointers.count === 0) return;
        for (let index = 0; index < pointers.count; index++)
          if (pointers.isDamaged(index)) throw new DamageError("scan", reader.damageOf(pointers, index));
        yield pointers;
      }
    },
    compact: (onMoved) => collector.defragment(onMoved),
    reclaim: (bytes) => collector.reclaim(bytes),
    async *verify(range) {
      let areRowsIntact = true;
      for await (const step of rows.verify(range)) {
        areRowsIntact &&= step.damage.length === 0;
        yield step;
      }
      // The records can be found only through their rows.
      if (areRowsIntact) yield* verifyRecords(components, range);
    },
    async findLostFiles() {
      const lost = [...(await rows.findLostFiles())];
      for (const file of table.files) {
        const damage = await findLoss(options.disk, options.folder, file);
        // A collection may have deleted the file in the meantime.
        if (damage && table.files.some(({ number }) => number === file.number)) lost.push(damage);
      }
      return lost;
    },
    async close() {
      const collectorStopped = collector.stop();
      await writer.close();
      await collectorStopped;
      await reader.close();
      await rows.close();
    },
  };
}

async function getRecords(
  { directory, reader, lookupPins }: StoreComponents,
  keys: readonly Uint8Array[],
): Promise<readonly (Uint8Array | undefined)[]> {
  const unpin = lookupPins.pin();
  try {
    const { found, positions } = await directory.find(keys.map((key) => must(decodeRevision(key, 1))));
    const records = await reader.read(found, LOOKUP_GAP_BYTES);
    const values: (Uint8Array | undefined)[] = keys.map(() => undefined);
    for (let index = 0; index < positions.length; index++) values[positions[index] as number] = records[index];
    return values;
  } finally {
    unpin();
  }
}

function scanRecords({ directory, reader, scanPins }: StoreComponents, range: StoreRange): StoreScan {
  const cursor = new PointerCursor(directory, range);
  const unpin = scanPins.pin();
  return {
    async next(...limits) {
      const pointers = await cursor.next(...limits);
      const records = await reader.read(pointers, SCAN_GAP_BYTES);
      return records.map((record, index): StoreRow => [rowKey(pointers.revision(index)), record]);
    },
    rewind: (from = range.from) => cursor.seek(from),
    close: async () => unpin(),
  };
}
