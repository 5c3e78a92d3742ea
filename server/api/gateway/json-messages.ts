import { create, type DescMessage, fromBinary, fromJson, toBinary, toJson, type JsonValue } from "@bufbuild/protobuf";
import { checkMessage, checkStructure } from "./strict-json.ts";

/**
 * The recursion limit for nested transactions. etcd's operation limit allows 128 nested transactions, and each one adds
 * three levels of messages and lists.
 */
const MAX_DEPTH = 1000;

/**
 * Converts JSON to a protobuf-encoded message. An empty string yields an empty message. Unknown fields are ignored, as
 * in etcd.
 */
export function jsonToProtobuf(type: DescMessage, text: string): Uint8Array<ArrayBuffer> {
  if (text === "") return toBinary(type, create(type));
  const json = parseWithExactIntegers(text);
  checkMessage(type, json);
  return toBinary(type, fromJson(type, json, { ignoreUnknownFields: true, recursionLimit: MAX_DEPTH }));
}

/**
 * Converts a protobuf-encoded message to JSON. It uses the field names of the .proto files and omits default values.
 */
export function protobufToJson(type: DescMessage, bytes: Uint8Array): JsonValue {
  return toJson(type, fromBinary(type, bytes, { recursionLimit: MAX_DEPTH }), { useProtoFieldName: true });
}

/**
 * Parses JSON. An integer that is too large for a `number` to hold exactly is returned as a string. A 64-bit field
 * accepts both numbers and strings.
 */
function parseWithExactIntegers(text: string): JsonValue {
  const json = JSON.parse(text) as JsonValue;
  // Check the nesting depth before the reviver runs, because the reviver is recursive.
  checkStructure(text);
  // Most texts have no large integers, and a reviver makes parsing ten times slower.
  return /\d{16}/.test(text) ? (JSON.parse(text, keepLargeIntegersAsStrings as Reviver) as JsonValue) : json;
}

type Reviver = Parameters<typeof JSON.parse>[1];

function keepLargeIntegersAsStrings(_key: string, value: unknown, { source }: { readonly source?: string }): unknown {
  const isRounded = typeof value === "number" && Number.isInteger(value) && !Number.isSafeInteger(value);
  return isRounded && source !== undefined && /^-?\d+$/.test(source) ? source : value;
}
