import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import { SortedMap } from "#/server/lib/base/sorted-map.ts";
import type { Store, StoreOperation, StoreRow, StoreScan } from "#/server/storage/backend/store.ts";
import { must } from "#/server/lib/base/assert.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { Pointers } from "#/server/storage/backend/pointers.ts";
import { decodeRevision } from "#/server/storage/backend/revision.ts";
import type { StoreRange } from "#/server/storage/backend/buckets.ts";

/**
 * An in-memory store for tests and simulations. Writes are visible immediately. A scan sees the rows that existed when
 * it was opened.
 */
export class MemoryStore implements Store {
  readonly #rows = new SortedMap<Uint8Array>();

  getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    return Promise.resolve(keys.map((key) => this.#rows.get(byteString(key))));
  }

  write(operations: readonly StoreOperation[], _options: { readonly sync: boolean }): Promise<void> {
    for (const { key, value } of operations) {
      if (value) this.#rows.set(byteString(key), value);
      else this.#rows.delete(byteString(key));
    }
    return Promise.resolve();
  }

  scan(range: StoreRange): StoreScan {
    const rows: StoreRow[] = [];
    const to = range.to && byteString(range.to);
    this.#rows.scan(byteString(range.from), to, Infinity, (key, value) => rows.push([bytesOf(key), value]));
    let position = 0;
    return {
      next: (byteLimit, rowLimit = Infinity) => {
        const from = position;
        for (let bytes = 0; position < Math.min(rows.length, from + rowLimit) && bytes < byteLimit; position++)
          bytes += rowBytes(rows[position]);
        return Promise.resolve(rows.slice(from, position));
      },
      rewind: (from) => {
        position = from ? rows.filter(([key]) => Buffer.compare(key, from) < 0).length : 0;
      },
      close: () => Promise.resolve(),
    };
  }

  pointers(range: StoreRange, nextRowLimit?: () => number | undefined): AsyncIterable<Pointers> {
    return pointersOfScan(this.scan(range), nextRowLimit);
  }

  async *verify(): AsyncGenerator<never> {
    yield* [];
  }

  findLostFiles(): Promise<readonly never[]> {
    return Promise.resolve([]);
  }

  hasFreeSpace(_bytes: number): Promise<boolean> {
    return Promise.resolve(true);
  }

  reclaim(_bytes: number): Promise<void> {
    return Promise.resolve();
  }

  compact(): Promise<void> {
    return Promise.resolve();
  }

  sizeOnDisk(): Promise<number> {
    let bytes = 0;
    this.#rows.scan("", undefined, Infinity, (key, value) => (bytes += key.length + value.length));
    return Promise.resolve(bytes);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** Yields the lengths and checksums of a scan's records, for a store without value files. It closes the scan. */
export async function* pointersOfScan(
  scan: StoreScan,
  nextRowLimit?: () => number | undefined,
): AsyncGenerator<Pointers> {
  try {
    for (let rows; (rows = await scan.next(256 * 1024, nextRowLimit?.())).length > 0;) {
      const pointers = new Pointers(rows.length);
      for (const [key, value] of rows)
        pointers.push(must(decodeRevision(key, 1)), { file: 0, offset: 0, length: value.length, crc: crc32c(value) });
      yield pointers;
    }
  } finally {
    await scan.close();
  }
}

function rowBytes(row: StoreRow | undefined): number {
  return row ? row[0].length + row[1].length : 0;
}
