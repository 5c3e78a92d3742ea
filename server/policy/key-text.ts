import { bytesOf, type ByteString } from "../base/byte-string.ts";
import { utf8Text } from "../base/utf8-text.ts";

/** Matches any character other than printable ASCII, and the backslash. */
const NOT_PLAIN = /[^ -[\]-~]/g;
const CONTROL_OR_BACKSLASH = /[\p{Cc}\\]/u;

/**
 * Returns a key as printable text. Printable UTF-8 without a backslash stays as it is. In any other key, backslashes
 * and bytes outside printable ASCII become `\xNN`. Different keys have different texts.
 */
export function keyText(key: ByteString): string {
  if (key.search(NOT_PLAIN) < 0) return key;
  const text = utf8Text(bytesOf(key));
  if (text !== undefined && !CONTROL_OR_BACKSLASH.test(text)) return text;
  return key.replaceAll(NOT_PLAIN, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
}
