import { byteString } from "../../../lib/base/byte-string.ts";
import type { Slices } from "../../../lib/base/slices.ts";
import { isUnderPrefix, keyRange } from "../../mvcc/key-range.ts";
import { payloadBytes, putPayloadBytes } from "../../mvcc/record-codec.ts";
import type { TreeIndex } from "../../mvcc/tree-index.ts";
import type { PutRequest, RangeRequest } from "../../../lib/proto/gen/rpc_pb.js";
import type { AccountTable } from "../account-table.ts";
import type { Account } from "../account.ts";
import { totalByAccount, type Combine, type Operation, type SimpleOperation } from "../total-by-account.ts";

/** An upper estimate of the bytes that a key adds to a response, apart from its `payloadBytes`. */
const KEY_OVERHEAD_BYTES = 32;

type Keys = Pick<RangeRequest, "key" | "rangeEnd">;

/** What one request needs from one account. */
export interface Demand {
  readonly account: Account;
  /** Whether all keys of the request belong to the account. */
  readonly containsKeys: boolean;
  readonly writeBytes: number;
  /** The current size of the single keys that the request returns. It is set only if the account limits reads. */
  readonly knownReadBytes: number;
  /** Whether the request returns a range of keys, whose size is unknown until it has been read. */
  readonly isList: boolean;
  /** The most that the response can cost the account. It is 0 if the request returns no keys. */
  readonly maxReadBytes: number;
}

/** The state against which a request is measured. */
export interface DemandSources {
  readonly accounts: AccountTable;
  readonly index: Pick<TreeIndex, "get">;
  /** The account of the caller, if it has one. */
  readonly user: Account | undefined;
}

/**
 * Returns the demands of an operation on at most one key, or undefined for any other operation. Demands are in the order
 * in which a request passes their limits: the user first, and a prefix before the prefixes that contain it.
 */
export function simpleDemands(sources: DemandSources, operation: Operation): readonly Demand[] | undefined {
  if (operation.case === undefined) return sources.user ? [bareDemand(sources.user, 0)] : [];
  if (operation.case === "requestTxn") return undefined;
  return operation.case === "requestPut" || operation.value.rangeEnd.length === 0
    ? demandsOf(sources, operation)
    : undefined;
}

/** Returns the demands of any operation. It takes time slices, because ranges can overlap thousands of tenants. */
export function slicedDemands(sources: DemandSources, operation: Operation): Slices<readonly Demand[]> {
  const measure = (each: SimpleOperation): readonly Demand[] => demandsOf(sources, each);
  return totalByAccount({ measure, merge }, operation, sources.user && [bareDemand(sources.user, 0)]);
}

function demandsOf(sources: DemandSources, operation: SimpleOperation): readonly Demand[] {
  if (operation.case === "requestPut") return putDemands(sources, operation.value);
  const returnsKeys = operation.case === "requestRange" ? !operation.value.countOnly : operation.value.prevKv;
  return rangeDemands(sources, operation.value, returnsKeys);
}

function putDemands(sources: DemandSources, put: PutRequest): readonly Demand[] {
  // A put that keeps its value still stores that value again.
  const kept = put.ignoreValue ? sources.index.get(byteString(put.key)) : undefined;
  const writeBytes = Math.max(putPayloadBytes(put), kept ? payloadBytes(kept.newest()) : 0);
  if (!put.prevKv)
    return withUser(sources, sources.accounts.forKey(byteString(put.key))).map((each) => bareDemand(each, writeBytes));
  const reads = rangeDemands(sources, { key: put.key, rangeEnd: new Uint8Array() }, true);
  return reads.map((demand) => ({ ...demand, writeBytes }));
}

function rangeDemands(sources: DemandSources, { key, rangeEnd }: Keys, isRead: boolean): readonly Demand[] {
  const range = keyRange(key, rangeEnd);
  return withUser(sources, sources.accounts.forRange(range)).map((account) => {
    const containsKeys = range.isSingle || isUnderPrefix(range, account.prefix);
    const needsSize = isRead && range.isSingle && account.limits.readBytesPerSecond !== undefined;
    const history = needsSize ? sources.index.get(range.from) : undefined;
    // A list of the whole store must not cost a small tenant more than a list of its own keys.
    const maxReadBytes = containsKeys ? Infinity : account.bytes + account.keys * KEY_OVERHEAD_BYTES;
    return {
      account,
      containsKeys,
      writeBytes: 0,
      knownReadBytes: history ? payloadBytes(history.newest()) : 0,
      isList: isRead && !range.isSingle,
      maxReadBytes: isRead ? maxReadBytes : 0,
    };
  });
}

/** Returns the demand of a request that returns no keys. */
export function bareDemand(account: Account, writeBytes: number): Demand {
  return { account, containsKeys: true, writeBytes, knownReadBytes: 0, isList: false, maxReadBytes: 0 };
}

function withUser({ user }: DemandSources, accounts: readonly Account[]): readonly Account[] {
  return user ? [user, ...accounts] : accounts;
}

function merge(a: Demand, b: Demand, combine: Combine): Demand {
  return {
    account: a.account,
    containsKeys: a.containsKeys && b.containsKeys,
    writeBytes: combine(a.writeBytes, b.writeBytes),
    knownReadBytes: combine(a.knownReadBytes, b.knownReadBytes),
    isList: a.isList || b.isList,
    maxReadBytes: combine(a.maxReadBytes, b.maxReadBytes),
  };
}
