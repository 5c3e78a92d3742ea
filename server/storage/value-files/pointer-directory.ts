import { must } from "../../lib/base/assert.ts";
import { DamageError, isUnreadable } from "../../lib/ports/damage-error.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { Pointers } from "../backend/pointers.ts";
import { forEachRow } from "../backend/read-ahead.ts";
import { compareRecords, type RecordId } from "../backend/revision.ts";
import type { RowStore } from "../backend/store.ts";
import {
  decodeEntry,
  decodePointerRow,
  DIRECTORY,
  findPointerRow,
  pointerRowKey,
  WRONG_POINTER_ROW,
  type PointerRow,
} from "./pointer-row.ts";
import type { ValueFileOptions } from "./value-file-options.ts";

/** The number of rows that are looked up in one call, so that their results do not block the event loop. */
const LOOKUP_ROWS = 256;

/** The pointers of a row, or the reason why they cannot be read. */
export type RowContent = Pointers | DiskError;

/**
 * Lists the pointer rows in the order of their records, and caches the pointers of some. The list is in memory, so it
 * proves that a record is missing, and that a row is the current one.
 */
export class PointerDirectory {
  /** A batch replaces the array, and never changes it. */
  rows: readonly PointerRow[];
  readonly #store: RowStore;
  readonly #options: ValueFileOptions;
  /** The current rows that have their pointers, oldest first. */
  readonly #cached = new Set<PointerRow>();

  private constructor(store: RowStore, rows: readonly PointerRow[], options: ValueFileOptions) {
    this.#store = store;
    this.rows = rows;
    this.#options = options;
  }

  static async load(store: RowStore, options: ValueFileOptions): Promise<PointerDirectory> {
    const rows: PointerRow[] = [];
    await forEachRow(store, DIRECTORY, (row) => void rows.push(decodeEntry(row)));
    return new PointerDirectory(store, rows, options);
  }

  /** Returns the pointers of those records that exist, and the position of each in `records`. */
  async find(records: readonly RecordId[]): Promise<{ readonly found: Pointers; readonly positions: number[] }> {
    const [found, positions] = [new Pointers(records.length), [] as number[]];
    const take = (pointers: Pointers, position: number): void => {
      const index = pointers.lowerBound(records[position] as RecordId);
      if (!pointers.isAt(index, records[position] as RecordId)) return;
      found.pushFrom(pointers, index);
      positions.push(position);
    };
    const waiting = new Map<PointerRow, number[]>();
    for (let position = 0; position < records.length; position++) {
      const record = records[position] as RecordId;
      const row = this.rows[findPointerRow(this.rows, record)];
      if (!row || compareRecords(record, row) < 0) continue;
      if (row.pointers) take(row.pointers, position);
      else waiting.getOrInsert(row, []).push(position);
    }
    const contents = waiting.size > 0 ? await this.read([...waiting.keys()]) : [];
    for (const [index, [row, wanted]] of [...waiting].entries()) {
      const content = must(contents[index]);
      if (content instanceof DiskError) throw content;
      this.#cache(row, content);
      for (const position of wanted) take(content, position);
    }
    return { found, positions };
  }

  /** Returns the contents of rows without caching them. A verification skips the cache, and reports damage itself. */
  async read(rows: readonly PointerRow[], { isVerification = false } = {}): Promise<readonly RowContent[]> {
    const contents: (RowContent | undefined)[] = rows.map(({ pointers }) => (isVerification ? undefined : pointers));
    const missing = [...contents.keys()].filter((index) => !contents[index]);
    for (let from = 0; from < missing.length; from += LOOKUP_ROWS) {
      const indexes = missing.slice(from, from + LOOKUP_ROWS);
      const read = await this.#readStored(indexes.map((index) => must(rows[index])));
      for (const [at, index] of indexes.entries()) contents[index] = read[at];
    }
    if (!isVerification)
      for (const content of contents) if (content instanceof DiskError) this.#options.onFailure?.(content);
    return contents as readonly RowContent[];
  }

  /** Call it before a batch replaces a row. Readers that have found the row then no longer depend on the store. */
  retire(row: PointerRow, pointers: Pointers): void {
    this.#cached.delete(row);
    row.pointers = pointers;
    row.isReplaced = true;
  }

  /** Takes the list that a batch has written. */
  onWritten(rows: readonly PointerRow[], added: readonly PointerRow[]): void {
    this.rows = rows;
    for (const row of added) if (row.pointers) this.#cache(row, row.pointers);
  }

  async #readStored(rows: readonly PointerRow[]): Promise<readonly RowContent[]> {
    try {
      const stored = await this.#store.getMany(rows.map((row) => pointerRowKey(row)));
      return rows.map(
        (row, index) => (row.isReplaced ? row.pointers : decodePointerRow(row, stored[index])) ?? this.#damage(row),
      );
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      if (rows.length > 1) return (await Promise.all(rows.map((row) => this.#readStored([row])))).flat();
      return [error];
    }
  }

  /** The finding names the last record, so that a member saves its key index up to there. */
  #damage({ last }: PointerRow): DamageError {
    return new DamageError("read", {
      file: this.#options.folder,
      reason: WRONG_POINTER_ROW,
      revision: last.main,
      subRevision: last.sub,
    });
  }

  #cache(row: PointerRow, pointers: Pointers): void {
    if (row.isReplaced) return;
    row.pointers = pointers;
    this.#cached.add(row);
    if (this.#cached.size <= this.#options.limits.cachedRows) return;
    const oldest = must(this.#cached.values().next().value);
    this.#cached.delete(oldest);
    oldest.pointers = undefined;
  }
}
