import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";

/** Returns a copy of a key's first `length` characters. Unlike a slice, the copy does not keep the key in memory. */
export function copyPrefix(key: ByteString, length: number): ByteString {
  return byteString(bytesOf(key.slice(0, length)));
}

/** Like `startsWith`, which V8 compiles into a slow loop that takes half the time of a lookup in the index. */
export function hasPrefix(key: ByteString, prefix: ByteString): boolean {
  // oxlint-disable-next-line typescript/prefer-string-starts-ends-with -- see above
  return key.slice(0, prefix.length) === prefix;
}

/** Returns the length of the common prefix of two keys. */
export function commonPrefixLength(a: ByteString, b: ByteString): number {
  const length = Math.min(a.length, b.length);
  let shared = 0;
  while (shared < length && a.charCodeAt(shared) === b.charCodeAt(shared)) shared++;
  return shared;
}

/** Returns the length of the common prefix of key[keyFrom..] and bytes[from, to). */
export function sharedLength(key: ByteString, keyFrom: number, bytes: Uint8Array, from: number, to: number): number {
  const length = Math.min(key.length - keyFrom, to - from);
  let shared = 0;
  while (shared < length && key.charCodeAt(keyFrom + shared) === bytes[from + shared]) shared++;
  return shared;
}

/** Compares key[keyFrom..] with bytes[from, to). The result is negative if the key sorts first. */
export function compareSuffix(key: ByteString, keyFrom: number, bytes: Uint8Array, from: number, to: number): number {
  const shared = sharedLength(key, keyFrom, bytes, from, to);
  const keyRemaining = key.length - keyFrom - shared;
  const bytesRemaining = to - from - shared;
  if (keyRemaining === 0 || bytesRemaining === 0) return keyRemaining - bytesRemaining;
  return key.charCodeAt(keyFrom + shared) - (bytes[from + shared] as number);
}
