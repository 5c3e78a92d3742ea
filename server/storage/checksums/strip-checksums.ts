import { bucketRange, KEY_PREFIX, keyAfter } from "../backend/buckets.ts";
import { overlaps, type CopiedRows, type DamagedRows } from "../backend/damaged-rows.ts";
import { firstRows, forEachRow } from "../backend/read-ahead.ts";
import type { RowStore, StoreOperation, StoreRow } from "../backend/store.ts";
import { must } from "../../lib/base/assert.ts";
import { byteString, bytesOf } from "../../lib/base/byte-string.ts";
import { concatBytes, equalBytes } from "../../lib/base/bytes.ts";
import { correctFlippedBit, MAX_CORRECTED_BYTES } from "../../lib/base/flipped-bit.ts";
import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";
import { WRONG_GROUP, WRONG_ROW } from "./checked-scan.ts";
import {
  CHECKSUM_BYTES,
  fingerprint,
  storedChecksum,
  unverifiedValue,
  verifiedValue,
  withChecksum,
} from "./row-checksum.ts";
import { findGroup, firstGroups, groupEnd, readGroups, type RowGroup, type RowGroups } from "./row-groups.ts";

const LEASE_PREFIX = bucketRange("lease").from[0];

type Digest = Pick<RowGroup, "count" | "sum">;

/** A salvage's copy of the rows in the intact blocks of a store. */
export interface CopiedStore extends CopiedRows {
  readonly copy: RowStore;
  readonly folder: string;
  /** Whether every row of the store is known to have a checksum. */
  readonly isComplete: boolean;
}

/**
 * Verifies the copied rows, and leaves only their values in the copy. It finds the damage that LevelDB has moved to
 * blocks with valid checksums, and returns that together with the damage that was known.
 */
export async function stripChecksums(store: CopiedStore): Promise<CopiedRows> {
  const { copy, folder, isComplete } = store;
  // If the digests are lost, the damaged blocks are known, and they tell which rows are missing.
  const digests = await readGroups(copy, folder).catch((error: unknown) => {
    if (!(error instanceof DamageError && isComplete && store.lost.length > 0)) throw error;
  });
  const groups = digests ?? firstGroups(isComplete);
  const isChecked = ({ first }: DamagedRows): boolean =>
    must(groups.list[findGroup(groups.list, byteString(first))]).isChecked;
  const lost = store.lost.map((rows) =>
    rows.doubtfulValue && isChecked(rows) ? { ...rows, doubtfulValue: unverifiedValue(rows.doubtfulValue) } : rows,
  );
  const found = { lost, corrected: [...store.corrected] };
  for (const [position, group] of groups.list.entries()) {
    if (!group.isChecked) continue;
    const { digest, renamed } = await stripGroup(store, groups, position, found);
    const bounds = { first: bytesOf(`${group.from}\0`), last: lastKeyOf(groups, position) };
    const matches = ({ count, sum }: Digest): boolean => count === group.count && sum === group.sum;
    const restored = digests && renamed.length > 0 && (await restoredRows(copy, renamed, digest, matches));
    if (restored) {
      await copy.write(restored, { sync: false });
      found.corrected.push({ file: folder, reason: WRONG_ROW });
      continue;
    }
    const isExplained =
      !digests || [...store.lost, ...(store.correctedTables ?? [])].some((rows) => overlaps(rows, bounds));
    if (renamed.length === 0 && (isExplained || matches(digest))) continue;
    await clearGroup(copy, groups, position);
    const first = group.from.length > 1 ? bytesOf(group.from) : bounds.first;
    lost.push({ first, last: bounds.last, damage: { file: folder, reason: WRONG_GROUP } });
  }
  return found;
}

/**
 * Returns those rows with corrected keys that belong into the copy, or undefined if nothing tells. A write that missed
 * such a row has left it in the digest, so it may have been deleted. That is harmless for a lease, but not for a user.
 */
async function restoredRows(
  copy: RowStore,
  renamed: readonly StoreRow[],
  digest: Digest,
  matches: (digest: Digest) => boolean,
): Promise<readonly StoreOperation[] | undefined> {
  if (matches(digest)) return [];
  const mayReturn = renamed.every(([[prefix]]) => prefix === KEY_PREFIX || prefix === LEASE_PREFIX);
  if (!mayReturn || !matches(renamed.reduce(withRow, digest))) return undefined;
  const newer = await copy.getMany(renamed.map(([key]) => key));
  return renamed.filter((_, index) => !newer[index]).map(([key, value]) => ({ key, value }));
}

function withRow({ count, sum }: Digest, [key, value]: StoreRow): Digest {
  return { count: count + 1, sum: (sum + fingerprint(key, withChecksum(key, value))) | 0 };
}

/** Returns the digest of a group's rows, apart from those with a flipped bit in the key, which it returns corrected. */
async function stripGroup(
  { copy, folder }: CopiedStore,
  { list }: RowGroups,
  position: number,
  found: { readonly lost: DamagedRows[]; readonly corrected: Damage[] },
): Promise<{ readonly digest: Digest; readonly renamed: readonly StoreRow[] }> {
  const damage = { file: folder, reason: WRONG_ROW };
  const to = bytesOf(groupEnd(list, position));
  const renamed: StoreRow[] = [];
  let digest: Digest = { count: 0, sum: 0 };
  for (let from = bytesOf(must(list[position]).from); ;) {
    const rows = await firstRows(copy, { from, to });
    if (rows.length === 0) return { digest, renamed };
    const operations = rows.map(([key, row]): StoreOperation => {
      const intact = verifiedValue(key, row);
      const [rightKey = key, value] = intact ? [key, intact] : (correctedRow([key, row]) ?? []);
      if (value && !equalBytes(rightKey, key)) {
        renamed.push([rightKey, value]);
        return { key, value: undefined };
      }
      if (!value) found.lost.push({ damage, first: key, last: key, doubtfulValue: unverifiedValue(row) });
      else if (!intact) found.corrected.push(damage);
      const rightRow = value && !intact ? withChecksum(key, value) : row;
      digest = { count: digest.count + 1, sum: (digest.sum + fingerprint(key, rightRow)) | 0 };
      return { key, value };
    });
    await copy.write(operations, { sync: false });
    from = keyAfter(must(rows.at(-1))[0]);
  }
}

/** Returns a row's key and value if one bit has flipped in them or in the checksum. */
export function correctedRow([key, row]: StoreRow): StoreRow | undefined {
  if (row.length < CHECKSUM_BYTES || row.length > MAX_CORRECTED_BYTES) return undefined;
  const bytes = concatBytes([key, unverifiedValue(row)]);
  if (!correctFlippedBit(bytes.subarray(1), storedChecksum(row) ^ must(key[0]))) return undefined;
  return [bytes.subarray(0, key.length), bytes.subarray(key.length)];
}

/** Any row of a group that does not match its digest may be one that should not exist. */
async function clearGroup(copy: RowStore, { list }: RowGroups, position: number): Promise<void> {
  const deletions: StoreOperation[] = [];
  const range = { from: bytesOf(must(list[position]).from), to: bytesOf(groupEnd(list, position)) };
  await forEachRow(copy, range, ([key]) => void deletions.push({ key, value: undefined }));
  await copy.write(deletions, { sync: false });
}

/** Returns a key that no row of a group exceeds, and that lies in the group's bucket. */
function lastKeyOf({ list, lastRecord }: RowGroups, position: number): Uint8Array {
  const [prefix, end] = [must(list[position]).from.charAt(0), groupEnd(list, position)];
  if (end.startsWith(prefix)) return bytesOf(end);
  return bytesOf(prefix.charCodeAt(0) === KEY_PREFIX && lastRecord !== "" ? lastRecord : `${prefix}\xff`);
}
