import { byteString, compareByteStrings, type ByteString } from "../../../lib/base/byte-string.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { KeyFingerprints } from "../../../lib/base/key-fingerprints.ts";
import { lowerBound } from "../../../lib/base/sorted-array.ts";
import { sortInSlices } from "../../../lib/base/sort-in-slices.ts";
import type { Slices } from "../../../lib/base/slices.ts";
import type { RequestOp } from "../../../lib/proto/gen/rpc_pb.js";
import { IntervalCounter } from "./interval-counter.ts";

/** The number of operations that are checked in one time slice. */
const SLICE_OPS = 2000;

/**
 * Rejects a transaction branch that could write a key twice: by two puts, or by a put and a delete. Overlapping deletes
 * are allowed. The two branches of a nested txn may share a key, because only one of them runs. A nested txn may delete
 * a key that an earlier nested txn puts (etcd's checkIntervals). Takes O(n log n), and yields between time slices.
 */
export function* checkOverlaps(operations: readonly RequestOp[]): Slices<void> {
  if (operations.length < 2 && operations[0]?.request.case !== "requestTxn") return;
  const writes = new WriteSet();
  yield* writes.collect(operations);
  if (writes.areDisjoint) return;
  const sorted = yield* sortInSlices(yield* writes.puts(), compareByteStrings);
  yield* new OverlapChecker(sorted).checkOperations(operations);
}

/** The keys that a list of operations writes, across all branches. */
class WriteSet {
  readonly #puts: Uint8Array[] = [];
  readonly #deletes: Uint8Array[] = [];
  readonly #fingerprints = new KeyFingerprints();
  #hasRepeatedPut = false;
  #hasRangeDelete = false;
  #operationCount = 0;

  /** True if no key can be written twice, whichever branches run. Most transactions need no further check. */
  get areDisjoint(): boolean {
    if (this.#puts.length === 0) return true;
    return (
      !this.#hasRepeatedPut && !this.#hasRangeDelete && !this.#deletes.some((key) => this.#fingerprints.mayHave(key))
    );
  }

  /** Returns the distinct keys that are put. */
  *puts(): Slices<readonly ByteString[]> {
    const keys = new Set<ByteString>();
    for (const [index, key] of this.#puts.entries()) {
      keys.add(byteString(key));
      if (index % SLICE_OPS === SLICE_OPS - 1) yield;
    }
    return [...keys];
  }

  *collect(operations: readonly RequestOp[]): Slices<void> {
    for (const { request } of operations) {
      if (request.case === "requestPut") {
        const { key } = request.value;
        this.#puts.push(key);
        if (this.#fingerprints.add(key)) this.#hasRepeatedPut = true;
      } else if (request.case === "requestDeleteRange") {
        if (request.value.rangeEnd.length > 0) this.#hasRangeDelete = true;
        else this.#deletes.push(request.value.key);
      } else if (request.case === "requestTxn") {
        yield* this.collect(request.value.success);
        yield* this.collect(request.value.failure);
      }
      if (++this.#operationCount % SLICE_OPS === 0) yield;
    }
  }
}

/**
 * Detects conflicting writes. In each list of operations, it visits the deletes first, then the nested txns, and then
 * the puts. A put is rejected if a previously visited operation writes the same key and can run in the same
 * transaction.
 */
class OverlapChecker {
  /**
   * The distinct keys that are put, in sorted order. A delete is represented by the interval of these keys that it
   * covers.
   */
  readonly #keys: readonly ByteString[];
  readonly #writeCounts: IntervalCounter;
  /** The writes so far, as pairs of start and end positions in `#keys`. */
  readonly #journal: number[] = [];
  #operationCount = 0;

  constructor(keys: readonly ByteString[]) {
    this.#keys = keys;
    this.#writeCounts = new IntervalCounter(keys.length);
  }

  *checkOperations(operations: readonly RequestOp[]): Slices<void> {
    for (const { request } of operations) {
      if (request.case !== "requestDeleteRange") continue;
      const { key, rangeEnd } = request.value;
      const from = byteString(key);
      this.#recordWrite(from, rangeEnd.length === 0 ? `${from}\0` : byteString(rangeEnd));
      if (this.#shouldYield()) yield;
    }
    for (const { request } of operations) {
      if (request.case === "requestTxn") yield* this.#checkBranches(request.value);
    }
    for (const { request } of operations) {
      if (request.case !== "requestPut") continue;
      const key = byteString(request.value.key);
      if (this.#writeCounts.at(lowerBound(this.#keys, key)) > 0) throw new DomainError("duplicate-key");
      this.#recordWrite(key, `${key}\0`);
      if (this.#shouldYield()) yield;
    }
  }

  /**
   * Checks both branches of a nested txn. The success branch's writes are ignored while the failure branch is checked.
   * Later operations are checked against both.
   */
  *#checkBranches({
    success,
    failure,
  }: {
    readonly success: readonly RequestOp[];
    readonly failure: readonly RequestOp[];
  }) {
    const start = this.#journal.length;
    yield* this.checkOperations(success);
    if (failure.length === 0) return;
    const end = this.#journal.length;
    yield* this.#replayJournal(start, end, -1);
    yield* this.checkOperations(failure);
    yield* this.#replayJournal(start, end, 1);
  }

  #recordWrite(from: ByteString, to: ByteString): void {
    const first = lowerBound(this.#keys, from);
    const end = lowerBound(this.#keys, to);
    if (first >= end) return;
    this.#journal.push(first, end);
    this.#writeCounts.add(first, end, 1);
  }

  *#replayJournal(start: number, end: number, change: number): Slices<void> {
    for (let index = start; index < end; index += 2) {
      this.#writeCounts.add(this.#journal[index] as number, this.#journal[index + 1] as number, change);
      if (this.#shouldYield()) yield;
    }
  }

  #shouldYield(): boolean {
    return ++this.#operationCount % SLICE_OPS === 0;
  }
}
