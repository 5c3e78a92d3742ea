import {
  bucketRange,
  BUCKETS,
  DIGESTS_PREFIX,
  DIRECTORY_PREFIX,
  INDEX_PAGES_FROM,
  POINTER_ROWS_PREFIX,
  VALUE_FILES_PREFIX,
  type StoreRange,
} from "../backend/buckets.ts";
import { forEachRow } from "../backend/read-ahead.ts";
import type { RowStore, StoreOperation } from "../backend/store.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import { readUint32, writeUint32 } from "../../lib/base/uint32.ts";
import { DamageError } from "../../lib/ports/damage-error.ts";
import { verifiedValue, withChecksum } from "./row-checksum.ts";
import { partitionPoint } from "../../lib/base/sorted-array.ts";

/** The rows from one key up to the next group's, and their digest. */
export interface RowGroup {
  readonly from: ByteString;
  /** False while the rows are as an older format has left them, without checksums and without a digest. */
  readonly isChecked: boolean;
  readonly count: number;
  /** The sum of the rows' fingerprints, as a signed 32-bit number. */
  readonly sum: number;
}

/** All groups of a store at one moment. Together they cover every key, so a digest shows a row that should not exist. */
export interface RowGroups {
  /** In key order. */
  readonly list: readonly RowGroup[];
  /** No checked group has a record with a greater key. */
  readonly lastRecord: ByteString;
  /** The sum of `weight` over the list. It shows a group's row that is missing, outdated or should not exist. */
  readonly total: number;
  /** Whether every group is checked. */
  readonly isComplete: boolean;
}

/** The key at which the last group ends, and the store key of the root row, which holds `lastRecord` and `total`. */
export const GROUPS_END: ByteString = String.fromCharCode(DIGESTS_PREFIX);

/** The rows that hold the groups. */
export const DIGEST_ROWS: StoreRange = { from: bytesOf(GROUPS_END), to: Uint8Array.of(DIGESTS_PREFIX + 1) };

/** A group always begins at each of these keys, so damage to one kind of row does not keep another from being read. */
const FIXED_BOUNDARIES: readonly ByteString[] = [
  Uint8Array.of(0),
  INDEX_PAGES_FROM,
  Uint8Array.of(VALUE_FILES_PREFIX),
  ...BUCKETS.map((bucket) => bucketRange(bucket).from),
].map(byteString);

/** The last four bytes are unused. */
const GROUP_BYTES = 13;

/** Only a store of the current format has a group that begins here. */
const DIRECTORY_FROM: ByteString = String.fromCharCode(DIRECTORY_PREFIX);

/** Returns the groups of a new store. Without `isChecked`, they describe a store that has no checksums. */
export function firstGroups(isChecked: boolean): RowGroups {
  const list = [...FIXED_BOUNDARIES, DIRECTORY_FROM].toSorted().map((from) => emptyGroup(from, isChecked));
  return { list, lastRecord: "", total: totalOf(list), isComplete: isChecked };
}

/** Checks whether the groups are those of a store with pointer rows. */
export function isCurrentFormat({ list }: RowGroups): boolean {
  return list[findGroup(list, DIRECTORY_FROM)]?.from === DIRECTORY_FROM;
}

/** Checks whether a digest covers the row with this store key. */
export function hasDigest({ list, isComplete }: RowGroups, key: Uint8Array): boolean {
  if (key[0] === POINTER_ROWS_PREFIX) return false;
  return isComplete || list[findGroup(list, byteString(key))]?.isChecked === true;
}

export function emptyGroup(from: ByteString, isChecked = true): RowGroup {
  return { from, isChecked, count: 0, sum: 0 };
}

/** Returns the position of the group that a key belongs to. */
export function findGroup(list: readonly RowGroup[], key: ByteString): number {
  return Math.max(0, partitionPoint(list.length, (position) => (list[position] as RowGroup).from <= key) - 1);
}

/** Returns the first key after the group at a position. */
export function groupEnd(list: readonly RowGroup[], position: number): ByteString {
  return list[position + 1]?.from ?? GROUPS_END;
}

/** Returns what a group adds to `total`. */
function weight({ isChecked, count, sum }: RowGroup): number {
  return isChecked ? sum + count : 1;
}

/** Reads and verifies a store's groups. Returns undefined if it has none, and throws a DamageError if they are wrong. */
export async function readGroups(rows: Pick<RowStore, "scan">, folder: string): Promise<RowGroups | undefined> {
  const list: RowGroup[] = [];
  let root: Pick<RowGroups, "total" | "lastRecord"> | undefined;
  await forEachRow(rows, DIGEST_ROWS, ([key, row]) => {
    const value = verifiedValue(key, row);
    if (!value) throw damagedDigestsError(folder);
    if (key.length > 1) list.push(decodeGroup(byteString(key.subarray(1)), value));
    else root = { total: readUint32(value, 0) | 0, lastRecord: byteString(value.subarray(4)) };
  });
  if (!root && list.length === 0) return undefined;
  const hasBoundaries = FIXED_BOUNDARIES.every((from) => list[findGroup(list, from)]?.from === from);
  if (root?.total !== totalOf(list) || !hasBoundaries) throw damagedDigestsError(folder);
  return { ...root, list, isComplete: list.every(({ isChecked }) => isChecked) };
}

export function damagedDigestsError(folder: string): DamageError {
  return new DamageError("open", { file: folder, reason: "the digests of the store's rows are corrupt" });
}

/** Returns the operation that stores a group. */
export function groupOperation(group: RowGroup): StoreOperation {
  const key = bytesOf(GROUPS_END + group.from);
  const value = new Uint8Array(GROUP_BYTES);
  value[0] = Number(group.isChecked);
  writeUint32(value, 1, group.count);
  writeUint32(value, 5, group.sum);
  return { key, value: withChecksum(key, value) };
}

export function rootOperation({ total, lastRecord }: RowGroups): StoreOperation {
  const value = bytesOf(`\0\0\0\0${lastRecord}`);
  writeUint32(value, 0, total);
  return { key: DIGEST_ROWS.from, value: withChecksum(DIGEST_ROWS.from, value) };
}

function decodeGroup(from: ByteString, value: Uint8Array): RowGroup {
  return { from, isChecked: value[0] === 1, count: readUint32(value, 1) | 0, sum: readUint32(value, 5) | 0 };
}

function totalOf(list: readonly RowGroup[]): number {
  return list.reduce((total, group) => (total + weight(group)) | 0, 0);
}
