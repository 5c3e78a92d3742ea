import { create, isMessage } from "@bufbuild/protobuf";
import type { ResponseMessage } from "../../state/apply/outcome.ts";
import type { Caller } from "../../state/auth/caller.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { Deferred } from "../../state/mvcc/deferred.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { Command } from "../../member/tasks/command.ts";
import { InternalRaftRequestSchema, type InternalRaftRequest } from "../../lib/proto/gen/raft_internal_pb.js";
import { PutRequestSchema, TxnRequestSchema } from "../../lib/proto/gen/rpc_pb.js";
import { changeCountOf } from "../../lib/rpc/call-audit.ts";
import type { CallContext } from "../../lib/rpc/service.ts";
import type { Access } from "./access.ts";
import { finalizeResponse } from "./header.ts";
import { readForWrite } from "./read-for-write.ts";

/**
 * Replicates a client's command through the Raft log and returns its response. Permissions are checked when the command
 * is applied. If auth is enabled, unauthenticated requests are rejected here, so that they cannot fill the log.
 */
export function write<T extends ResponseMessage>(
  node: Node,
  access: Access,
  call: CallContext,
  command: Command,
): Promise<T> {
  if (!access.isEnabled) return writeAs<T>(node, undefined, call, command);
  return access.requireCaller(call).then((caller) => writeAs<T>(node, caller, call, command));
}

/**
 * Proposes a command as `caller` and waits for its response. As in etcd, the quota is checked before proposing. If the
 * command changes keys but its response cannot be built, the error says so, because the client must not repeat it.
 */
export async function writeAs<T extends ResponseMessage>(
  node: Node,
  caller: Caller | undefined,
  context: CallContext,
  command: Command,
): Promise<T> {
  const quotaCheck = node.checkQuota(toRaftRequest(command));
  if (quotaCheck) await quotaCheck;
  if (node.isDamaged) await readForWrite(node, toRaftRequest(command), context);
  const { audit } = context;
  audit?.onProposed();
  const outcome = await node.propose(command, caller, context);
  audit?.onApplied(outcome);
  const { fault, response } = outcome;
  if (fault !== undefined) throw new DomainError(fault);
  if (!response) throw new Error("invariant violated: a client's request has a response");
  return respond(node, response as Deferred<T>, context, changeCountOf(outcome) > 0 ? outcome.revision : undefined);
}

/**
 * Builds the response of an applied command. It may wait for memory, so it must not keep the outcome: the changes of a
 * tiny request can hold megabytes of stored values.
 */
function respond<T extends ResponseMessage>(
  node: Node,
  response: Deferred<T>,
  context: CallContext,
  changedAt: Revision | undefined,
): T | Promise<T> {
  const fail = (error: unknown): never => {
    // A canceled call has no client left to tell.
    if (!(error instanceof DomainError) || error.fault === "canceled" || changedAt === undefined) throw error;
    const applied = `(the write was applied, at revision ${String(changedAt)})`;
    throw new DomainError(error.fault, { cause: error, detail: `${error.detail ?? ""} ${applied}`.trimStart() });
  };
  try {
    const resolved = node.resolve(response, context);
    const finalized =
      resolved instanceof Promise
        ? resolved.then((ready) => finalizeResponse(node, ready, context))
        : finalizeResponse(node, resolved, context);
    return finalized instanceof Promise ? finalized.catch(fail) : finalized;
  } catch (error) {
    return fail(error);
  }
}

/**
 * Converts a command to the state machine's request type. Puts and txns, the common case, skip the generic `create`.
 */
function toRaftRequest(command: Command): InternalRaftRequest {
  const { put, txn } = command;
  if (isMessage(put, PutRequestSchema)) return { $typeName: "etcdserverpb.InternalRaftRequest", ID: 0n, put };
  if (isMessage(txn, TxnRequestSchema)) return { $typeName: "etcdserverpb.InternalRaftRequest", ID: 0n, txn };
  return create(InternalRaftRequestSchema, command);
}
