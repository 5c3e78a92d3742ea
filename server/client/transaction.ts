import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  type CompareSchema,
  type RequestOpSchema,
} from "../lib/proto/gen/rpc_pb.js";
import { encodeText } from "./text-bytes.ts";

/**
 * A condition of a transaction. It tests whether a key exists, has a given value, or was last modified at a given
 * revision.
 */
export type Condition =
  | { readonly key: string; readonly exists: boolean }
  | { readonly key: string; readonly value: string | Uint8Array }
  /** Holds if the key has not changed since you read the entry with this `modRevision`. */
  | { readonly key: string; readonly modRevision: number };

/** An operation of a transaction: put, delete or get one key, or delete all keys under a prefix. */
export type Operation =
  | { readonly put: string; readonly value: string | Uint8Array; readonly leaseId?: bigint }
  | { readonly delete: string }
  | { readonly deleteUnder: string }
  | { readonly get: string };

/**
 * An atomic transaction, whose writes share one revision. If all conditions in `when` hold, it runs the operations in
 * `do`. If not, it runs those in `otherwise`.
 */
export interface Transaction {
  /** The conditions, all of which must hold. Without conditions, `do` always runs. */
  readonly when?: readonly Condition[];
  readonly do?: readonly Operation[];
  readonly otherwise?: readonly Operation[];
}

/** Converts the keys and prefixes of a key space to the bytes that are sent to the server. */
export interface KeyEncoder {
  readonly encodeKey: (key: string) => Uint8Array;
  readonly prefixRange: (prefix: string) => { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
}

/** Converts a condition to etcd's Compare message. */
export function toCompare(condition: Condition, { encodeKey }: KeyEncoder): MessageInitShape<typeof CompareSchema> {
  const key = encodeKey(condition.key);
  if ("exists" in condition) {
    const result = condition.exists ? Result.GREATER : Result.EQUAL;
    return { key, result, target: Target.CREATE, targetUnion: { case: "createRevision", value: 0n } };
  }
  if ("modRevision" in condition) {
    const value = BigInt(condition.modRevision);
    return { key, result: Result.EQUAL, target: Target.MOD, targetUnion: { case: "modRevision", value } };
  }
  const value = valueBytes(condition.value);
  return { key, result: Result.EQUAL, target: Target.VALUE, targetUnion: { case: "value", value } };
}

/** Converts an operation to etcd's RequestOp message. */
export function toRequestOp(operation: Operation, keyEncoder: KeyEncoder): MessageInitShape<typeof RequestOpSchema> {
  const { encodeKey, prefixRange } = keyEncoder;
  if ("put" in operation) {
    const { put, value, leaseId = 0n } = operation;
    const request = { key: encodeKey(put), value: valueBytes(value), lease: leaseId };
    return { request: { case: "requestPut", value: request } };
  }
  if ("delete" in operation) {
    return { request: { case: "requestDeleteRange", value: { key: encodeKey(operation.delete) } } };
  }
  if ("deleteUnder" in operation) {
    return { request: { case: "requestDeleteRange", value: prefixRange(operation.deleteUnder) } };
  }
  return { request: { case: "requestRange", value: { key: encodeKey(operation.get) } } };
}

/** Encodes a string as UTF-8, and returns bytes unchanged. */
export function valueBytes(value: string | Uint8Array): Uint8Array {
  return typeof value === "string" ? encodeText(value) : value;
}
