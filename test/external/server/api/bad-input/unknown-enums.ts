import { ScalarType, type DescMessage, type DescMethod, type DescService } from "@bufbuild/protobuf";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { Election } from "#/server/lib/proto/gen/v3election_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import { badCall, type BadCall } from "./bad-call.ts";

/** Values that are not defined in any of etcd's enums. */
const UNKNOWN_VALUES = [7, 99, -1];
/** The maximum nesting depth to search for enum fields. A limit is needed because transactions are recursive. */
const MAX_DEPTH = 6;
const SERVICES: readonly DescService[] = [KV, Watch, Lease, Cluster, Maintenance, Auth, Lock, Election];
/** All methods that clients can call, except RangeStream, which etcd 3.7 added. */
export const METHODS: readonly DescMethod[] = SERVICES.flatMap(({ methods }) => methods).filter(
  (method) => method !== KV.method.rangeStream,
);

type Fields = Readonly<Record<string, unknown>>;

/** Returns one call for each combination of method, enum field and unknown value. */
export function callsWithUnknownEnums(): readonly BadCall[] {
  return METHODS.flatMap((method) =>
    UNKNOWN_VALUES.flatMap((value) => requestsWithEnumValue(method.input, value, 0)).map((request) => {
      const responses = method.methodKind === "unary" ? {} : { responses: 1 };
      return badCall(method, request, responses);
    }),
  );
}

/**
 * Returns one message for each enum field, including nested fields up to `MAX_DEPTH`, with that field set to `value`.
 * Fills in `key` and `name` where the message has them.
 */
function requestsWithEnumValue(message: DescMessage, value: number, depth: number): readonly Fields[] {
  if (depth > MAX_DEPTH) return [];
  const common: Record<string, unknown> = {};
  for (const field of message.fields) {
    if (field.fieldKind !== "scalar") continue;
    if (field.scalar === ScalarType.BYTES && field.localName === "key") common["key"] = Buffer.from("a");
    if (field.scalar === ScalarType.STRING && field.localName === "name") common["name"] = "a";
  }
  return message.fields.flatMap((field): Fields[] => {
    const isList = field.fieldKind === "list";
    const inner = field.message ? requestsWithEnumValue(field.message, value, depth + 1) : field.enum ? [value] : [];
    return inner.map((element) => {
      const fieldValue = isList ? [element] : element;
      if (field.oneof === undefined) return { ...common, [field.localName]: fieldValue };
      return { ...common, [field.oneof.localName]: { case: field.localName, value: fieldValue } };
    });
  });
}
