import { create, fromBinary, isMessage, toBinary } from "@bufbuild/protobuf";
import type { Message, MessageInitShape } from "@bufbuild/protobuf";
import type { GenMessage } from "@bufbuild/protobuf/codegenv2";
import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { SortedMap } from "#/server/lib/base/sorted-map.ts";
import { BUCKETS, splitBucketKey } from "#/server/storage/backend/buckets.ts";
import type { StoreOperation, StoreRow } from "#/server/storage/backend/store.ts";
import { WireResponse } from "#/server/state/mvcc/wire-response.ts";
import { resolveDeferred, type Deferred } from "#/server/state/mvcc/deferred.ts";
import type { Fetching } from "#/server/state/mvcc/fetching.ts";
import { BackendHash, HashKv } from "#/server/state/mvcc/hash.ts";
import type { HashKvResult } from "#/server/state/mvcc/hash.ts";
import { readRange } from "#/server/state/mvcc/range-wire-response.ts";
import { MAX_EVENTS_AT_ONCE } from "#/server/state/mvcc/watch-hub.ts";
import { rowKey } from "#/server/storage/backend/revision.ts";
import type { RevisionKey } from "#/server/storage/backend/revision.ts";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import type { StateMachineOptions } from "#/server/state/apply/state-machine.ts";
import type { Outcome } from "#/server/state/apply/outcome.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { RangeRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import type { RangeResponse } from "#/server/lib/proto/gen/rpc_pb.js";

/** The fields of an `InternalRaftRequest`, as a plain object. */
export type RequestInit = MessageInitShape<typeof InternalRaftRequestSchema>;

/** Default options for state machine tests. */
export const MACHINE_OPTIONS: StateMachineOptions = {
  memberId: 1n,
  quotaBytes: 0,
  maxLearners: 1,
  minLeaseTtlSeconds: 2,
  valueCacheBytes: 4096,
  persistLeaseCheckpoints: false,
};

/** Encodes a string as bytes. */
export function bytes(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}

/** Decodes bytes as a string. */
export function text(array: Uint8Array | undefined): string {
  return new TextDecoder().decode(array);
}

/**
 * Wraps the server's `StateMachine` for tests, with an in-memory store and without Raft.
 *
 * The state machine's operations are generators. They yield to pause between time slices, or to request stored records.
 * A real member drives these generators asynchronously. This class drives them synchronously, so that each call returns
 * its result directly.
 */
export class TestMachine {
  readonly machine: StateMachine;
  readonly store = new SortedMap<Uint8Array>();
  nowMs = 0;
  term = 2;

  /** Loads the state machine from a store's rows, which must be in key order. */
  constructor(options: Partial<StateMachineOptions> = {}, rows: readonly StoreRow[] = []) {
    this.machine = new StateMachine({ ...MACHINE_OPTIONS, ...options });
    const loader = this.machine.loader();
    for (const [key, value] of rows) {
      this.store.set(byteString(key), value);
      loader.loadRow(key, value);
    }
    runToCompletion(loader.finish());
  }

  /**
   * Applies one request as the next log entry, and notifies watchers of its changes. The request is encoded and decoded
   * first, as if it came from the log. If `isClientWaiting` is false, no client of this member needs the response, so
   * the state machine may skip reads.
   */
  apply(requestInit: RequestInit, isClientWaiting = true): Outcome {
    const outcome = this.run(this.begin(requestInit, isClientWaiting));
    const { changes, revision } = outcome;
    if (changes.length > MAX_EVENTS_AT_ONCE) runToCompletion(this.machine.watchHub.notifyInSlices(changes, revision));
    else this.machine.watchHub.notify(changes, revision);
    return outcome;
  }

  /**
   * Like `apply`, but returns a generator with which the caller applies the request step by step. Watchers are not
   * notified.
   */
  begin(requestInit: RequestInit, hasWaitingRequest = true): Fetching<Outcome> {
    const request = fromBinary(
      InternalRaftRequestSchema,
      toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, requestInit)),
    );
    const entry = { index: this.machine.consistentIndex + 1, term: this.term };
    return this.machine.apply(entry, request, { nowMs: this.nowMs, hasWaitingRequest });
  }

  /**
   * Starts to apply a large write, and stops while the write is partway through updating the keys attached to leases.
   * Returns a function that applies the rest of the write.
   */
  applyUntilLeaseChanges(requestInit: RequestInit): () => Outcome {
    const applying = this.begin(requestInit);
    while (!this.machine.lessor.isChanging)
      if (applying.next().done) throw new Error("the write completed before any lease change was in progress");
    return () => this.run(applying);
  }

  /**
   * Applies a request and returns its response, which must be of the type `schema`. Throws if the request fails. If the
   * response has a prebuilt wire encoding, also checks that encoding against the generated protobuf codec.
   */
  applyAndGetResponse<T extends Message>(schema: GenMessage<T>, requestInit: RequestInit): T {
    const outcome = this.apply(requestInit);
    if (outcome.fault !== undefined || !outcome.response) throw new Error(outcome.fault ?? "no response");
    const message = this.resolve<Message>(outcome.response);
    if (!isMessage(message, schema)) throw new Error(`the response is a ${message.$typeName}`);
    if (message instanceof WireResponse && !Buffer.from(toBinary(schema, message)).equals(message.takeEncoded())) {
      throw new Error("the response's wire encoding differs from the generated codec's");
    }
    return message;
  }

  put(key: string, value: string, lease = 0n): Outcome {
    return this.apply({ put: { key: bytes(key), value: bytes(value), lease } });
  }

  delete(key: string, rangeEnd = ""): Outcome {
    return this.apply({ deleteRange: { key: bytes(key), rangeEnd: bytes(rangeEnd) } });
  }

  /** Reads a range directly from the state machine, without a log entry. */
  range(requestInit: MessageInitShape<typeof RangeRequestSchema>): RangeResponse {
    const { mvcc } = this.machine;
    const response = this.run(readRange(mvcc, mvcc, create(RangeRequestSchema, requestInit)));
    // Return a plain message, so that tests can compare it with others.
    const { $typeName, header, kvs, more, count } = response;
    return { $typeName, header, kvs, more, count };
  }

  /** Returns the value of a deferred response, which is a response that may be built only when it is needed. */
  resolve<T>(deferred: Deferred<T>): T {
    return this.run(resolveDeferred(deferred));
  }

  /**
   * Runs one of the state machine's generators to completion, and supplies the records that it requests. Where the
   * generator yields to pause, this method calls `onPause`, flushes a piece if there is one, and continues immediately.
   */
  run<T>(generator: Fetching<T>, onPause?: () => void): T {
    let step = generator.next();
    while (!step.done) {
      const neededRevisions = typeof step.value === "object" ? step.value : undefined;
      if (!neededRevisions) onPause?.();
      if (!neededRevisions && this.machine.needsFlush) this.flush();
      step = generator.next(neededRevisions?.map((revision) => this.fetch(revision)));
    }
    return step.value;
  }

  /** Returns the record of a revision. It checks the state machine's memory first, and then the store. */
  fetch(revision: RevisionKey): Uint8Array {
    const record = this.machine.mvcc.record(revision) ?? this.store.get(byteString(rowKey(revision)));
    if (!record) throw new Error(`no record at ${revision.main}/${revision.sub}`);
    return record;
  }

  /** Applies a compaction request and, if the request succeeds, runs the compaction to completion. */
  compact(revision: number): Outcome {
    const outcome = this.apply({ compaction: { revision: BigInt(revision), physical: true } });
    if (outcome.fault === undefined) this.finishCompactions();
    return outcome;
  }

  /** Runs all scheduled compactions to completion. */
  finishCompactions(): void {
    const { mvcc } = this.machine;
    for (const job of mvcc.compactionJobs) {
      if (!job.isResumed) mvcc.storeCompactionHash(this.#hash(job.revision, job.previousRevision));
      for (const slice of mvcc.compactionSlices(job)) mvcc.deleteRows(slice);
      mvcc.finishCompaction(job);
    }
  }

  /** Writes the state machine's buffered changes to the store. */
  flush(): void {
    const { buffer, consistentIndex, term } = this.machine;
    this.write(runToCompletion(this.machine.seal({ index: consistentIndex, term, confState: undefined })));
    buffer.onFlushed();
  }

  /** Writes puts and deletions directly to the store. */
  write(operations: readonly StoreOperation[]): void {
    for (const { key, value } of operations) {
      if (value) this.store.set(byteString(key), value);
      else this.store.delete(byteString(key));
    }
  }

  /** Flushes the buffered changes and returns the store's rows in key order. */
  rows(): StoreRow[] {
    this.flush();
    const rows: StoreRow[] = [];
    this.store.scan("", undefined, Infinity, (key, value) => {
      rows.push([bytesOf(key), value]);
    });
    return rows;
  }

  /**
   * Simulates a restart. Flushes the buffered changes, and returns a new `TestMachine` that is loaded from the store's
   * rows.
   */
  restarted(options: Partial<StateMachineOptions> = {}): TestMachine {
    return new TestMachine(options, this.rows());
  }

  /** Returns the result of the HashKV RPC at a revision. */
  hashKv(revision = 0): HashKvResult {
    const { mvcc } = this.machine;
    const cached = mvcc.cachedHash(revision);
    if (cached) return cached;
    const hashPoint = mvcc.hashPoint(revision);
    return this.#hash(hashPoint.revision, hashPoint.compactRevision);
  }

  /** Returns the hash of all buckets. The scope "replicated" excludes member-local rows. */
  hashAll(scope: "everything" | "replicated"): number {
    const hash = new BackendHash(scope);
    const rows = this.rows().map(([key, value]) => ({ ...splitBucketKey(key), value }));
    for (const name of BUCKETS) {
      hash.bucket(name);
      for (const { bucket, key, value } of rows) if (bucket === name) hash.row(key, value);
    }
    return hash.result();
  }

  #hash(revision: number, compactRevision: number): HashKvResult {
    const retainedRevisions = runToCompletion(this.machine.mvcc.buildKeepSet({ revision, compactRevision }));
    const hash = new HashKv({ revision, compactRevision, keep: retainedRevisions });
    for (const [storeKey, value] of this.rows()) {
      const { bucket, key } = splitBucketKey(storeKey);
      if (bucket === "key") hash.row(key, value);
    }
    return hash.result();
  }
}
