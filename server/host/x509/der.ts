/** One element of DER (X.690 §8.1), the encoding of certificates. */
export interface DerElement {
  /** The identifier octet: class, form and number in one. */
  readonly tag: number;
  readonly content: Uint8Array;
}

/** The elements that stand one after the other. Throws if they are cut short. */
export function derElements(bytes: Uint8Array): readonly DerElement[] {
  const elements: DerElement[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const { start, end } = contentBounds(bytes, offset);
    elements.push({ tag: bytes[offset] ?? 0, content: bytes.subarray(start, end) });
    offset = end;
  }
  return elements;
}

/** The elements within one; none within none. */
export function innerElements(element: DerElement | undefined): readonly DerElement[] {
  return element ? derElements(element.content) : [];
}

const CONSTRUCTED = 0x20;
export const OCTET_STRING = 0x04;

/** How many elements a reader can find at any depth, also within octet strings. What cannot be read counts as the most that fit. */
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

/** An element's content in hexadecimal. */
export function contentHex(element: DerElement | undefined): string {
  return Buffer.from(element?.content ?? []).toString("hex");
}

/** Where the content of the element lies: the length stands in one byte, or in as many as the first one says. */
function contentBounds(bytes: Uint8Array, offset: number): { readonly start: number; readonly end: number } {
  const first = bytes[offset + 1] ?? 0;
  // OpenSSL reads BER, too, and would find other elements than are found here.
  if (first === 0x80 || ((bytes[offset] ?? 0) & 0x1f) === 0x1f)
    throw new Error("a DER element has no length or an unsupported multi-byte tag");
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const start = offset + 2 + lengthBytes;
  const length =
    lengthBytes === 0 ? first : bytes.subarray(offset + 2, start).reduce((sum, byte) => sum * 256 + byte, 0);
  if (start + length > bytes.length) throw new Error("the DER data is truncated");
  return { start, end: start + length };
}
