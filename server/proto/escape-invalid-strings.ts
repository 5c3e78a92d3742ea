import { ScalarType, type DescMessage } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { utf8Text } from "../base/utf8-text.ts";

/** No request has a string deeper in it. */
const MAX_DEPTH = 4;

/**
 * A message in which each string that is not UTF-8 has become its `readableText`, so that two names stay two.
 * Throws for bytes that are no message.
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

/** The text in these bytes, or U+FFFD and the bytes in hexadecimal if they are not UTF-8. */
export function decodeOrEscapeUtf8(bytes: Uint8Array): string {
  return utf8Text(bytes) ?? `\uFFFD${Buffer.from(bytes).toString("hex")}`;
}
