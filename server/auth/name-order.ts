import { compareBytes } from "../base/bytes.ts";
import { decodeOrEscapeUtf8 } from "../proto/escape-invalid-strings.ts";

const ENCODER = new TextEncoder();

/** Names in etcd's order: that of their bytes. */
export function sortNames(names: Iterable<string>): string[] {
  return Array.from(names, (name) => ({ name, bytes: nameBytes(name) }))
    .toSorted((a, b) => compareBytes(a.bytes, b.bytes))
    .map(({ name }) => name);
}

/** A name as a row's key. */
export function nameBytes(name: string): Uint8Array {
  return ENCODER.encode(name);
}

/** The name in a row's key. One that is not UTF-8 reads as it does in the log. */
export function decodeName(bytes: Uint8Array): string {
  return decodeOrEscapeUtf8(bytes);
}
