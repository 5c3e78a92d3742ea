import { create } from "@bufbuild/protobuf";
import { needsRecords } from "../../state/apply/compare.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { InternalRaftRequest } from "../../lib/proto/gen/raft_internal_pb.js";
import { RequestOpSchema, TxnRequestSchema, type RequestOp, type TxnRequest } from "../../lib/proto/gen/rpc_pb.js";
import type { RequestContext } from "../../member/tasks/proposals.ts";

/**
 * Reads the stored records that a write would need for its compares and its response, and rejects unless it gets them all.
 * A damaged member does this before it proposes, because the write can then still be refused without any effect.
 */
export async function readForWrite(node: Node, request: InternalRaftRequest, context: RequestContext): Promise<void> {
  const { put, deleteRange } = request;
  const success = [
    ...(put ? [{ request: { case: "requestPut", value: put } as const }] : []),
    ...(deleteRange ? [{ request: { case: "requestDeleteRange", value: deleteRange } as const }] : []),
  ];
  const txn = request.txn ?? create(TxnRequestSchema, { success });
  for (const range of readsToApply(txn))
    await node.read(node.machine.readTxn(create(TxnRequestSchema, { success: [range] })), context);
  try {
    await readForResponse(node, txn, context);
  } catch (error) {
    // Only the state at the write's place in the log decides whether a revision exists.
    if (!(error instanceof DomainError && ["compacted", "future-revision"].includes(error.fault))) throw error;
  }
}

/** Yields the ranges without which the entry cannot be applied. It covers every branch, because the state may still change. */
function* readsToApply({ compare, success, failure }: TxnRequest): Generator<RequestOp> {
  for (const { key, rangeEnd } of compare.filter(needsRecords)) yield rangeOf(key, rangeEnd);
  for (const { request } of [...success, ...failure]) {
    if (request.case === "requestTxn") yield* readsToApply(request.value);
    else if (request.case === "requestPut" && request.value.ignoreValue) yield rangeOf(request.value.key);
  }
}

/** Covers only the branch that the txn would take now. A write that replaces the damaged value must get through. */
async function readForResponse(node: Node, txn: TxnRequest, context: RequestContext): Promise<void> {
  const reads = { ...txn, success: txn.success.flatMap(readsOf), failure: txn.failure.flatMap(readsOf) };
  const isEmpty = reads.compare.length + reads.success.length + reads.failure.length === 0;
  const isSuccess = isEmpty || (await node.read(node.machine.readTxn(reads), context)).succeeded;
  for (const { request } of isSuccess ? txn.success : txn.failure)
    if (request.case === "requestTxn") await readForResponse(node, request.value, context);
}

/** Returns the range that reads the same records as an operation's response, if that has any. */
function readsOf(operation: RequestOp): readonly RequestOp[] {
  const { request } = operation;
  if (request.case === "requestRange") return [operation];
  if (request.case === "requestPut" && request.value.prevKv) return [rangeOf(request.value.key)];
  if (request.case === "requestDeleteRange" && request.value.prevKv)
    return [rangeOf(request.value.key, request.value.rangeEnd)];
  return [];
}

function rangeOf(key: Uint8Array, rangeEnd: Uint8Array = new Uint8Array()): RequestOp {
  return create(RequestOpSchema, { request: { case: "requestRange", value: { key, rangeEnd } } });
}
