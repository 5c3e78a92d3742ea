import { byteString } from "../../lib/base/byte-string.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { payloadBytes, putPayloadBytes } from "../mvcc/record-codec.ts";
import type { TreeIndex } from "../mvcc/tree-index.ts";
import type { PutRequest, TxnRequest } from "../../lib/proto/gen/rpc_pb.js";
import type { AccountTable } from "./account-table.ts";
import type { Account } from "./account.ts";
import { totalByAccount, type Combine, type SimpleOperation } from "./total-by-account.ts";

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
 * Returns a transaction's growth for each account that has a quota. Deletions and smaller values offset nothing, because
 * concurrent transactions could all claim the same space.
 */
export function txnGrowth(sources: GrowthSources, txn: TxnRequest): Slices<readonly Growth[]> {
  const measure = (operation: SimpleOperation): readonly Growth[] =>
    operation.case === "requestPut" ? putGrowth(sources, operation.value) : NO_GROWTH;
  return totalByAccount({ measure, merge }, { case: "requestTxn", value: txn });
}

function merge(a: Growth, b: Growth, combine: Combine): Growth {
  return { account: a.account, keys: combine(a.keys, b.keys), bytes: combine(a.bytes, b.bytes) };
}

function hasQuota({ limits }: Account): boolean {
  return limits.bytes !== undefined || limits.keys !== undefined;
}
