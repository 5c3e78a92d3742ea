import { checkPutPermitted, checkTxnPermitted } from "../../apply/key-permissions.ts";
import type { ResponseMessage } from "../../apply/outcome.ts";
import { ANONYMOUS_CALLER, type Caller } from "../../auth/caller.ts";
import { DomainError } from "../../base/domain-error.ts";
import type { Node } from "../../node/node.ts";
import type { ActivePolicy } from "../../policy/active-policy.ts";
import { findExcess, refuseExcess, reserveGrowth } from "../../policy/quota.ts";
import { putGrowth, txnGrowth, type Growth } from "../../policy/write-growth.ts";
import type { PutRequest, TxnRequest } from "../../proto/gen/rpc_pb.js";
import type { CallContext } from "../../rpc/service.ts";
import type { Access } from "../access.ts";
import { writeAs } from "../write.ts";
import { isExempt } from "./is-exempt.ts";

/** A write that can add keys or bytes. */
export type GrowingCommand = { readonly put: PutRequest } | { readonly txn: TxnRequest };

export interface QuotaSources {
  readonly node: Node;
  readonly access: Access;
  readonly policy: ActivePolicy;
}

/**
 * Like `write`, but fails with "quota-exceeded" if the write would exceed a quota of the member's policy. The member
 * catches up before it refuses, because the client may just have deleted keys through another member.
 */
export async function writeWithinQuota<T extends ResponseMessage>(
  sources: QuotaSources,
  call: CallContext,
  command: GrowingCommand,
): Promise<T> {
  const { node, access } = sources;
  const caller = access.isEnabled ? await access.requireCaller(call) : undefined;
  if (isExempt(node, call, caller ?? ANONYMOUS_CALLER)) return writeAs<T>(node, caller, call, command);
  for (let hasCaughtUp = false; ; hasCaughtUp = true) {
    // A caller without permission must neither learn nor reserve another tenant's quota, nor create an account.
    const denial = caller && findDenial(node, caller, command);
    const measured = denial ? [] : measureGrowth(sources, call, command);
    const growths = measured instanceof Promise ? await measured : measured;
    const excess = findExcess(growths);
    if (hasCaughtUp && denial) throw denial;
    if (hasCaughtUp && excess) throw refuseExcess(excess);
    if (denial ?? excess) {
      await node.linearizable();
      continue;
    }
    const release = reserveGrowth(growths);
    try {
      return await writeAs<T>(node, caller, call, command);
    } finally {
      release();
    }
  }
}

function measureGrowth(
  { node, policy }: QuotaSources,
  call: CallContext,
  command: GrowingCommand,
): readonly Growth[] | Promise<readonly Growth[]> {
  const state = { accounts: policy.accounts, index: node.machine.mvcc.index };
  return "put" in command ? putGrowth(state, command.put) : node.read(txnGrowth(state, command.txn), call);
}

function findDenial({ machine }: Node, caller: Caller, command: GrowingCommand): DomainError | undefined {
  try {
    if ("put" in command) checkPutPermitted(machine, caller, command.put);
    else checkTxnPermitted(machine, caller, command.txn);
    return undefined;
  } catch (error) {
    if (error instanceof DomainError) return error;
    throw error;
  }
}
