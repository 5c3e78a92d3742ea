import type { ResponseMessage } from "../../../state/apply/outcome.ts";
import { ANONYMOUS_CALLER, type Caller } from "../../../state/auth/caller.ts";
import { must } from "../../../lib/base/assert.ts";
import type { DomainError } from "../../../lib/base/domain-error.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { ActivePolicy } from "../../../state/policy/active-policy.ts";
import { findExcess, fitsEasily, refuseExcess, reserveGrowth } from "../../../state/policy/quota.ts";
import type { Operation } from "../../../state/policy/total-by-account.ts";
import { putGrowth, txnGrowth, type Growth, type GrowthSources } from "../../../state/policy/write-growth.ts";
import type { PutRequest, TxnRequest } from "../../../lib/proto/gen/rpc_pb.js";
import type { CallContext } from "../../../lib/rpc/service.ts";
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

interface Write {
  readonly sources: QuotaSources;
  readonly call: CallContext;
  readonly command: GrowingCommand;
  readonly caller: Caller | undefined;
}

/** Like `write`, but fails with "quota-exceeded" if the write would exceed a quota of the member's policy. */
export function writeWithinQuota<T extends ResponseMessage>(
  sources: QuotaSources,
  call: CallContext,
  command: GrowingCommand,
): Promise<T> {
  const { access } = sources;
  if (!access.isEnabled) return writeByEstimate<T>({ sources, call, command, caller: undefined });
  return access.requireCaller(call).then((caller) => writeByEstimate<T>({ sources, call, command, caller }));
}

/** Admits a write of a tenant that is far from its quotas, without a lookup in the key index. */
function writeByEstimate<T extends ResponseMessage>(write: Write): Promise<T> {
  const { sources, call, command, caller } = write;
  const { node, policy } = sources;
  if (isExempt(node, call, caller ?? ANONYMOUS_CALLER)) return writeAs<T>(node, caller, call, command);
  // A caller without permission must neither learn nor reserve another tenant's quota, nor create an account.
  if (findDenial(write)) return writeExactly<T>(write);
  const estimate = measureGrowth(write, { accounts: policy.accounts });
  if (estimate instanceof Promise) return estimate.then(() => writeExactly<T>(write));
  return fitsEasily(estimate) ? writeReserved<T>(write, estimate) : writeExactly<T>(write);
}

/** The member catches up before it refuses, because the client may just have deleted keys through another member. */
async function writeExactly<T extends ResponseMessage>(write: Write, hasCaughtUp = false): Promise<T> {
  const { node, policy } = write.sources;
  const denial = findDenial(write);
  const growths = denial
    ? []
    : await measureGrowth(write, { accounts: policy.accounts, index: node.machine.mvcc.index });
  const excess = findExcess(growths);
  if (!denial && !excess) return writeReserved<T>(write, growths);
  if (hasCaughtUp) throw denial ?? refuseExcess(must(excess));
  await node.linearizable(write.call);
  return writeExactly<T>(write, true);
}

function writeReserved<T extends ResponseMessage>(write: Write, growths: readonly Growth[]): Promise<T> {
  const release = reserveGrowth(growths);
  const response = writeAs<T>(write.sources.node, write.caller, write.call, write.command);
  response.then(release, release);
  return response;
}

function measureGrowth(
  { sources, call, command }: Write,
  state: GrowthSources,
): readonly Growth[] | Promise<readonly Growth[]> {
  return "put" in command ? putGrowth(state, command.put) : sources.node.read(txnGrowth(state, command.txn), call);
}

function findDenial({ sources, call, command, caller }: Write): DomainError | undefined {
  if (!caller) return undefined;
  const operation: Operation =
    "put" in command ? { case: "requestPut", value: command.put } : { case: "requestTxn", value: command.txn };
  return sources.access.findDenial(call, caller, operation);
}
