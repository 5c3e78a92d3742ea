// A byte order mark is kept in the string like any other character.
const STRICT_DECODER = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const DECODER = new TextDecoder();

/** Decodes bytes as UTF-8, with U+FFFD in place of invalid ones. */
export function decodeUtf8(bytes: Uint8Array | undefined): string {
  return DECODER.decode(bytes);
}

/** Decodes bytes as UTF-8. Returns undefined if they are not valid UTF-8. */
export function utf8Text(bytes: Uint8Array): string | undefined {
  try {
    return STRICT_DECODER.decode(bytes);
  } catch {
    return undefined;
  }
}
