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
 * Brings a command through the log on behalf of whoever calls. Whether the caller may is decided when the command is
 * applied; only who does not say who it is gets no further than here, so that the log is not everybody's to fill.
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

/** Proposes a command and waits for its answer; quota is looked at before, as etcd does. */
export async function writeAs<T extends ResponseMessage>(
  node: Node,
  caller: Caller | undefined,
  asker: Asker,
  command: Command,
): Promise<T> {
  if (!node.quotaAllows(requestOf(command))) {
    node.raiseNoSpace();
    throw new DomainError("no-space");
  }
  const { fault, response } = await node.propose(command, caller, asker);
  if (fault !== undefined) throw new DomainError(fault);
  if (!response) throw new Error("invariant violated: a client's request has an answer");
  const owed = new Owed(asker);
  const made = node.resolve(response, owed);
  return completed(node, (made instanceof Promise ? await made : made) as T, owed);
}

/** Whoever has asked for what is done by now. */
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

/** The command as the state machine knows it; puts and transactions, which are most of what there is, need no codec for that. */
function requestOf(command: Command): InternalRaftRequest {
  const { put, txn } = command;
  if (isMessage(put, PutRequestSchema)) return { $typeName: "etcdserverpb.InternalRaftRequest", ID: 0n, put };
  if (isMessage(txn, TxnRequestSchema)) return { $typeName: "etcdserverpb.InternalRaftRequest", ID: 0n, txn };
  return create(InternalRaftRequestSchema, command);
}
