import { byteString, type ByteString } from "../../lib/base/byte-string.ts";
import { prefixLength } from "../../lib/base/prefix-length.ts";
import type { RequestOp, TxnRequest, TxnResponse } from "../../lib/proto/gen/rpc_pb.js";
import type { CallRecord } from "../../lib/rpc/call-record.ts";
import { MAX_NAME_LENGTH, type KeyOperation } from "./load.ts";

const DOT = 0x2e;
const OPERATIONS: Readonly<Record<string, RequestOp["request"]["case"]>> = {
  Range: "requestRange",
  RangeStream: "requestRange",
  Put: "requestPut",
  DeleteRange: "requestDeleteRange",
  Txn: "requestTxn",
};

/** One operation of a call. It never refers to a value. */
export interface TouchedKey {
  readonly operation: KeyOperation;
  readonly key: ByteString;
  readonly prefix: ByteString;
  /** The size of the written value, or the operation's part of the response. */
  readonly bytes: number;
  /** The number of the call's operations for which this one stands. */
  readonly count: number;
}

/**
 * Returns one operation of a call, so that a large transaction costs no more than a put. `position` chooses it, and is at
 * least 0 and less than 1.
 */
export function touchedKey(call: CallRecord, position: number): TouchedKey | undefined {
  if (call.request === undefined) return undefined;
  let operation = { case: OPERATIONS[call.method.name], value: call.request } as RequestOp["request"] | undefined;
  let count = 1;
  for (
    let response = call.response as TxnResponse | undefined;
    operation?.case === "requestTxn";
    response = undefined
  ) {
    const branch = branchOf(operation.value, response);
    count *= branch.length;
    operation = branch[Math.floor(position * branch.length)]?.request;
  }
  if (operation?.case === undefined) return undefined;
  const bytes = operation.value.key.subarray(0, MAX_NAME_LENGTH);
  const names = { key: byteString(bytes), prefix: byteString(bytes.subarray(0, groupLength(bytes))), count };
  if (operation.case === "requestPut") return { ...names, operation: "write", bytes: operation.value.value.length };
  if (operation.case === "requestDeleteRange") return { ...names, operation: "write", bytes: 0 };
  const isList = operation.value.rangeEnd.length > 0;
  return { ...names, operation: isList ? "list" : "read", bytes: call.responseBytes / count };
}

/** A failed call has no response, and that of a nested transaction is already encoded. */
function branchOf({ success, failure }: TxnRequest, response: TxnResponse | undefined): readonly RequestOp[] {
  return (response?.succeeded ?? success.length > 0) ? success : failure;
}

/** A group has two segments, such as /registry/events/. Kubernetes puts an API group, which has a dot, before some resources. */
function groupLength(key: Uint8Array): number {
  const length = prefixLength(key, 0, 2);
  return key.subarray(prefixLength(key, 0, 1), length).includes(DOT) ? prefixLength(key, 0, 3) : length;
}
