import type { RowStore, ScanOptions, Store, StoreOperation, StoreRange, StoreScan } from "../backend/store.ts";
import type { VerifyRange, VerifyStep } from "../backend/verification.ts";
import { Pins } from "../../lib/base/pins.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import { BatchWriter } from "./batch-writer.ts";
import { FileTable } from "./file-table.ts";
import { GarbageCollector } from "./garbage-collector.ts";
import { PointerCache } from "./pointer-cache.ts";
import type { StoreComponents } from "./record-mover.ts";
import { findLoss, recoverValueFiles } from "./recover-value-files.ts";
import { isPointer, lookUpRows } from "./row-lookup.ts";
import type { ValueFileOptions } from "./value-file-options.ts";
import { LOOKUP_GAP_BYTES, ValueReader } from "./value-reader.ts";
import { ValueScan } from "./value-scan.ts";
import { verifyRecords } from "./verify-records.ts";

/**
 * Opens the value files of an open row store. The result owns the row store and the range reader. Both are closed if the
 * value files are damaged.
 */
export async function openValueFileStore(rows: RowStore, options: ValueFileOptions): Promise<Store> {
  try {
    const table = await FileTable.load(rows);
    const lostFiles = await recoverValueFiles(options, table.files);
    const store = new ValueFileStore(rows, table, options);
    await store.seal(lostFiles);
    return store;
  } catch (error) {
    await options.rangeReader.close();
    await rows.close();
    throw error;
  }
}

/**
 * A store that keeps large records in append-only value files, and pointers to them in its rows. The row store then has
 * little to rewrite when it compacts, and a read takes only the record's own bytes from the disk. This is the design of
 * WiscKey (Lu et al., FAST 2016). Rows that hold their records stay valid, so any row store opens as it is.
 */
class ValueFileStore implements Store {
  readonly #components: StoreComponents;
  readonly #table: FileTable;
  readonly #collector: GarbageCollector;
  readonly #pointerCache: PointerCache;

  constructor(rows: RowStore, table: FileTable, options: ValueFileOptions) {
    this.#table = table;
    this.#pointerCache = new PointerCache(options.limits.cachedPointers);
    this.#components = {
      options,
      rows,
      writer: new BatchWriter(rows, table, this.#pointerCache, options),
      reader: new ValueReader(options),
      lookupPins: new Pins(),
      scanPins: new Pins(),
    };
    this.#collector = new GarbageCollector(this.#components, table);
  }

  /** Keeps new records out of these files. */
  seal(files: ReadonlySet<number>): Promise<void> {
    return this.#components.writer.seal(files);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    const { rows, reader, lookupPins } = this.#components;
    const unpin = lookupPins.pin();
    try {
      const found = await lookUpRows(rows, this.#pointerCache, keys);
      const pointers = found.filter(isPointer);
      const rowKeyOf = (index: number): Uint8Array => keys[found.indexOf(pointers[index])] as Uint8Array;
      const records = pointers.length > 0 ? await reader.read(pointers, LOOKUP_GAP_BYTES, rowKeyOf) : [];
      let next = 0;
      return found.map((row) => (isPointer(row) ? records[next++] : row));
    } finally {
      unpin();
    }
  }

  async write(operations: readonly StoreOperation[], { sync }: { readonly sync: boolean }): Promise<void> {
    await this.#components.writer.write(operations, sync);
    if (sync) this.#collector.onWritten();
  }

  scan(range: StoreRange, options?: ScanOptions): StoreScan {
    const { rows, reader, scanPins } = this.#components;
    return new ValueScan(
      rows.scan(range, options),
      options?.keepsPointers === true ? undefined : reader,
      scanPins.pin(),
    );
  }

  compact(range: StoreRange, onMoved?: (bytes: number) => void): Promise<void> {
    return this.#collector.defragment(range, onMoved);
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
    const { rows, options } = this.#components;
    const lost = [...(await rows.findLostFiles())];
    for (const file of this.#table.files) {
      const damage = await findLoss(options.disk, options.folder, file);
      // A collection may have deleted the file in the meantime.
      if (damage && this.#table.files.some(({ number }) => number === file.number)) lost.push(damage);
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
