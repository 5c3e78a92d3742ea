import { ScalarType, type DescMessage } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { utf8Text } from "../base/utf8-text.ts";

/** No request has a string nested deeper than this. */
const MAX_DEPTH = 4;

/**
 * Re-encodes a message, replacing each string that is not valid UTF-8 with the result of `decodeOrEscapeUtf8`. Escaping
 * keeps different invalid strings, such as user names, distinct. Throws if the bytes are not a valid message.
 */
export function escapeInvalidStrings(type: DescMessage, bytes: Uint8Array, depth = 0): Uint8Array {
  if (depth > MAX_DEPTH) return bytes;
  const [reader, writer] = [new BinaryReader(bytes), new BinaryWriter()];
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag();
    const field = type.fields.find((candidate) => candidate.number === number);
    writer.tag(number, wireType);
    if (wireType !== WireType.LengthDelimited) writer.raw(reader.skip(wireType, number));
    else if (field?.message) writer.bytes(escapeInvalidStrings(field.message, reader.bytes(), depth + 1));
    else if (field?.scalar === ScalarType.STRING) writer.string(decodeOrEscapeUtf8(reader.bytes()));
    else writer.bytes(reader.bytes());
  }
  return writer.finish();
}

/** Decodes UTF-8. For invalid input, returns U+FFFD followed by the bytes in hexadecimal. */
export function decodeOrEscapeUtf8(bytes: Uint8Array): string {
  return utf8Text(bytes) ?? `\uFFFD${Buffer.from(bytes).toString("hex")}`;
}
