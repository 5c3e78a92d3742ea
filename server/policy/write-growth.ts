import { byteString } from "../base/byte-string.ts";
import { keyUnits, Pace } from "../base/pace.ts";
import type { Slices } from "../base/slices.ts";
import { payloadBytes, putPayloadBytes } from "../mvcc/record-codec.ts";
import type { TreeIndex } from "../mvcc/tree-index.ts";
import type { PutRequest, RequestOp, TxnRequest } from "../proto/gen/rpc_pb.js";
import type { AccountTable } from "./account-table.ts";
import type { Account } from "./account.ts";

/** The most that a write can add to an account. */
export interface Growth {
  readonly account: Account;
  readonly keys: number;
  readonly bytes: number;
}

/** The state against which a write is measured. */
export interface GrowthSources {
  readonly accounts: AccountTable;
  /** Without the index, every put counts as a new key, which is a cheap upper bound. */
  readonly index?: TreeIndex;
}

type GrowthByAccount = Map<Account, Growth>;

const NO_GROWTH: readonly Growth[] = [];

/** Returns a put's growth for each account that has a quota. */
export function putGrowth({ accounts, index }: GrowthSources, put: PutRequest): readonly Growth[] {
  // Such a put keeps the value, and fails if the key does not exist.
  if (put.ignoreValue) return NO_GROWTH;
  const key = byteString(put.key);
  const matching = accounts.forKey(key);
  const limited = matching.every(hasQuota) ? matching : matching.filter(hasQuota);
  if (limited.length === 0) return NO_GROWTH;
  const history = index?.get(key);
  const keys = history?.isAlive ? 0 : 1;
  const bytes = Math.max(0, putPayloadBytes(put) - (history ? payloadBytes(history.newest()) : 0));
  return keys === 0 && bytes === 0 ? NO_GROWTH : limited.map((account) => ({ account, keys, bytes }));
}

/**
 * Returns a transaction's growth for each account that has a quota. The branch that could grow more counts, because
 * the comparisons are evaluated only when the entry is applied. Deletions and smaller values offset nothing,
 * because concurrent transactions could all claim the same space.
 */
export function* txnGrowth(sources: GrowthSources, txn: TxnRequest): Slices<readonly Growth[]> {
  return [...(yield* largerBranch(sources, txn, new Pace())).values()];
}

function* largerBranch(sources: GrowthSources, txn: TxnRequest, pace: Pace): Slices<GrowthByAccount> {
  const larger: GrowthByAccount = new Map();
  for (const branch of [txn.success, txn.failure]) {
    for (const { account, keys, bytes } of (yield* branchGrowth(sources, branch, pace)).values()) {
      const other = larger.get(account) ?? { keys: 0, bytes: 0 };
      larger.set(account, { account, keys: Math.max(keys, other.keys), bytes: Math.max(bytes, other.bytes) });
    }
  }
  return larger;
}

function* branchGrowth(sources: GrowthSources, branch: readonly RequestOp[], pace: Pace): Slices<GrowthByAccount> {
  const total: GrowthByAccount = new Map();
  for (const { request } of branch) {
    if (request.case === "requestPut") addGrowth(total, putGrowth(sources, request.value));
    else if (request.case === "requestTxn")
      addGrowth(total, (yield* largerBranch(sources, request.value, pace)).values());
    if (pace.shouldYield(request.case === "requestPut" ? keyUnits(request.value.key.length) : 1)) yield;
  }
  return total;
}

function addGrowth(total: GrowthByAccount, additions: Iterable<Growth>): void {
  for (const growth of additions) {
    const { account, keys, bytes } = growth;
    const sum = total.get(account);
    total.set(account, sum ? { account, keys: sum.keys + keys, bytes: sum.bytes + bytes } : growth);
  }
}

function hasQuota({ limits }: Account): boolean {
  return limits.bytes !== undefined || limits.keys !== undefined;
}
