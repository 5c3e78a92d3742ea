import { bytesOf } from "../../lib/base/byte-string.ts";

/**
 * Decodes a bcrypt hash from base64 (RFC 4648 §4), the encoding that requests in the log use. Returns undefined if the
 * text is not valid base64.
 */
export function decodePasswordHash(text: string): Uint8Array | undefined {
  // Go's decoder ignores line breaks.
  const digits = text.replaceAll(/[\r\n]/g, "");
  if (digits.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(digits)) return undefined;
  return bytesOf(atob(digits));
}
