import { byteString } from "../../base/byte-string.ts";
import { keyUnits, Pace } from "../../base/pace.ts";
import type { Slices } from "../../base/slices.ts";
import { keyRange, type KeyRange } from "../../mvcc/key-range.ts";
import { payloadBytes, putPayloadBytes } from "../../mvcc/record-codec.ts";
import type { TreeIndex } from "../../mvcc/tree-index.ts";
import type { PutRequest, RangeRequest, RequestOp, TxnRequest } from "../../proto/gen/rpc_pb.js";
import type { AccountTable } from "../account-table.ts";
import type { Account } from "../account.ts";

/** An upper estimate of the bytes that a key adds to a response, apart from its `payloadBytes`. */
const KEY_OVERHEAD_BYTES = 32;
/** The units of work for finding the accounts of a range, which may visit every tenant. */
const RANGE_UNITS = 50;

type Keys = Pick<RangeRequest, "key" | "rangeEnd">;

/** What a request does with keys. The case is undefined for a request that names no key. */
export type Operation =
  | Exclude<RequestOp["request"], { readonly case: "requestRange" }>
  | { readonly case: "requestRange"; readonly value: Keys & Pick<RangeRequest, "countOnly"> };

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

type DemandByAccount = Map<Account, Demand>;

/**
 * Returns the demands of an operation on at most one key, or undefined for any other operation. Demands are in the order
 * in which a request passes their limits: the user first, and a prefix before the prefixes that contain it.
 */
export function simpleDemands(sources: DemandSources, operation: Operation): readonly Demand[] | undefined {
  if (operation.case === undefined) return sources.user ? [bareDemand(sources.user, 0)] : [];
  if (operation.case === "requestPut") return putDemands(sources, operation.value);
  if (operation.case === "requestTxn" || operation.value.rangeEnd.length > 0) return undefined;
  return rangeDemands(sources, operation.value, returnsKeys(operation));
}

/** Returns the demands of any operation. It takes time slices, because ranges can overlap thousands of tenants. */
export function* slicedDemands(sources: DemandSources, operation: Operation): Slices<readonly Demand[]> {
  const total: DemandByAccount = new Map();
  if (sources.user) total.set(sources.user, bareDemand(sources.user, 0));
  yield* addOperation(total, sources, operation, new Pace());
  return [...total.values()];
}

function* addOperation(total: DemandByAccount, sources: DemandSources, operation: Operation, pace: Pace): Slices<void> {
  if (operation.case === undefined) return;
  if (operation.case === "requestTxn") return yield* addTxn(total, sources, operation.value, pace);
  const isPut = operation.case === "requestPut";
  const demands = isPut
    ? putDemands(sources, operation.value)
    : rangeDemands(sources, operation.value, returnsKeys(operation));
  merge(total, demands, sum);
  const rangeUnits = !isPut && operation.value.rangeEnd.length > 0 ? RANGE_UNITS : 0;
  if (pace.shouldYield(keyUnits(operation.value.key.length) + rangeUnits + demands.length)) yield;
}

/** The larger branch counts, because the comparisons are evaluated only after the request has been admitted. */
function* addTxn(total: DemandByAccount, sources: DemandSources, txn: TxnRequest, pace: Pace): Slices<void> {
  for (const { key, rangeEnd } of txn.compare)
    yield* addOperation(total, sources, { case: "requestRange", value: { key, rangeEnd, countOnly: true } }, pace);
  const success: DemandByAccount = new Map();
  const failure: DemandByAccount = new Map();
  for (const { request } of txn.success) yield* addOperation(success, sources, request, pace);
  for (const { request } of txn.failure) yield* addOperation(failure, sources, request, pace);
  merge(success, failure.values(), Math.max);
  merge(total, success.values(), sum);
  if (pace.shouldYield(1 + success.size)) yield;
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
    const containsKeys = range.isSingle || containsRange(account, range);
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

function bareDemand(account: Account, writeBytes: number): Demand {
  return { account, containsKeys: true, writeBytes, knownReadBytes: 0, isList: false, maxReadBytes: 0 };
}

function withUser({ user }: DemandSources, accounts: readonly Account[]): readonly Account[] {
  return user ? [user, ...accounts] : accounts;
}

function returnsKeys(operation: Extract<Operation, { case: "requestRange" | "requestDeleteRange" }>): boolean {
  return operation.case === "requestRange" ? !operation.value.countOnly : operation.value.prevKv;
}

/** Checks whether a range lies under an account's prefix. A user's prefix is empty, so it contains every range. */
function containsRange({ prefix }: Account, { from, to }: KeyRange): boolean {
  if (prefix === "") return true;
  const prefixEnd = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return from.startsWith(prefix) && to !== undefined && to <= prefixEnd;
}

function merge(total: DemandByAccount, demands: Iterable<Demand>, combine: (a: number, b: number) => number): void {
  for (const demand of demands) {
    const { account } = demand;
    const other = total.get(account);
    total.set(
      account,
      other === undefined
        ? demand
        : {
            account,
            containsKeys: other.containsKeys && demand.containsKeys,
            writeBytes: combine(other.writeBytes, demand.writeBytes),
            knownReadBytes: combine(other.knownReadBytes, demand.knownReadBytes),
            isList: other.isList || demand.isList,
            maxReadBytes: combine(other.maxReadBytes, demand.maxReadBytes),
          },
    );
  }
}

function sum(a: number, b: number): number {
  return a + b;
}
