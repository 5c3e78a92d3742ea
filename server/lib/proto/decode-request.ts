import { fromBinary, type DescMessage, type MessageShape } from "@bufbuild/protobuf";
import { DomainError } from "../base/domain-error.ts";
import { scanMessage } from "./message-scan.ts";

/** A field number that no message with a oneof uses. Its tag fits in one byte, so it can overwrite any other tag. */
export const UNUSED_FIELD = 15;

/** Only transactions are recursive. etcd's default limit on operations allows 128 levels of them. */
const MAX_TXN_LEVELS = 150;
/** Each level has a transaction and an operation, and the last operation has a request. */
const MAX_MESSAGE_LEVELS = 2 * MAX_TXN_LEVELS + 1;

/** The bit that marks a varint as continuing in the next byte. */
const CONTINUATION_BIT = 0x80;

/**
 * Decodes a client's request as etcd does, which is stricter than the generated decoder. A known field with the wrong
 * wire type is an error. If a oneof is set more than once, the last value wins, and earlier values are not merged into
 * it. Throws if the bytes are not a valid message of this type.
 */
export function decodeRequest<T extends DescMessage>(type: T, bytes: Uint8Array): MessageShape<T> {
  const { levels, replacedTags } = scanMessage(type, bytes);
  if (levels > MAX_MESSAGE_LEVELS)
    throw new DomainError("too-many-ops", { detail: `(transactions may be nested ${String(MAX_TXN_LEVELS)} deep)` });
  const options = { recursionLimit: MAX_MESSAGE_LEVELS };
  if (replacedTags.length === 0) return fromBinary(type, bytes, options);
  const patched = Uint8Array.from(bytes);
  // Turn each overridden oneof field into an unknown field, which the decoder skips.
  for (const offset of replacedTags) {
    patched[offset] = (UNUSED_FIELD << 3) | ((patched[offset] ?? 0) & (CONTINUATION_BIT | 7));
    // A tag may be encoded in more bytes than necessary.
    for (let next = offset; ((patched[next] ?? 0) & CONTINUATION_BIT) !== 0; next++)
      patched[next + 1] = (patched[next + 1] ?? 0) & CONTINUATION_BIT;
  }
  return fromBinary(type, patched, { ...options, readUnknownFields: false });
}
