import { ScalarType, type DescMessage } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";

/** No request has a string deeper in it. */
const MAX_DEPTH = 4;

const STRICT = new TextDecoder("utf-8", { fatal: true });

/**
 * A message in which each string that is not UTF-8 has become U+FFFD and its bytes in hexadecimal, so that two names stay two.
 * Throws for bytes that are no message.
 */
export function withReadableTexts(type: DescMessage, bytes: Uint8Array, depth = 0): Uint8Array {
  if (depth > MAX_DEPTH) return bytes;
  const [reader, writer] = [new BinaryReader(bytes), new BinaryWriter()];
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag();
    const field = type.fields.find((each) => each.number === number);
    writer.tag(number, wireType);
    if (wireType !== WireType.LengthDelimited) writer.raw(reader.skip(wireType, number));
    else if (field?.message) writer.bytes(withReadableTexts(field.message, reader.bytes(), depth + 1));
    else writer.bytes(field?.scalar === ScalarType.STRING ? readable(reader.bytes()) : reader.bytes());
  }
  return writer.finish();
}

function readable(text: Uint8Array): Uint8Array {
  try {
    STRICT.decode(text);
    return text;
  } catch {
    return Buffer.from(`\uFFFD${Buffer.from(text).toString("hex")}`);
  }
}
