import { byteString, compareByteStrings, type ByteString } from "../../base/byte-string.ts";
import { DomainError } from "../../base/domain-error.ts";
import { KeyPrints } from "../../base/key-prints.ts";
import { lowerBound } from "../../base/sorted-array.ts";
import { sortInSlices } from "../../base/sort-in-slices.ts";
import type { Slices } from "../../base/slices.ts";
import type { RequestOp } from "../../proto/gen/rpc_pb.js";
import { IntervalCounter } from "./interval-counter.ts";

/** Operations looked at between two pauses. */
const SLICE_OPS = 2000;

/**
 * Rejects a transaction branch that could write a key twice: by two puts, or by a put and a delete. Overlapping deletes
 * are allowed. The two branches of a nested txn may share a key, because only one of them runs. A nested txn may delete
 * a key that was put before it (etcd's checkIntervals). Takes O(n log n), and yields between time slices.
 */
export function* checkOverlaps(operations: readonly RequestOp[]): Slices<void> {
  if (operations.length < 2 && operations[0]?.request.case !== "requestTxn") return;
  const writes = new Writes();
  yield* writes.collect(operations);
  if (writes.areApart) return;
  const sorted = yield* sortInSlices(yield* writes.puts(), compareByteStrings);
  yield* new Walk(sorted).list(operations);
}

/** What a list of operations writes, all branches taken together. */
class Writes {
  readonly #puts: Uint8Array[] = [];
  readonly #deletes: Uint8Array[] = [];
  readonly #prints = new KeyPrints();
  #hasRepeatedPut = false;
  #hasRange = false;
  #sincePause = 0;

  /** No key is written twice, whichever branches run: most transactions need no closer look. */
  get areApart(): boolean {
    if (this.#puts.length === 0) return true;
    return !this.#hasRepeatedPut && !this.#hasRange && !this.#deletes.some((key) => this.#prints.mayHave(key));
  }

  /** Each key that is put, once. */
  *puts(): Slices<readonly ByteString[]> {
    const keys = new Set<ByteString>();
    for (const [at, key] of this.#puts.entries()) {
      keys.add(byteString(key));
      if (at % SLICE_OPS === SLICE_OPS - 1) yield;
    }
    return [...keys];
  }

  *collect(operations: readonly RequestOp[]): Slices<void> {
    for (const { request } of operations) {
      if (request.case === "requestPut") {
        const { key } = request.value;
        this.#puts.push(key);
        if (this.#prints.add(key)) this.#hasRepeatedPut = true;
      } else if (request.case === "requestDeleteRange") {
        if (request.value.rangeEnd.length > 0) this.#hasRange = true;
        else this.#deletes.push(request.value.key);
      } else if (request.case === "requestTxn") {
        yield* this.collect(request.value.success);
        yield* this.collect(request.value.failure);
      }
      if (++this.#sincePause % SLICE_OPS === 0) yield;
    }
  }
}

/**
 * Goes through the operations in the order in which they can get into each other's way: of each list first its deletes,
 * then its txns, then its puts. A put is refused if anything that came before it, and may run with it, writes its key.
 */
class Walk {
  /** All keys that are put, once and in order: a delete is the part of them that it covers. */
  readonly #keys: readonly ByteString[];
  readonly #written: IntervalCounter;
  /** What has been written so far, as pairs of positions in `keys`. */
  readonly #journal: number[] = [];
  #sincePause = 0;

  constructor(keys: readonly ByteString[]) {
    this.#keys = keys;
    this.#written = new IntervalCounter(keys.length);
  }

  *list(operations: readonly RequestOp[]): Slices<void> {
    for (const { request } of operations) {
      if (request.case !== "requestDeleteRange") continue;
      const { key, rangeEnd } = request.value;
      const from = byteString(key);
      this.#write(from, rangeEnd.length === 0 ? `${from}\0` : byteString(rangeEnd));
      if (this.#isDue()) yield;
    }
    for (const { request } of operations) {
      if (request.case === "requestTxn") yield* this.#branches(request.value);
    }
    for (const { request } of operations) {
      if (request.case !== "requestPut") continue;
      const key = byteString(request.value.key);
      if (this.#written.at(lowerBound(this.#keys, key)) > 0) throw new DomainError("duplicate-key");
      this.#write(key, `${key}\0`);
      if (this.#isDue()) yield;
    }
  }

  /** The second branch does not see what the first one writes; whatever comes later sees both. */
  *#branches({ success, failure }: { readonly success: readonly RequestOp[]; readonly failure: readonly RequestOp[] }) {
    const start = this.#journal.length;
    yield* this.list(success);
    if (failure.length === 0) return;
    const end = this.#journal.length;
    yield* this.#count(start, end, -1);
    yield* this.list(failure);
    yield* this.#count(start, end, 1);
  }

  #write(from: ByteString, to: ByteString): void {
    const first = lowerBound(this.#keys, from);
    const end = lowerBound(this.#keys, to);
    if (first >= end) return;
    this.#journal.push(first, end);
    this.#written.add(first, end, 1);
  }

  *#count(start: number, end: number, change: number): Slices<void> {
    for (let at = start; at < end; at += 2) {
      this.#written.add(this.#journal[at] as number, this.#journal[at + 1] as number, change);
      if (this.#isDue()) yield;
    }
  }

  #isDue(): boolean {
    return ++this.#sincePause % SLICE_OPS === 0;
  }
}
