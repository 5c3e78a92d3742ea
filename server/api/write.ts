import { create, isMessage } from "@bufbuild/protobuf";
import type { ResponseMessage } from "../apply/outcome.ts";
import type { Caller } from "../auth/caller.ts";
import { DomainError } from "../base/domain-error.ts";
import type { Node } from "../node/node.ts";
import type { Asker } from "../replica/proposals.ts";
import type { Command } from "../replica/command.ts";
import { InternalRaftRequestSchema, type InternalRaftRequest } from "../proto/gen/raft_internal_pb.js";
import { PutRequestSchema, TxnRequestSchema } from "../proto/gen/rpc_pb.js";
import type { CallContext } from "../rpc/service.ts";
import type { Access } from "./access.ts";
import { completed } from "./header.ts";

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

/** Proposes a command as `caller` and waits for its response. As in etcd, the quota is checked before proposing. */
export async function writeAs<T extends ResponseMessage>(
  node: Node,
  caller: Caller | undefined,
  asker: Asker,
  command: Command,
): Promise<T> {
  const checking = node.checkQuota(requestOf(command));
  if (checking) await checking;
  const { fault, response } = await node.propose(command, caller, asker);
  if (fault !== undefined) throw new DomainError(fault);
  if (!response) throw new Error("invariant violated: a client's request has a response");
  const owed = new Owed(asker);
  const made = node.resolve(response, owed);
  return completed(node, (made instanceof Promise ? await made : made) as T, owed);
}

/** The request context of a write that has been applied. Its response is owed, so it never waits for memory. */
class Owed implements Asker {
  readonly isDone = true;
  readonly #asker: Asker;

  constructor(asker: Asker) {
    this.#asker = asker;
  }

  get isCancelled(): boolean {
    return this.#asker.isCancelled;
  }

  get consumer(): Asker["consumer"] {
    return this.#asker.consumer;
  }
}

/**
 * Converts a command to the state machine's request type. Puts and txns, the common case, skip the generic `create`.
 */
function requestOf(command: Command): InternalRaftRequest {
  const { put, txn } = command;
  if (isMessage(put, PutRequestSchema)) return { $typeName: "etcdserverpb.InternalRaftRequest", ID: 0n, put };
  if (isMessage(txn, TxnRequestSchema)) return { $typeName: "etcdserverpb.InternalRaftRequest", ID: 0n, txn };
  return create(InternalRaftRequestSchema, command);
}
