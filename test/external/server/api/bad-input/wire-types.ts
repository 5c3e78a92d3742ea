import { create, ScalarType, toBinary, type DescField, type DescMessage } from "@bufbuild/protobuf";
import { KV, RequestOpSchema, type RequestOp, Watch, WatchRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { pathOf, rawCall, type BadCall } from "./bad-call.ts";
import { METHODS } from "./unknown-enums.ts";

/** An encoded sample value for each wire type, keyed by the type's number. */
const SAMPLE_VALUES = new Map([
  [0, [1]],
  [1, [1, 0, 0, 0, 0, 0, 0, 0]],
  [2, [2, 0x61, 0x61]],
  [5, [1, 0, 0, 0]],
]);
/** The maximum nesting depth of the fields to test. A limit is needed because transactions are recursive. */
const MAX_DEPTH = 4;

/** Returns one call for each combination of method, request field (including nested fields) and wrong wire type. */
export function callsWithWrongWireTypes(): readonly BadCall[] {
  return METHODS.flatMap((method) =>
    encodeWithWrongTypes(method.input, 0).map((bytes) =>
      rawCall(pathOf(method), Buffer.from(bytes).toString("hex"), { isMessageIgnored: true }),
    ),
  );
}

function encodeWithWrongTypes(message: DescMessage, depth: number): readonly (readonly number[])[] {
  if (depth > MAX_DEPTH) return [];
  return message.fields.flatMap((field) => {
    const inner = field.message ? encodeWithWrongTypes(field.message, depth + 1) : [];
    const validTypes = validWireTypes(field);
    const wrong = [...SAMPLE_VALUES].filter(([type]) => !validTypes.includes(type));
    return [
      ...wrong.map(([type, value]) => [...varint(field.number * 8 + type), ...value]),
      ...inner.map((bytes) => [...varint(field.number * 8 + 2), ...varint(bytes.length), ...bytes]),
    ];
  });
}

/** Returns the wire types that are valid for a field. The API has no fixed-width numbers. */
function validWireTypes(field: DescField): readonly number[] {
  const isLengthDelimited =
    field.message !== undefined || field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES;
  if (isLengthDelimited) return [2];
  return field.fieldKind === "list" ? [0, 2] : [0];
}

function varint(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >> 7)];
}

const encodeOperation = (request: RequestOp["request"]): Uint8Array =>
  toBinary(RequestOpSchema, create(RequestOpSchema, { request }));
const put = (key: string, value = ""): Uint8Array =>
  encodeOperation({
    case: "requestPut",
    value: { ...create(KV.method.put.input), key: Buffer.from(key), value: Buffer.from(value) },
  });
const range = (key: string): Uint8Array =>
  encodeOperation({ case: "requestRange", value: { ...create(KV.method.range.input), key: Buffer.from(key) } });
const txn = (...operations: readonly Uint8Array[]): Uint8Array => {
  const bytes = Buffer.concat(operations);
  return Buffer.concat([Buffer.from([0x12, ...varint(bytes.length)]), bytes]);
};
const nestedTxnOp = (bytes: Uint8Array): Uint8Array =>
  Buffer.concat([Buffer.from([0x22, ...varint(bytes.length)]), bytes]);
const createWatchRequest = (key: string, watchId: bigint): Uint8Array =>
  toBinary(
    WatchRequestSchema,
    create(WatchRequestSchema, {
      requestUnion: { case: "createRequest", value: { key: Buffer.from(key), watchId } },
    }),
  );

/** Requests that set several members of a oneof, or the same member twice. Only the last one must take effect. */
export const REPEATED_ONEOFS: readonly BadCall[] = [
  { text: "a put twice in one operation", requests: [txn(put("x1", "one"), put("x2"))] },
  { text: "a put, then a range", requests: [txn(put("x3", "three"), range("x2"))] },
  { text: "a range, then a put", requests: [txn(range("x2"), put("x4"))] },
  { text: "two txns in one operation", requests: [txn(nestedTxnOp(txn(put("x5"))), nestedTxnOp(txn(put("x6"))))] },
  {
    text: "a put twice in an inner txn",
    requests: [txn(nestedTxnOp(txn(put("x7", "seven"), put("x8"))))],
  },
]
  .map((call): BadCall => ({ ...call, path: pathOf(KV.method.txn), output: KV.method.txn.output }))
  .concat({
    text: "two watches in one request",
    path: pathOf(Watch.method.watch),
    requests: [Buffer.concat([createWatchRequest("x1", 5n), createWatchRequest("x2", 0n)])],
    output: Watch.method.watch.output,
    responses: 1,
  });
