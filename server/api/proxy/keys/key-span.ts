import { byteString, type ByteString } from "../../../lib/base/byte-string.ts";
import { isOpenEnded, type KeyInterval } from "./key-namespace.ts";

/**
 * The key interval [from, to) as byte strings, which are cheap to compare. An undefined `to` means that there is no
 * upper bound.
 */
export interface KeySpan {
  readonly from: ByteString;
  readonly to: ByteString | undefined;
}

/** Converts a request's key and range end to a span. */
export function spanOf({ key, rangeEnd }: KeyInterval): KeySpan {
  const from = byteString(key);
  if (rangeEnd.length === 0) return { from, to: `${from}\0` };
  return { from, to: isOpenEnded(rangeEnd) ? undefined : byteString(rangeEnd) };
}

/** Checks whether two spans have a key in common. */
export function spansOverlap(a: KeySpan, b: KeySpan): boolean {
  return (b.to === undefined || a.from < b.to) && (a.to === undefined || b.from < a.to);
}

/** Checks whether a key lies within a span. */
export function spanContains({ from, to }: KeySpan, key: ByteString): boolean {
  return from <= key && (to === undefined || key < to);
}
