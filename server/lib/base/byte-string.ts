/**
 * Bytes represented as a string with one character (0–255) per byte. Comparing two with `<` gives bytewise order. Maps
 * and indexes hold keys in this encoding, because it is compact, hashable and immutable.
 */
export type ByteString = string;

/**
 * Up to these lengths, converting in JavaScript is faster than a call into Node. The first limit is for converting to a
 * string, and the second for converting from one.
 */
const MAX_JS_TO_STRING_LENGTH = 12;
const MAX_JS_TO_BYTES_LENGTH = 128;

/** The function behind `toString("latin1")`. It accepts any Uint8Array, which saves creating a Buffer. */
const { latin1Slice } = Buffer.prototype as {
  readonly latin1Slice: (this: Uint8Array, start?: number, end?: number) => string;
};

/** Converts bytes to a byte string. */
export function byteString(bytes: Uint8Array): ByteString {
  return bytes.length <= MAX_JS_TO_STRING_LENGTH
    ? Reflect.apply(String.fromCharCode, undefined, bytes)
    : latin1Slice.call(bytes);
}

/** Converts the first `length` bytes of an array, without a view on them. */
export function byteStringOfFirst(bytes: Uint8Array, length: number): ByteString {
  return latin1Slice.call(bytes, 0, length);
}

/** Compares two byte strings in bytewise order, for sorting. */
export function compareByteStrings(a: ByteString, b: ByteString): number {
  return a < b ? -1 : Number(a > b);
}

/** Converts a byte string to a new array of bytes. */
export function bytesOf(text: ByteString): Uint8Array {
  const bytes = new Uint8Array(text.length);
  if (text.length > MAX_JS_TO_BYTES_LENGTH) Buffer.from(bytes.buffer).write(text, "latin1");
  else for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}
