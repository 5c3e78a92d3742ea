import { fromBinary, type BinaryReadOptions, type DescMessage, type MessageShape } from "@bufbuild/protobuf";
import { scanMessage } from "./message-scan.ts";

/** A field number that no message with a union uses, and whose tag needs only the first byte that any tag has. */
export const UNUSED_FIELD = 15;

/** The bit of a byte that says that the number goes on in the next one. */
const CONTINUATION_BIT = 0x80;

/**
 * Reads a client's request as etcd does, where the generated decoder is more lenient: a known field with another wire type
 * makes it unreadable, and the last member of a union that is set more than once counts, and nothing of those before it.
 * Throws for bytes that are no such message.
 */
export function decodeRequest<T extends DescMessage>(
  type: T,
  bytes: Uint8Array,
  options?: Partial<BinaryReadOptions>,
): MessageShape<T> {
  const { replacedTags } = scanMessage(type, bytes);
  if (replacedTags.length === 0) return fromBinary(type, bytes, options);
  const patched = Uint8Array.from(bytes);
  // Fields that nobody knows are passed over.
  for (const offset of replacedTags) {
    patched[offset] = (UNUSED_FIELD << 3) | ((patched[offset] ?? 0) & (CONTINUATION_BIT | 7));
    // A tag may be longer than it has to be.
    for (let next = offset; ((patched[next] ?? 0) & CONTINUATION_BIT) !== 0; next++)
      patched[next + 1] = (patched[next + 1] ?? 0) & CONTINUATION_BIT;
  }
  return fromBinary(type, patched, { ...options, readUnknownFields: false });
}
