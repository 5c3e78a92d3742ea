import { ScalarType, type DescMessage, type DescMethod, type DescService } from "@bufbuild/protobuf";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "../../../server/proto/gen/rpc_pb.js";
import { Election } from "../../../server/proto/gen/v3election_pb.js";
import { Lock } from "../../../server/proto/gen/v3lock_pb.js";
import { bad, type BadCall } from "./bad-call.ts";

/** Numbers that no enum of etcd has. */
const UNKNOWN_VALUES = [7, 99, -1];
/** Txns within txns are followed so far. */
const MAX_DEPTH = 6;
const SERVICES: readonly DescService[] = [KV, Watch, Lease, Cluster, Maintenance, Auth, Lock, Election];
/** All that clients can call, but for what came with etcd 3.7. */
export const METHODS: readonly DescMethod[] = SERVICES.flatMap(({ methods }) => methods).filter(
  (method) => method !== KV.method.rangeStream,
);

type Fields = Readonly<Record<string, unknown>>;

/** A call for each method, each field of its request that is an enum, and each number. */
export function callsWithUnknownEnums(): readonly BadCall[] {
  return METHODS.flatMap((method) =>
    UNKNOWN_VALUES.flatMap((value) => requestsWith(method.input, value, 0)).map((request) => {
      const responses = method.methodKind === "unary" ? {} : { responses: 1 };
      return bad(method, request, responses);
    }),
  );
}

/** A message for each place that an enum has in it, with the number there, and a key and a name where they are needed. */
function requestsWith(message: DescMessage, value: number, depth: number): readonly Fields[] {
  if (depth > MAX_DEPTH) return [];
  const common: Record<string, unknown> = {};
  for (const field of message.fields) {
    if (field.fieldKind !== "scalar") continue;
    if (field.scalar === ScalarType.BYTES && field.localName === "key") common["key"] = Buffer.from("a");
    if (field.scalar === ScalarType.STRING && field.localName === "name") common["name"] = "a";
  }
  return message.fields.flatMap((field): Fields[] => {
    const isList = field.fieldKind === "list";
    const inner = field.message ? requestsWith(field.message, value, depth + 1) : field.enum ? [value] : [];
    return inner.map((element) => {
      const fieldValue = isList ? [element] : element;
      if (field.oneof === undefined) return { ...common, [field.localName]: fieldValue };
      return { ...common, [field.oneof.localName]: { case: field.localName, value: fieldValue } };
    });
  });
}
