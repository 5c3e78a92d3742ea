import { byteString, bytesOf, type ByteString } from "../base/byte-string.ts";

/** The first characters of a key, as a string that does not keep the key alive. */
export function copyPrefix(key: ByteString, length: number): ByteString {
  return byteString(bytesOf(key.slice(0, length)));
}

/** How many characters two keys have in common at their beginnings. */
export function commonPrefixLength(a: ByteString, b: ByteString): number {
  const length = Math.min(a.length, b.length);
  let shared = 0;
  while (shared < length && a.charCodeAt(shared) === b.charCodeAt(shared)) shared++;
  return shared;
}

/** How many characters of the key from `keyFrom` on are the bytes from `from` on, before `to`. */
export function sharedLength(key: ByteString, keyFrom: number, bytes: Uint8Array, from: number, to: number): number {
  const length = Math.min(key.length - keyFrom, to - from);
  let shared = 0;
  while (shared < length && key.charCodeAt(keyFrom + shared) === bytes[from + shared]) shared++;
  return shared;
}

/** How the key from `keyFrom` on compares with the bytes between `from` and `to`: negative if it comes before them. */
export function compareSuffix(key: ByteString, keyFrom: number, bytes: Uint8Array, from: number, to: number): number {
  const shared = sharedLength(key, keyFrom, bytes, from, to);
  const keyRemaining = key.length - keyFrom - shared;
  const bytesRemaining = to - from - shared;
  if (keyRemaining === 0 || bytesRemaining === 0) return keyRemaining - bytesRemaining;
  return key.charCodeAt(keyFrom + shared) - (bytes[from + shared] as number);
}
