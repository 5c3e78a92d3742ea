import { must } from "../../lib/base/assert.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";

/** Matches any character other than printable ASCII, and the backslash. */
const NOT_PLAIN = /[^ -[\]-~]/g;
/** Matches the bytes that are control characters or the backslash in any encoding. */
const ESCAPED_BYTE = /[^ -[\]-~\x80-\xff]/;
const CONTROL_OR_INVALID = /[\p{Cc}\uFFFD]/u;
/** It replaces invalid bytes instead of throwing, because an exception for each binary key would slow an audited put. */
const DECODER = new TextDecoder("utf-8", { ignoreBOM: true });
const ESCAPES = Array.from({ length: 256 }, (_, byte) => `\\x${byte.toString(16).padStart(2, "0")}`);

/**
 * Returns a key as printable text. Printable UTF-8 without a backslash stays as it is. In any other key, backslashes
 * and bytes outside printable ASCII become `\xNN`. Different keys have different texts.
 */
export function keyText(key: ByteString): string {
  if (key.search(NOT_PLAIN) < 0) return key;
  if (!ESCAPED_BYTE.test(key)) {
    const text = DECODER.decode(bytesOf(key));
    if (!CONTROL_OR_INVALID.test(text)) return text;
  }
  return key.replaceAll(NOT_PLAIN, (byte) => must(ESCAPES[byte.charCodeAt(0)]));
}

/** Returns the key whose `keyText` is given. */
export function keyOfText(text: string): ByteString {
  if (!text.includes("\\")) return byteString(new TextEncoder().encode(text));
  return text.replaceAll(/\\x([\da-f]{2})/g, (_escape, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}
