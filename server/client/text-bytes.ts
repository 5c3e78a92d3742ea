import { isUtf8 } from "node:buffer";
import { asBuffer } from "../lib/base/bytes.ts";

/** A byte that is not UTF-8 is represented by the lone surrogate at this offset, as in Python's PEP 383. */
const ESCAPE_OFFSET = 0xdc00;
/** In Latin-1, matches what has the form of one multi-byte character, or else one byte outside ASCII. */
const NON_ASCII = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
const ESCAPED_BYTE = /([\udc80-\udcff])/u;

/** Decodes UTF-8 without losing anything, so that `encodeText` returns the same bytes. */
export function decodeText(bytes: Uint8Array): string {
  const buffer = asBuffer(bytes);
  if (isUtf8(buffer)) return buffer.toString();
  return buffer.toString("latin1").replaceAll(NON_ASCII, (match) => {
    const sequence = Buffer.from(match, "latin1");
    return isUtf8(sequence)
      ? sequence.toString()
      : String.fromCharCode(...Array.from(sequence, (byte) => ESCAPE_OFFSET + byte));
  });
}

/** Encodes a string as UTF-8, and restores the bytes that `decodeText` has escaped. Throws for any other lone surrogate. */
export function encodeText(text: string): Uint8Array {
  if (text.isWellFormed()) return new TextEncoder().encode(text);
  const parts = text.split(ESCAPED_BYTE).map((part) => {
    if (ESCAPED_BYTE.test(part)) return Uint8Array.of(part.charCodeAt(0) - ESCAPE_OFFSET);
    if (part.isWellFormed()) return Buffer.from(part);
    throw new TypeError("the string has half of a surrogate pair, which UTF-8 cannot hold: call toWellFormed() on it");
  });
  return new Uint8Array(Buffer.concat(parts));
}
