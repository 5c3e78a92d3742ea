import { keyUnits, Pace } from "../../lib/base/pace.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { RangeRequest, RequestOp, TxnRequest } from "../../lib/proto/gen/rpc_pb.js";
import type { Account } from "./account.ts";

/** The units of work for finding the accounts of a range, which may visit every tenant. */
const RANGE_UNITS = 50;

/** What a request does with keys. The case is undefined for a request that names no key. */
export type Operation =
  | Exclude<RequestOp["request"], { readonly case: "requestRange" }>
  | { readonly case: "requestRange"; readonly value: Pick<RangeRequest, "key" | "rangeEnd" | "countOnly"> };

/** An operation on one key or one range. */
export type SimpleOperation = Exclude<Operation, { readonly case: "requestTxn" | undefined }>;
/** Adds two amounts, or selects the larger one. */
export type Combine = (a: number, b: number) => number;

interface Cost {
  readonly account: Account;
}

/** Measures one kind of cost that operations cause for accounts. */
export interface Meter<T> {
  measure(operation: SimpleOperation): readonly T[];
  /** Merges two costs of the same account. */
  merge(a: T, b: T, combine: Combine): T;
}

/**
 * Returns the most that an operation can cost each account, in the order in which it names the accounts. Of a
 * transaction's branches the larger one counts, because the comparisons are evaluated only later.
 */
export function* totalByAccount<T extends Cost>(
  meter: Meter<T>,
  operation: Operation,
  initial: readonly T[] = [],
): Slices<readonly T[]> {
  const total = new Map<Account, T>();
  merge(total, meter, initial, sum);
  yield* addOperation(total, meter, operation, new Pace());
  return [...total.values()];
}

function* addOperation<T extends Cost>(
  total: Map<Account, T>,
  meter: Meter<T>,
  operation: Operation,
  pace: Pace,
): Slices<void> {
  if (operation.case === undefined) return;
  if (operation.case === "requestTxn") return yield* addTxn(total, meter, operation.value, pace);
  const costs = meter.measure(operation);
  merge(total, meter, costs, sum);
  const rangeUnits = operation.case !== "requestPut" && operation.value.rangeEnd.length > 0 ? RANGE_UNITS : 0;
  if (pace.shouldYield(keyUnits(operation.value.key.length) + rangeUnits + costs.length)) yield;
}

function* addTxn<T extends Cost>(total: Map<Account, T>, meter: Meter<T>, txn: TxnRequest, pace: Pace): Slices<void> {
  for (const { key, rangeEnd } of txn.compare)
    yield* addOperation(total, meter, { case: "requestRange", value: { key, rangeEnd, countOnly: true } }, pace);
  const success = new Map<Account, T>();
  const failure = new Map<Account, T>();
  for (const { request } of txn.success) yield* addOperation(success, meter, request, pace);
  for (const { request } of txn.failure) yield* addOperation(failure, meter, request, pace);
  merge(success, meter, failure.values(), Math.max);
  merge(total, meter, success.values(), sum);
  if (pace.shouldYield(1 + success.size)) yield;
}

function merge<T extends Cost>(total: Map<Account, T>, meter: Meter<T>, costs: Iterable<T>, combine: Combine): void {
  for (const cost of costs) {
    const other = total.get(cost.account);
    total.set(cost.account, other ? meter.merge(other, cost, combine) : cost);
  }
}

function sum(a: number, b: number): number {
  return a + b;
}
