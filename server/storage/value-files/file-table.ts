import { VALUE_FILES_PREFIX } from "../backend/buckets.ts";
import { forEachRow } from "../backend/read-ahead.ts";
import type { RowStore, StoreOperation } from "../backend/store.ts";
import { readUint32, writeUint32 } from "../../lib/base/uint32.ts";
import type { ValuePointer } from "../backend/value-pointer.ts";
import { assert, must } from "../../lib/base/assert.ts";
import { compareBytes } from "../../lib/base/bytes.ts";

/** The length of the two numbers with which the value of a row begins. */
const COUNTS_BYTES = 8;

/** The accounting of one value file. */
export interface ValueFile {
  readonly number: number;
  readonly sizeBytes: number;
  /** The total length of the records in this file that rows point to. The rest of the file is garbage. */
  readonly liveBytes: number;
  /** The lowest key of any row that has pointed to this file. */
  readonly firstKey: Uint8Array | undefined;
}

/**
 * The list of a store's value files. Each file has a row, whose key is the prefix and the file's number. Its value is
 * the file's size, live bytes and first key. The numbers are big-endian and 32 bits wide. The rows are written in the
 * same batch as the pointers that they count, so the two always agree after a crash.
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
    const range = { from: Uint8Array.of(VALUE_FILES_PREFIX), to: Uint8Array.of(VALUE_FILES_PREFIX + 1) };
    await forEachRow(rows, range, ([key, value]) => {
      const firstKey = value.length > COUNTS_BYTES ? value.subarray(COUNTS_BYTES) : undefined;
      table.#add(readUint32(key, 1), readUint32(value, 0), readUint32(value, 4), firstKey);
    });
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

  addPointer(key: Uint8Array, { file, length }: ValuePointer): void {
    this.#add(file, 0, length, key);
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

  #add(number: number, sizeBytes: number, liveBytes: number, key?: Uint8Array): void {
    const file = this.#files.get(number);
    const isFirstKey = key !== undefined && (!file?.firstKey || compareBytes(key, file.firstKey) < 0);
    this.#files.set(number, {
      number,
      sizeBytes: (file?.sizeBytes ?? 0) + sizeBytes,
      liveBytes: (file?.liveBytes ?? 0) + liveBytes,
      firstKey: isFirstKey ? new Uint8Array(key) : file?.firstKey,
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
  const value = new Uint8Array(COUNTS_BYTES + (file.firstKey?.length ?? 0));
  writeUint32(value, 0, file.sizeBytes);
  writeUint32(value, 4, file.liveBytes);
  if (file.firstKey) value.set(file.firstKey, COUNTS_BYTES);
  return { key, value };
}
