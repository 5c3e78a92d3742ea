import { VALUE_FILES_PREFIX, type StoreRange } from "../backend/buckets.ts";
import { forEachRow } from "../backend/read-ahead.ts";
import type { RowStore, StoreOperation, StoreRow } from "../backend/store.ts";
import { readUint32, writeUint32 } from "../../lib/base/uint32.ts";
import { assert, must } from "../../lib/base/assert.ts";

/** The rows of the file table. */
export const FILE_TABLE: StoreRange = {
  from: Uint8Array.of(VALUE_FILES_PREFIX),
  to: Uint8Array.of(VALUE_FILES_PREFIX + 1),
};

/** The accounting of one value file. */
export interface ValueFile {
  readonly number: number;
  readonly sizeBytes: number;
  /** The total length of the records in this file that rows point to. The rest of the file is garbage. */
  readonly liveBytes: number;
}

/**
 * The list of a store's value files. Each file has a row, whose key is the prefix and the file's number. Its value is
 * the file's size and its live bytes. The numbers are big-endian and 32 bits wide. The rows are written in the
 * same batch as the pointers that they count, so the two always agree after a crash.
 */
export class FileTable {
  readonly #files = new Map<number, { -readonly [Field in keyof ValueFile]: ValueFile[Field] }>();
  /** The files whose rows the next batch must write or delete. */
  readonly #changed = new Set<number>();
  #sizeBytes = 0;
  #liveBytes = 0;
  #changedBytes = 0;

  static async load(rows: RowStore): Promise<FileTable> {
    const table = new FileTable();
    await forEachRow(rows, FILE_TABLE, (row) => {
      const { number, sizeBytes, liveBytes } = decodeFileRow(row);
      table.#add(number, sizeBytes, liveBytes);
    });
    table.#changed.clear();
    return table;
  }

  /** The files, oldest first. */
  get files(): readonly ValueFile[] {
    return Array.from(this.#files.values(), (file) => ({ ...file }));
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

  /** Records that a file has grown or was created. The new bytes are garbage until `addLiveBytes` counts them. */
  grow(file: number, bytes: number): void {
    this.#add(file, bytes, 0);
  }

  /** Counts a record's length, which is negative for a removal. An empty record needs no file. */
  addLiveBytes(file: number, bytes: number): void {
    if (bytes === 0) return;
    assert(
      (this.#files.get(file)?.liveBytes ?? 0) + bytes >= 0,
      "a value file's live bytes include every row's record",
    );
    this.#add(file, 0, bytes);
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
    const file = this.#files.getOrInsert(number, { number, sizeBytes: 0, liveBytes: 0 });
    file.sizeBytes += sizeBytes;
    file.liveBytes += liveBytes;
    this.#sizeBytes += sizeBytes;
    this.#liveBytes += liveBytes;
    this.#changedBytes += Math.abs(liveBytes);
    this.#changed.add(number);
  }
}

/** Decodes a row of the file table. In an older format, its value continues with a key. */
export function decodeFileRow([key, value]: StoreRow): ValueFile {
  return { number: readUint32(key, 1), sizeBytes: readUint32(value, 0), liveBytes: readUint32(value, 4) };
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
