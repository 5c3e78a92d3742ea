import type { Revision } from "../../lib/base/ids.ts";
import { Slab } from "../../lib/base/slab.ts";
import { KEY_PREFIX, type StoreRange } from "./buckets.ts";
import { writeUint32 } from "../../lib/base/uint32.ts";
import { readUint64 } from "./uint64.ts";

/**
 * Identifies one stored record by its transaction (`main`), the change within it (`sub`), and whether it is a deletion.
 */
export interface RevisionKey {
  readonly main: Revision;
  readonly sub: number;
  readonly isTombstone: boolean;
}

/** The position of a record in the order of all records. */
export type RecordId = Pick<RevisionKey, "main" | "sub">;

/** The length of a put's row key, which consists of main, `_` and sub. Both numbers take 8 bytes, big-endian. */
export const REVISION_BYTES = 17;
/** The length of a deletion's row key, which is like a put's with a `t` appended. */
export const TOMBSTONE_BYTES = 18;

const SEPARATOR = 0x5f;
const TOMBSTONE_MARKER = 0x74;

/** Encodes a record's row key as etcd does. */
export function encodeRevision(main: Revision, sub: number, isTombstone: boolean): Uint8Array {
  const row = new Uint8Array(isTombstone ? TOMBSTONE_BYTES : REVISION_BYTES);
  writeRevision(row, 0, main, sub, isTombstone);
  return row;
}

/**
 * The slab from which row keys are allocated. A small standalone array would be moved out of V8's heap when it is
 * passed to LevelDB, and that move costs more than the lookup.
 */
const rowKeys = new Slab();

/** Returns a record's store key: the prefix of bucket `key`, followed by the row key. */
export function rowKey({ main, sub, isTombstone }: RevisionKey): Uint8Array {
  const row = rowKeys.take(1 + (isTombstone ? TOMBSTONE_BYTES : REVISION_BYTES));
  row[0] = KEY_PREFIX;
  writeRevision(row, 1, main, sub, isTombstone);
  return row;
}

/** Returns the range of the records of the revisions from `first` to `last`. */
export function recordRange(first: Revision, last: Revision): StoreRange {
  return { from: firstRowKey(first), to: firstRowKey(last + 1) };
}

/** Returns the store key at which a revision's records begin. */
export function firstRowKey(main: Revision): Uint8Array {
  return rowKey({ main, sub: 0, isTombstone: false });
}

/** Orders records as their store keys are ordered. */
export function compareRecords(a: RecordId, b: RecordId): number {
  return a.main - b.main || a.sub - b.sub;
}

/** Returns the first record that a scan from this store key can return. The key may be any bound of a range. */
export function firstRecordFrom(key: Uint8Array): RecordId {
  if (key[0] !== KEY_PREFIX) return { main: (key[0] ?? 0) < KEY_PREFIX ? 0 : Infinity, sub: 0 };
  const padded = new Uint8Array(REVISION_BYTES);
  padded.set(key.subarray(1, 1 + REVISION_BYTES));
  const isAfter = key.length > 1 + REVISION_BYTES && !decodeRevision(key, 1);
  return { main: readUint64(padded, 0), sub: readUint64(padded, 9) + Number(isAfter) };
}

/** Writes a row key at a position. */
export function writeRevision(
  into: Uint8Array,
  position: number,
  main: Revision,
  sub: number,
  isTombstone: boolean,
): void {
  writeUint64(into, position, main);
  into[position + 8] = SEPARATOR;
  writeUint64(into, position + 9, sub);
  if (isTombstone) into[position + 17] = TOMBSTONE_MARKER;
}

/** Decodes the row key that starts at `position`. Returns undefined if the bytes are not a valid row key. */
export function decodeRevision(row: Uint8Array, position = 0): RevisionKey | undefined {
  const length = row.length - position;
  const isTombstone = length === TOMBSTONE_BYTES && row[position + 17] === TOMBSTONE_MARKER;
  if ((length !== REVISION_BYTES && !isTombstone) || row[position + 8] !== SEPARATOR) return undefined;
  return { main: readUint64(row, position), sub: readUint64(row, position + 9), isTombstone };
}

/**
 * Packs the sub revision and the tombstone flag into one 32-bit number: twice the sub revision, plus one for a
 * deletion.
 */
export function packSubRevision({ sub, isTombstone }: Pick<RevisionKey, "sub" | "isTombstone">): number {
  return sub * 2 + (isTombstone ? 1 : 0);
}

function writeUint64(into: Uint8Array, position: number, value: number): void {
  writeUint32(into, position, Math.floor(value / 0x100000000));
  writeUint32(into, position + 4, value);
}
