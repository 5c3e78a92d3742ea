import type { RowStore, ScanOptions, Store, StoreOperation, StoreRow, StoreScan } from "../backend/store.ts";
import type { VerifyRange, VerifyStep } from "../backend/verification.ts";
import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";
import { GarbageCollector } from "./garbage-collector.ts";
import { findLoss } from "./recover-value-files.ts";
import type { ValueFileOptions } from "./value-file-options.ts";
import { LOOKUP_GAP_BYTES, SCAN_GAP_BYTES } from "./value-reader.ts";
import { verifyRecords } from "./verify-records.ts";
import { must } from "../../lib/base/assert.ts";
import { KEY_PREFIX, type StoreRange } from "../backend/buckets.ts";
import { joinedScan } from "../backend/joined-scan.ts";
import type { Pointers } from "../backend/pointers.ts";
import { decodeRevision, rowKey } from "../backend/revision.ts";
import { encodePointer } from "../backend/value-pointer.ts";
import { PointerCursor } from "./pointer-cursor.ts";
import { openComponents, type StoreComponents } from "./store-components.ts";

/** Opens the value files of an open row store. The result owns the row store and the range reader. */
export async function openValueFileStore(rows: RowStore, options: ValueFileOptions): Promise<Store> {
  return new ValueFileStore(await openComponents(rows, options));
}

/**
 * A store that keeps its records in append-only value files, and their pointers in a few packed rows. The row store then
 * has little to rewrite when it compacts, and a read takes only the record's own bytes from the disk. This is the design
 * of WiscKey (Lu et al., FAST 2016).
 */
class ValueFileStore implements Store {
  readonly #components: StoreComponents;
  readonly #collector: GarbageCollector;

  constructor(components: StoreComponents) {
    this.#components = components;
    this.#collector = new GarbageCollector(components);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    const { rows } = this.#components;
    const records = keys.filter((key) => key[0] === KEY_PREFIX);
    if (records.length === keys.length) return this.#getRecords(keys);
    const others = (await rows.getMany(keys.filter((key) => key[0] !== KEY_PREFIX))).values();
    const found = (await this.#getRecords(records)).values();
    return keys.map((key) => (key[0] === KEY_PREFIX ? found : others).next().value);
  }

  async #getRecords(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    const { directory, reader, lookupPins } = this.#components;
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

  async write(operations: readonly StoreOperation[], { sync }: { readonly sync: boolean }): Promise<void> {
    await this.#components.writer.write(operations, sync);
    if (sync) this.#collector.onWritten();
  }

  scan(range: StoreRange, options?: ScanOptions): StoreScan {
    return joinedScan(range, this.#components.rows, (records) => this.#scanRecords(records, options));
  }

  #scanRecords(range: StoreRange, { keepsPointers = false }: ScanOptions = {}): StoreScan {
    const { directory, reader, scanPins } = this.#components;
    const cursor = new PointerCursor(directory, range);
    const unpin = scanPins.pin();
    return {
      async next(...limits) {
        const pointers = await cursor.next(...limits);
        const records = keepsPointers ? undefined : await reader.read(pointers, SCAN_GAP_BYTES);
        const rows: StoreRow[] = [];
        for (let index = 0; index < pointers.count; index++)
          rows.push([rowKey(pointers.revision(index)), records?.[index] ?? encodePointer(pointers.pointer(index))]);
        return rows;
      },
      rewind: (from = range.from) => cursor.seek(from),
      close: async () => unpin(),
    };
  }

  async *pointers(range: StoreRange, nextRowLimit?: () => number | undefined): AsyncGenerator<Pointers> {
    const { directory, reader } = this.#components;
    for (const cursor = new PointerCursor(directory, range); ;) {
      const pointers = await cursor.next(Infinity, nextRowLimit?.());
      if (pointers.count === 0) return;
      for (let index = 0; index < pointers.count; index++)
        if (pointers.isDamaged(index)) throw new DamageError("scan", reader.damageOf(pointers, index));
      yield pointers;
    }
  }

  /** The rows of any range lie throughout the row store, so this compacts all of it. */
  compact(_range: StoreRange, onMoved?: (bytes: number) => void): Promise<void> {
    return this.#collector.defragment(onMoved);
  }

  reclaim(bytes: number): Promise<void> {
    return this.#collector.reclaim(bytes);
  }

  hasFreeSpace(bytes: number): Promise<boolean> {
    return this.#components.rows.hasFreeSpace(bytes);
  }

  /** The row store measures its whole folder, which includes the value files. */
  sizeOnDisk(): Promise<number> {
    return this.#components.rows.sizeOnDisk();
  }

  async *verify(range: VerifyRange): AsyncGenerator<VerifyStep> {
    let areRowsIntact = true;
    for await (const step of this.#components.rows.verify(range)) {
      areRowsIntact &&= step.damage.length === 0;
      yield step;
    }
    // The records can be found only through their rows.
    if (areRowsIntact) yield* verifyRecords(this.#components, range);
  }

  async findLostFiles(): Promise<readonly Damage[]> {
    const { rows, table, options } = this.#components;
    const lost = [...(await rows.findLostFiles())];
    for (const file of table.files) {
      const damage = await findLoss(options.disk, options.folder, file);
      // A collection may have deleted the file in the meantime.
      if (damage && table.files.some(({ number }) => number === file.number)) lost.push(damage);
    }
    return lost;
  }

  async close(): Promise<void> {
    const { rows, writer, reader } = this.#components;
    const collectorStopped = this.#collector.stop();
    await writer.close();
    await collectorStopped;
    await reader.close();
    await rows.close();
  }
}
