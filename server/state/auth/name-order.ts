import { compareBytes } from "../../lib/base/bytes.ts";
import { decodeOrEscapeUtf8 } from "../../lib/proto/escape-invalid-strings.ts";

const ENCODER = new TextEncoder();

/** Sorts names by their bytes, as etcd does. */
export function sortNames(names: Iterable<string>): string[] {
  return Array.from(names, (name) => ({ name, bytes: nameBytes(name) }))
    .toSorted((a, b) => compareBytes(a.bytes, b.bytes))
    .map(({ name }) => name);
}

/** Encodes a name as a row key. */
export function nameBytes(name: string): Uint8Array {
  return ENCODER.encode(name);
}

/** Decodes the name in a row key. A name that is not valid UTF-8 is decoded the same way as in log entries. */
export function decodeName(bytes: Uint8Array): string {
  return decodeOrEscapeUtf8(bytes);
}
