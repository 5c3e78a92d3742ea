/**
 * Bytes as a string of one character (0–255) a byte. Comparing two of them with `<` is bytewise order, they are
 * compact, hashable and immutable: the form in which keys are held in maps and indexes.
 */
export type ByteString = string;

/** Up to these lengths JavaScript converts faster than a call into Node: to a string, and from one. */
const MAX_JS_TO_STRING_LENGTH = 12;
const MAX_JS_TO_BYTES_LENGTH = 128;

/** What `toString("latin1")` calls. It takes any array, so no Buffer has to be made for it. */
const { latin1Slice } = Buffer.prototype as { readonly latin1Slice: (this: Uint8Array) => string };

/** The bytes as a byte string. */
export function byteString(bytes: Uint8Array): ByteString {
  return bytes.length <= MAX_JS_TO_STRING_LENGTH
    ? Reflect.apply(String.fromCharCode, undefined, bytes)
    : latin1Slice.call(bytes);
}

/** Their order, for sorting. */
export function compareByteStrings(a: ByteString, b: ByteString): number {
  return a < b ? -1 : Number(a > b);
}

/** The bytes of a byte string, in a fresh array. */
export function bytesOf(text: ByteString): Uint8Array {
  const bytes = new Uint8Array(text.length);
  if (text.length > MAX_JS_TO_BYTES_LENGTH) Buffer.from(bytes.buffer).write(text, "latin1");
  else for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}
