import type { PutRequest, RequestOp, ResponseOp, TxnRequest } from "../../../lib/proto/gen/rpc_pb.js";
import { NO_END, type KeyInterval } from "./key-namespace.ts";

/** A key or a range of keys that an operation may change. */
export interface ChangedKeys extends KeyInterval {
  /** The put that changes the key, or undefined for a delete. */
  readonly put: PutRequest | undefined;
}

/** A completed change of one key. `put` is undefined for a delete. */
export interface KeyChange {
  readonly key: Uint8Array;
  readonly revision: bigint;
  readonly put: PutRequest | undefined;
}

/** Returns all keys that the operations may change, including both branches of nested transactions. */
export function changedKeys(operations: readonly RequestOp[]): readonly ChangedKeys[] {
  return operations.flatMap(({ request }): readonly ChangedKeys[] => {
    switch (request.case) {
      case "requestPut":
        return [{ key: request.value.key, rangeEnd: NO_END, put: request.value }];
      case "requestDeleteRange":
        return [{ key: request.value.key, rangeEnd: request.value.rangeEnd, put: undefined }];
      case "requestTxn":
        return changedByTxn(request.value);
      case "requestRange":
      case undefined:
        return [];
    }
  });
}

/** Returns all keys that a transaction may change. The result is empty for a read-only transaction. */
export function changedByTxn({ success, failure }: TxnRequest): readonly ChangedKeys[] {
  return changedKeys([...success, ...failure]);
}

/**
 * Returns the single-key changes that took effect, according to the operations' responses. Range deletes are omitted.
 */
export function keyChanges(
  operations: readonly RequestOp[],
  responses: readonly ResponseOp[],
  revision: bigint,
): readonly KeyChange[] {
  return operations.flatMap(({ request }, index): readonly KeyChange[] => {
    const response = responses[index]?.response;
    if (request.case === "requestPut") return [{ key: request.value.key, revision, put: request.value }];
    if (request.case === "requestDeleteRange" && response?.case === "responseDeleteRange") {
      // A delete that removes nothing has no revision of its own, so it cannot be ordered among the other changes.
      const isChange = request.value.rangeEnd.length === 0 && response.value.deleted > 0n;
      return isChange ? [{ key: request.value.key, revision, put: undefined }] : [];
    }
    if (request.case === "requestTxn" && response?.case === "responseTxn") {
      const { success, failure } = request.value;
      return keyChanges(response.value.succeeded ? success : failure, response.value.responses, revision);
    }
    return [];
  });
}
