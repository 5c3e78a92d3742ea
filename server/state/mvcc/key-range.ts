import { byteString } from "../../lib/base/byte-string.ts";
import type { ByteString } from "../../lib/base/byte-string.ts";

/** The keys in [from, to). If `to` is undefined, the range has no upper bound. */
export interface KeyRange {
  readonly from: ByteString;
  readonly to: ByteString | undefined;
  readonly isSingle: boolean;
}

/**
 * Converts a request's key and range end. An empty end selects the single key, and an end of one zero byte selects all
 * keys from `key` on.
 */
export function keyRange(key: Uint8Array, rangeEnd: Uint8Array): KeyRange {
  const from = byteString(key);
  if (rangeEnd.length === 0) return { from, to: `${from}\0`, isSingle: true };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { from, to: undefined, isSingle: false };
  return { from, to: byteString(rangeEnd), isSingle: false };
}

/** Checks whether the range contains the key. */
export function isWithin(range: KeyRange, key: ByteString): boolean {
  return key >= range.from && (range.to === undefined || key < range.to);
}

/** Checks whether all keys of the range have the prefix. The empty prefix contains every range. */
export function isUnderPrefix({ from, to }: KeyRange, prefix: ByteString): boolean {
  if (prefix === "") return true;
  const prefixEnd = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return from.startsWith(prefix) && to !== undefined && to <= prefixEnd;
}
