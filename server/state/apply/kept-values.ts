import { must } from "../../lib/base/assert.ts";
import { copyIfView } from "../../lib/base/slab.ts";
import {
  fetchInBatches,
  newCacheAllowance,
  type CacheAllowance,
  type Fetching,
  type RecordCache,
} from "../mvcc/fetching.ts";
import { versionName, type KeyVersion } from "../mvcc/key-version.ts";
import { recordValue } from "../mvcc/record-codec.ts";
import type { WriteTxn } from "../mvcc/write-txn.ts";
import type { PutRequest, RequestOp } from "../../lib/proto/gen/rpc_pb.js";
import { liveVersion } from "./kv-operations.ts";

/** How many operations a fetch looks ahead. */
const MAX_LATER_OPERATIONS = 128;

/**
 * Reads the values that the puts of one entry keep with `ignore_value`. A fetch brings one batch, with the values of the
 * next puts, because each trip to the store waits for the event loop of a busy member.
 */
export class KeptValues {
  readonly #cache: RecordCache;
  #allowance: CacheAllowance | undefined;
  #batch: ReadonlyMap<string, Uint8Array> | undefined;

  constructor(cache: RecordCache) {
    this.#cache = cache;
  }

  /** Returns the value that a put writes. The operations from `next` on follow it. */
  *valueFor(txn: WriteTxn, put: PutRequest, operations: readonly RequestOp[] = [], next = 0): Fetching<Uint8Array> {
    const version = keptVersion(txn, put);
    if (!version) return put.value;
    const record =
      txn.record(version) ??
      this.#batch?.get(versionName(version)) ??
      (yield* this.#fetch([version, ...storedVersions(txn, operations.slice(next, next + MAX_LATER_OPERATIONS))]));
    // The value may wait in a watcher's queue, where a view would keep a whole slab of the value cache in memory.
    return copyIfView(recordValue(record));
  }

  /** Call it at the entry's end. Hundreds of responses may wait for memory, and no share counts what they keep. */
  dropBatch(): void {
    this.#batch = undefined;
  }

  /** Fetches as many of the records as one batch holds, and returns the first. */
  *#fetch(versions: readonly KeyVersion[]): Fetching<Uint8Array> {
    this.dropBatch();
    const [batch] = fetchInBatches(this.#cache, versions, (this.#allowance ??= newCacheAllowance()));
    const records = yield* must(batch);
    this.#batch = new Map(records.map((record, index) => [versionName(must(versions[index])), record]));
    return must(records[0], "an existing key has a record");
  }
}

function keptVersion(txn: WriteTxn, { ignoreValue, key }: PutRequest): KeyVersion | undefined {
  return ignoreValue ? liveVersion(txn, key) : undefined;
}

/** Lists the versions that these operations keep, except those that the transaction still has staged. */
function storedVersions(txn: WriteTxn, operations: readonly RequestOp[]): readonly KeyVersion[] {
  return operations
    .flatMap(({ request }) => (request.case === "requestPut" ? (keptVersion(txn, request.value) ?? []) : []))
    .filter((version) => !txn.record(version));
}
