/** One element of DER (X.690 §8.1), the encoding of certificates. */
export interface DerElement {
  /** The identifier octet, which combines the class, the constructed bit and the tag number. */
  readonly tag: number;
  readonly content: Uint8Array;
}

/** Parses a series of consecutive elements. Throws if the data is truncated. */
export function derElements(bytes: Uint8Array): readonly DerElement[] {
  const elements: DerElement[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const { start, end } = contentBounds(bytes, offset);
    elements.push({ tag: bytes[offset] ?? 0, content: bytes.subarray(start, end) });
    offset = end;
  }
  return elements;
}

/** Parses the children of an element. Returns an empty array if the element is undefined. */
export function innerElements(element: DerElement | undefined): readonly DerElement[] {
  return element ? derElements(element.content) : [];
}

const CONSTRUCTED = 0x20;
export const OCTET_STRING = 0x04;

/**
 * Counts the elements that a parser could find at any depth, including inside octet strings. Data that cannot be parsed
 * counts as the largest number of elements that would fit in it.
 */
export function countElements(bytes: Uint8Array): number {
  let count = 0;
  const pending = [bytes];
  for (let next = pending.pop(); next; next = pending.pop()) {
    try {
      for (const { tag, content } of derElements(next)) {
        count++;
        if ((tag & CONSTRUCTED) !== 0 || tag === OCTET_STRING) pending.push(content);
      }
    } catch {
      count += next.length / 2;
    }
  }
  return count;
}

/** Returns an element's content in hexadecimal. */
export function contentHex(element: DerElement | undefined): string {
  return Buffer.from(element?.content ?? []).toString("hex");
}

/**
 * Returns the start and end of an element's content. The first length byte holds either the length itself or the number
 * of length bytes that follow.
 */
function contentBounds(bytes: Uint8Array, offset: number): { readonly start: number; readonly end: number } {
  const first = bytes[offset + 1] ?? 0;
  // Reject indefinite lengths and multi-byte tags. OpenSSL also accepts BER, so it would parse such input into
  // different elements than this code does.
  if (first === 0x80 || ((bytes[offset] ?? 0) & 0x1f) === 0x1f)
    throw new Error("a DER element has no length or an unsupported multi-byte tag");
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const start = offset + 2 + lengthBytes;
  const length =
    lengthBytes === 0 ? first : bytes.subarray(offset + 2, start).reduce((sum, byte) => sum * 256 + byte, 0);
  if (start + length > bytes.length) throw new Error("the DER data is truncated");
  return { start, end: start + length };
}
