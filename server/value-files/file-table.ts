import { VALUE_FILES_PREFIX } from "../backend/buckets.ts";
import type { RowStore, StoreOperation } from "../backend/store.ts";
import { readUint32, writeUint32 } from "../backend/uint32.ts";
import type { ValuePointer } from "../backend/value-pointer.ts";
import { assert, must } from "../base/assert.ts";

const LOAD_BYTES = 256 * 1024;

/** The accounting of one value file. */
export interface ValueFile {
  readonly number: number;
  readonly sizeBytes: number;
  /** The total length of the records in this file that rows point to. The rest of the file is garbage. */
  readonly liveBytes: number;
}

/**
 * The list of a store's value files. Each file has a row, whose key is the prefix and the file's number, and whose value
 * is the file's size and live bytes. All three are big-endian 32-bit numbers. The rows are written in the same batch as
 * the pointers that they count, so the two always agree after a crash.
 */
export class FileTable {
  readonly #files = new Map<number, ValueFile>();
  /** The files whose rows the next batch must write or delete. */
  readonly #changed = new Set<number>();
  #sizeBytes = 0;
  #liveBytes = 0;
  #changedBytes = 0;

  static async load(rows: RowStore): Promise<FileTable> {
    const table = new FileTable();
    const scan = rows.scan({ from: Uint8Array.of(VALUE_FILES_PREFIX), to: Uint8Array.of(VALUE_FILES_PREFIX + 1) });
    try {
      for (let batch = await scan.next(LOAD_BYTES); batch.length > 0; batch = await scan.next(LOAD_BYTES)) {
        for (const [key, value] of batch) table.#add(readUint32(key, 1), readUint32(value, 0), readUint32(value, 4));
      }
    } finally {
      await scan.close();
    }
    table.#changed.clear();
    return table;
  }

  /** The files, oldest first. */
  get files(): readonly ValueFile[] {
    return [...this.#files.values()];
  }

  get isEmpty(): boolean {
    return this.#files.size === 0;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get garbageBytes(): number {
    return this.#sizeBytes - this.#liveBytes;
  }

  /** A counter that grows with every record that is added or removed, by the record's length. */
  get changedBytes(): number {
    return this.#changedBytes;
  }

  /** Records that a file has grown or was created. The new bytes are garbage until `addPointer` counts them. */
  grow(file: number, bytes: number): void {
    this.#add(file, bytes, 0);
  }

  addPointer({ file, length }: ValuePointer): void {
    this.#add(file, 0, length);
  }

  removePointer({ file, length }: ValuePointer): void {
    assert((this.#files.get(file)?.liveBytes ?? 0) >= length, "a value file's live bytes include every row's record");
    this.#add(file, 0, -length);
  }

  remove(file: number): void {
    const { sizeBytes, liveBytes } = must(this.#files.get(file));
    this.#add(file, -sizeBytes, -liveBytes);
    this.#files.delete(file);
  }

  /** Returns the operations that store the changes since the last call. */
  takeChanges(): readonly StoreOperation[] {
    const operations = [...this.#changed].map((number) => rowOperation(number, this.#files.get(number)));
    this.#changed.clear();
    return operations;
  }

  #add(number: number, sizeBytes: number, liveBytes: number): void {
    const file = this.#files.get(number);
    this.#files.set(number, {
      number,
      sizeBytes: (file?.sizeBytes ?? 0) + sizeBytes,
      liveBytes: (file?.liveBytes ?? 0) + liveBytes,
    });
    this.#sizeBytes += sizeBytes;
    this.#liveBytes += liveBytes;
    this.#changedBytes += Math.abs(liveBytes);
    this.#changed.add(number);
  }
}

function rowOperation(number: number, file: ValueFile | undefined): StoreOperation {
  const key = Uint8Array.of(VALUE_FILES_PREFIX, 0, 0, 0, 0);
  writeUint32(key, 1, number);
  if (!file) return { key, value: undefined };
  const value = new Uint8Array(8);
  writeUint32(value, 0, file.sizeBytes);
  writeUint32(value, 4, file.liveBytes);
  return { key, value };
}
