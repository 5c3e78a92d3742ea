import { create, type DescMessage, fromBinary, fromJson, toBinary, toJson, type JsonValue } from "@bufbuild/protobuf";
import { checkMessage, checkStructure } from "./strict-json.ts";

/** Txns within txns; etcd's limit of operations lets 128 levels through, of three messages and lists each. */
const MAX_DEPTH = 1000;

/** A message that a JSON text says, in its bytes; no text is an empty one. Unknown fields are passed over, as etcd does. */
export function jsonToProtobuf(type: DescMessage, text: string): Uint8Array {
  if (text === "") return toBinary(type, create(type));
  const json = parseExactly(text);
  checkMessage(type, json);
  return toBinary(type, fromJson(type, json, { ignoreUnknownFields: true, recursionLimit: MAX_DEPTH }));
}

/** A message as JSON under the names of the .proto files, without what has its default. */
export function protobufToJson(type: DescMessage, bytes: Uint8Array): string {
  return JSON.stringify(
    toJson(type, fromBinary(type, bytes, { recursionLimit: MAX_DEPTH }), { useProtoFieldName: true }),
  );
}

/** Integers that a `number` would round stay texts, which a 64-bit field takes as well. */
function parseExactly(text: string): JsonValue {
  const json = JSON.parse(text) as JsonValue;
  // Before the reviver, which is recursive.
  checkStructure(text);
  // Most texts have none, and a reviver takes ten times as long as the parser alone.
  return /\d{16}/.test(text) ? (JSON.parse(text, exactIntegers as Reviver) as JsonValue) : json;
}

type Reviver = Parameters<typeof JSON.parse>[1];

function exactIntegers(_key: string, value: unknown, { source }: { readonly source?: string }): unknown {
  const isRounded = typeof value === "number" && Number.isInteger(value) && !Number.isSafeInteger(value);
  return isRounded && source !== undefined && /^-?\d+$/.test(source) ? source : value;
}
