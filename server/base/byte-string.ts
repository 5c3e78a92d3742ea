/**
 * Bytes as a string of one character (0–255) a byte. Comparing two of them with `<` is bytewise order, they are
 * compact, hashable and immutable: the form in which keys are held in maps and indexes.
 */
export type ByteString = string;

/** Up to this length JavaScript converts faster than a call into Node. */
const MAX_SHORT_LENGTH = 128;

/** The bytes as a byte string. */
export function byteString(bytes: Uint8Array): ByteString {
  return bytes.length <= MAX_SHORT_LENGTH
    ? Reflect.apply(String.fromCharCode, undefined, bytes)
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}

/** Their order, for sorting. */
export function compareByteStrings(a: ByteString, b: ByteString): number {
  return a < b ? -1 : Number(a > b);
}

/** The bytes of a byte string, in a fresh array. */
export function bytesOf(text: ByteString): Uint8Array {
  const bytes = new Uint8Array(text.length);
  if (text.length > MAX_SHORT_LENGTH) Buffer.from(bytes.buffer).write(text, "latin1");
  else for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}
