import type { JsonValue } from "@bufbuild/protobuf";

/** JSON as text, or in UTF-8 if it is large. */
export type Json = string | Uint8Array;

/**
 * Returns the UTF-8 of `JSON.stringify(value)`, in a buffer of its own. It never builds the whole text, which would be two
 * more copies of a large response.
 */
export function jsonBytes(value: JsonValue): Uint8Array<ArrayBuffer> {
  let length = 0;
  forEachPiece(value, (text) => (length += Buffer.byteLength(text)));
  const bytes = Buffer.allocUnsafeSlow(length);
  let offset = 0;
  forEachPiece(value, (text) => (offset += bytes.write(text, offset)));
  return bytes;
}

/** Visits the text of a value in order. A list or an object that contains no other is one piece. */
function forEachPiece(value: JsonValue, visit: (text: string) => void): void {
  if (!isContainer(value) || !Object.values(value).some(isContainer)) return visit(JSON.stringify(value));
  const isList = Array.isArray(value);
  let separator = isList ? "[" : "{";
  for (const [name, member] of Object.entries(value)) {
    visit(isList ? separator : `${separator}${JSON.stringify(name)}:`);
    forEachPiece(member, visit);
    separator = ",";
  }
  visit(isList ? "]" : "}");
}

function isContainer(value: JsonValue): value is Extract<JsonValue, object> {
  return typeof value === "object" && value !== null;
}
