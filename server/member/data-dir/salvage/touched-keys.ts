import type { Operation } from "../../../state/apply/operation.ts";
import { keyRange, type KeyRange } from "../../../state/mvcc/key-range.ts";
import type { DeleteRangeRequest, PutRequest, TxnRequest } from "../../../lib/proto/gen/rpc_pb.js";

/** The keys that decide an entry's effect, and the keys that it may change, whichever branches it takes. */
export interface TouchedKeys {
  readonly compared: KeyRange[];
  readonly written: KeyRange[];
}

/** Returns the keys that a put, a deletion or a transaction touches. Other operations name no keys. */
export function touchedKeys(operation: Operation): TouchedKeys {
  const keys: TouchedKeys = { compared: [], written: [] };
  if (operation.kind === "put" || operation.kind === "delete-range") addWrite(keys, operation.request);
  else if (operation.kind === "txn") addTxn(keys, operation.request);
  return keys;
}

function addTxn(keys: TouchedKeys, { compare, success, failure }: TxnRequest): void {
  for (const { key, rangeEnd } of compare) keys.compared.push(keyRange(key, rangeEnd));
  for (const { request } of [...success, ...failure]) {
    if (request.case === "requestPut" || request.case === "requestDeleteRange") addWrite(keys, request.value);
    else if (request.case === "requestTxn") addTxn(keys, request.value);
  }
}

function addWrite(keys: TouchedKeys, request: PutRequest | DeleteRangeRequest): void {
  keys.written.push(keyRange(request.key, "rangeEnd" in request ? request.rangeEnd : new Uint8Array()));
}
