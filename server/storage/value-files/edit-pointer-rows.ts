import { must } from "../../lib/base/assert.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { DIRECTORY_PREFIX, POINTER_ROWS_PREFIX } from "../backend/buckets.ts";
import { POINTER_BYTES, Pointers, type ValuePointer } from "../backend/pointers.ts";
import { compareRecords, type RevisionKey } from "../backend/revision.ts";
import type { StoreOperation } from "../backend/store.ts";
import type { FileTable } from "./file-table.ts";
import type { PointerDirectory } from "./pointer-directory.ts";
import { entryOperation, findPointerRow, pointerRowKey, putPointerRow, type PointerRow } from "./pointer-row.ts";

/** A change to one record. It is a deletion if it has no pointer. */
export interface RecordChange {
  readonly revision: RevisionKey;
  readonly pointer: ValuePointer | undefined;
  /** For a deletion, whether the record is known to exist. */
  readonly isStored?: boolean | undefined;
  /** Whether the pointer leads to a copy of a stored record. It has no effect if that record has been deleted. */
  readonly isMove?: boolean;
}

/** The directory after a batch, and the operations that store it. */
export interface EditedRows {
  readonly rows: readonly PointerRow[];
  readonly added: readonly PointerRow[];
  readonly operations: StoreOperation[];
  /** The rows that could not be read, and whose records therefore have not moved. */
  readonly unreadable: readonly PointerRow[];
}

/**
 * Applies changes to the pointer rows, and to the live bytes in the file table. Changed rows that are adjacent are joined
 * and divided again, together with any neighbor that fits, so the number of rows follows the number of records.
 */
export async function editPointerRows(
  directory: PointerDirectory,
  table: FileTable,
  changes: readonly RecordChange[],
  rowPointers: number,
): Promise<EditedRows> {
  const old = directory.rows;
  if (changes.length === 0) return { rows: old, added: [], operations: [], unreadable: [] };
  const touched = changesByRow(old, changes, rowPointers);
  const contents = await directory.read(touched.flatMap(([position]) => old[position] ?? []));
  const [rows, added, unreadable]: [PointerRow[], PointerRow[], PointerRow[]] = [[], [], []];
  const [deletions, puts]: [StoreOperation[], StoreOperation[]] = [[], []];
  const joined = new Pointers(rowPointers);
  let next = 0;
  const endRun = (): void => {
    for (const pointers of divide(joined, rowPointers)) {
      rows.push(putPointerRow(pointers, puts));
      added.push(must(rows.at(-1)));
    }
    joined.count = 0;
  };
  for (const [index, [position, own]] of touched.entries()) {
    const [row, content = new Pointers(0)] = [old[position], contents[index]];
    if (position > next || content instanceof DiskError) endRun();
    while (next < position) rows.push(old[next++] as PointerRow);
    next++;
    if (content instanceof DiskError) {
      if (own.some(({ pointer, isMove }) => pointer && isMove !== true)) throw content;
      if (own.some(({ pointer }) => pointer)) unreadable.push(must(row));
      const rest = withDeletions(must(row), own);
      if (rest.count <= 0) deletions.push(...rowDeletions(rest));
      else if (rest !== row) puts.push(entryOperation(rest));
      if (rest.count > 0) rows.push(rest);
      continue;
    }
    merge(content, own, joined, table);
    if (!row) continue;
    directory.retire(row, content);
    deletions.push(...rowDeletions(row));
  }
  endRun();
  return { rows: rows.concat(old.slice(next)), added, operations: deletions.concat(puts), unreadable };
}

/**
 * Returns the positions of the rows to rewrite in ascending order, each with its changes in the order of their records.
 * Records after the last row go to a new one.
 */
function changesByRow(
  rows: readonly PointerRow[],
  changes: readonly RecordChange[],
  rowPointers: number,
): readonly (readonly [position: number, changes: readonly RecordChange[]])[] {
  const sorted = changes.toSorted((a, b) => compareRecords(a.revision, b.revision));
  const byRow = new Map<number, RecordChange[]>();
  for (let from = 0, to = 0; from < sorted.length; from = to) {
    const position = findPointerRow(rows, must(sorted[from]).revision);
    const last = rows[position]?.last;
    let count = rows[position]?.count ?? 0;
    for (; to < sorted.length; to++) {
      const { revision, pointer, isMove } = sorted[to] as RecordChange;
      if (last && compareRecords(revision, last) > 0) break;
      count += pointer ? Number(isMove !== true) : -1;
    }
    byRow.set(position, sorted.slice(from, to));
    for (const neighbor of [position - 1, position + 1])
      if ((rows[neighbor]?.count ?? Infinity) + count <= rowPointers) byRow.getOrInsert(neighbor, []);
  }
  return [...byRow].toSorted(([a], [b]) => a - b);
}

/** Appends a row's pointers to `into` as they are after the changes. Of several changes to a record, the last counts. */
function merge(old: Pointers, changes: readonly RecordChange[], into: Pointers, table: FileTable): void {
  let next = 0;
  for (let at = 0; at < changes.length; at++) {
    const { revision, pointer, isMove } = changes[at] as RecordChange;
    const later = changes[at + 1];
    if (later && compareRecords(later.revision, revision) === 0) continue;
    const index = old.lowerBound(revision);
    const exists = old.isAt(index, revision);
    if (isMove === true && !(exists && old.crc(index) === pointer?.crc)) continue;
    into.pushFrom(old, next, index);
    next = index + Number(exists);
    if (exists) table.addLiveBytes(old.file(index), -old.length(index));
    if (!pointer) continue;
    into.push(revision, pointer);
    table.addLiveBytes(pointer.file, pointer.length);
  }
  into.pushFrom(old, next, old.count);
}

function divide(all: Pointers, rowPointers: number): readonly Pointers[] {
  const rows: Pointers[] = [];
  for (let from = 0; from < all.count; from += rowPointers)
    rows.push(Pointers.fromBytes(all.bytes.subarray(from * POINTER_BYTES, (from + rowPointers) * POINTER_BYTES)));
  return rows;
}

/**
 * Records deletions in the entry of an unreadable row. The row goes with its last record, which ends the damage. The
 * deleted records count as live until a collection takes their files.
 */
function withDeletions(row: PointerRow, changes: readonly RecordChange[]): PointerRow {
  const own = changes.filter(({ revision, pointer }) => !pointer && compareRecords(revision, row) >= 0);
  if (own.length === 0) return row;
  const deleted = [...(row.deleted ?? []), ...own.map(({ revision: { main, sub } }) => ({ main, sub }))];
  return { ...row, pointers: undefined, deleted, count: row.count - own.filter(({ isStored }) => isStored).length };
}

function rowDeletions(row: PointerRow): readonly StoreOperation[] {
  return [DIRECTORY_PREFIX, POINTER_ROWS_PREFIX].map((prefix) => ({
    key: pointerRowKey(row, prefix),
    value: undefined,
  }));
}
