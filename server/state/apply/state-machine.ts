import { DEFAULT_COMPATIBILITY, type Compatibility } from "../../lib/base/compatibility.ts";
import { assert } from "../../lib/base/assert.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { Index, NodeId, Term } from "../../lib/base/ids.ts";
import { Pace } from "../../lib/base/pace.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { ConfChange, ConfChangeV2 } from "../../lib/proto/raft-message.ts";
import type { InternalRaftRequest } from "../../lib/proto/gen/raft_internal_pb.js";
import type { TxnRequest, TxnResponse } from "../../lib/proto/gen/rpc_pb.js";
import { PRIVATE_BUCKET, PRIVATE_ROWS } from "../../storage/backend/buckets.ts";
import { SizeAccounting } from "../../storage/backend/size-accounting.ts";
import { uint64Bytes } from "../../storage/backend/uint64.ts";
import type { StoreOperation } from "../../storage/backend/store.ts";
import { WriteBuffer, type AppliedPosition } from "../../storage/backend/write-buffer.ts";
import { stagedBytes } from "../../lib/memory/limits.ts";
import type { Fetching } from "../mvcc/fetching.ts";
import { Mvcc } from "../mvcc/mvcc.ts";
import type { MvccStats } from "../mvcc/mvcc-stats.ts";
import { WatchHub } from "../mvcc/watch-hub.ts";
import { Lessor } from "../lease/lessor.ts";
import { AuthStore } from "../auth/auth-store.ts";
import { Membership } from "../cluster/membership.ts";
import { StorageVersion } from "../cluster/storage-version.ts";
import { Alarms } from "./alarms.ts";
import { AppliedTerms } from "./applied-terms.ts";
import { isEvaluated, EMPTY_RESULT } from "./applier.ts";
import type { ApplyResult, Applier, ApplyContext } from "./applier.ts";
import { authGuard } from "./auth-guard.ts";
import { corruptGuard } from "./corrupt-guard.ts";
import { EntryFailure } from "./entry-failure.ts";
import { FailedEntries } from "./failed-entries.ts";
import { IndexMemory } from "./index-memory.ts";
import { noSpaceGuard } from "./no-space-guard.ts";
import { operationOf } from "./operation.ts";
import type { ConfOutcome, Outcome } from "./outcome.ts";
import { quotaGuard } from "./quota-guard.ts";
import { Quota } from "./quota.ts";
import { RangeAllowance } from "./range-allowance.ts";
import { stateApplier } from "./state-applier.ts";
import { StateLoader } from "./state-loader.ts";
import { checkTxn, choosePath, readTxn } from "./txn.ts";

export interface StateMachineOptions {
  readonly memberId: NodeId;
  /** The storage quota; 0 or less disables it. */
  readonly quotaBytes: number;
  readonly maxLearners: number;
  readonly minLeaseTtlSeconds: number;
  readonly valueCacheBytes: number;
  /** The memory for the key index and the leases; undefined means no limit. */
  readonly dataMemoryBytes?: number | undefined;
  /** The memory for the changes of one entry, beyond which they are written in pieces; undefined means no limit. */
  readonly pieceBytes?: number | undefined;
  readonly persistLeaseCheckpoints: boolean;
  readonly compatibility?: Compatibility | undefined;
  /**
   * The MVCC counters. They are passed in, so that they keep their values when a snapshot replaces this state machine.
   */
  readonly stats?: MvccStats | undefined;
}

/** The position of an entry in the Raft log. */
export interface EntryPosition {
  readonly index: Index;
  readonly term: Term;
}

export interface ApplyOptions {
  /** Monotonic time, used for lease expiry. */
  readonly nowMs: number;
  /** Whether a request on this member is waiting for the response. */
  readonly hasWaitingRequest: boolean;
}

/**
 * The replicated state and its only writer. It is deterministic: the same entries produce the same state on every
 * member.
 *
 * An entry is applied in two phases. The first evaluates what it changes, and may yield, ask for stored values, or
 * fail. The second writes the changes, and cannot fail. No reader sees any of the changes until all are written. Rows
 * go to the write buffer. Values that only the response needs are fetched afterwards (`Outcome.response`).
 *
 * Changes that exceed `pieceBytes` are written in pieces while they are evaluated, and any failure after that is fatal.
 */
export class StateMachine {
  readonly buffer = new WriteBuffer();
  readonly sizes = new SizeAccounting();
  readonly watchHub = new WatchHub();
  readonly lessor: Lessor;
  readonly mvcc: Mvcc;
  readonly indexMemory: IndexMemory;
  readonly membership: Membership;
  readonly storageVersion: StorageVersion;
  readonly alarms: Alarms;
  readonly auth: AuthStore;
  readonly failedEntries = new FailedEntries(this.buffer);
  readonly terms = new AppliedTerms(this.buffer);
  readonly memberId: NodeId;
  readonly compatibility: Compatibility;
  readonly quota: Quota;
  readonly #apply: Applier;
  readonly #pieceBytes: number;
  #position: EntryPosition = { index: 0, term: 0 };
  /** The database size that the store has recorded; 0 if it has none. */
  #writtenDbSize = 0;

  constructor(options: StateMachineOptions) {
    const { buffer, sizes } = this;
    this.memberId = options.memberId;
    this.lessor = new Lessor({
      buffer,
      sizes,
      minTtlSeconds: options.minLeaseTtlSeconds,
      persistCheckpoints: options.persistLeaseCheckpoints,
    });
    const { valueCacheBytes: cacheBytes, pieceBytes, stats, compatibility = DEFAULT_COMPATIBILITY } = options;
    this.#pieceBytes = pieceBytes ?? Infinity;
    this.compatibility = compatibility;
    this.mvcc = new Mvcc({ buffer, sizes, leases: this.lessor, cacheBytes, pieceBytes, stats, compatibility });
    this.indexMemory = new IndexMemory(this, options.dataMemoryBytes ?? Infinity);
    this.membership = new Membership(buffer, options.maxLearners);
    this.storageVersion = new StorageVersion(buffer, () => this.term, compatibility.release);
    this.alarms = new Alarms(buffer);
    this.auth = new AuthStore(buffer);
    this.quota = new Quota(sizes, options.quotaBytes, this.indexMemory);
    this.#apply = this.#buildApplyChain();
  }

  /** The index of the last applied entry. */
  get consistentIndex(): Index {
    return this.#position.index;
  }

  /** The term of the last applied entry. */
  get term(): Term {
    return this.#position.term;
  }

  /**
   * Whether the write buffer must be flushed before applying continues. It holds a piece, or as many rows of whole entries,
   * which take far more memory than their bytes.
   */
  get needsFlush(): boolean {
    const { mvcc, buffer } = this;
    return mvcc.hasUnfinishedRevision ? buffer.hasActiveRecords : stagedBytes(buffer.activeRows, 0) >= this.#pieceBytes;
  }

  /** Returns the loader that fills a new machine from a store's rows. Call it once, before the first entry. */
  loader(): StateLoader {
    assert(this.#position.index === 0, "only an empty machine is loaded");
    return new StateLoader(this, ({ index, term }, writtenDbSize) => {
      this.#position = { index, term };
      this.#writtenDbSize = writtenDbSize;
    });
  }

  /**
   * Applies one committed entry. An empty entry has no request and only advances the position. The caller must apply
   * entries in order, once each, and one at a time, and pass the outcome to `watchHub`. It must check
   * `needsFlush` at each pause, and after each entry.
   *
   * Throws an EntryFailure if a bug keeps the entry from being evaluated. Call `skipFailedEntry` if the members agree
   * to skip it.
   */
  *apply(entry: EntryPosition, request: InternalRaftRequest | undefined, options: ApplyOptions): Fetching<Outcome> {
    assert(entry.index > this.#position.index, "no entry is applied twice");
    let result: ApplyResult;
    try {
      const evaluation = request ? this.#apply(operationOf(request), contextOf(entry, request, options)) : EMPTY_RESULT;
      result = isEvaluated(evaluation) ? evaluation : yield* evaluation;
    } catch (error) {
      if (this.mvcc.hasUnfinishedRevision) throw error;
      if (!(error instanceof DomainError)) throw new EntryFailure(error);
      result = { ...EMPTY_RESULT, fault: error.fault };
    }
    const { write, response, changes, piecedChanges, applyEvents, fault } = result;
    const writeSlices = write?.();
    if (writeSlices) yield* writeSlices;
    this.#position = entry;
    const revision = this.mvcc.currentRevision;
    return { index: entry.index, revision, response, changes, piecedChanges, applyEvents, fault };
  }

  /** Applies a committed configuration change. The caller must pass the outcome's effective change to Raft. */
  applyConfChange<Change extends ConfChange | ConfChangeV2>(entry: EntryPosition, change: Change): ConfOutcome<Change> {
    assert(entry.index > this.#position.index, "no entry is applied twice");
    const outcome = this.membership.apply(change);
    this.#position = entry;
    return { index: entry.index, ...outcome };
  }

  /** Runs a read-only txn, which does not go through the log. All its ranges read at the current revision. */
  *readTxn(request: TxnRequest): Fetching<TxnResponse> {
    const { mvcc, lessor } = this;
    const context = { records: mvcc, lessor, pace: new Pace(), allowance: new RangeAllowance() };
    const view = mvcc.currentView();
    const path = yield* choosePath({ view, ...context }, request);
    yield* checkTxn(view, context, request, path);
    mvcc.countTxn((path.isSuccess ? request.success : request.failure).length);
    return yield* readTxn(view, context, request, path);
  }

  /** Accounts for a defragmentation: the database size drops to the size in use. */
  defragment(): void {
    this.sizes.defragment();
  }

  /**
   * Collects everything applied since the last call into one atomic batch. Call `buffer.flushed` once the store has
   * written the batch.
   */
  seal(position: AppliedPosition): Slices<readonly StoreOperation[]> {
    this.#persistSize();
    return this.buffer.seal(position);
  }

  #buildApplyChain(): Applier {
    const { mvcc, lessor, membership, alarms, auth } = this;
    const state = { mvcc, lessor, membership, alarms, auth };
    const guards = [
      corruptGuard(alarms),
      noSpaceGuard(alarms),
      authGuard({ auth, lessor }),
      quotaGuard(this.quota, mvcc),
    ];
    return guards.reduceRight<Applier>((next, guard) => guard(next), stateApplier(state));
  }

  /** Skips an entry that the members failed to apply. The entry is recorded as failed and changes no data. */
  skipFailedEntry(entry: EntryPosition): Outcome {
    this.#position = entry;
    this.failedEntries.add(entry.index);
    return { index: entry.index, revision: this.mvcc.currentRevision, ...EMPTY_RESULT, fault: "not-applied" };
  }

  /**
   * Persists the database size, so that it survives a restart. The size includes free pages, so it cannot always be
   * recomputed from the rows.
   *
   * The size is written only if a restart would otherwise get it wrong, because writing it is expensive. Its row sorts
   * before all records, so a LevelDB file that contains the row overlaps all older files. Compacting that file rewrites
   * them all.
   */
  #persistSize(): void {
    const { allocatedDbSize } = this.sizes;
    if (allocatedDbSize === this.sizes.sizeAfterRestore(this.#writtenDbSize)) return;
    this.#writtenDbSize = allocatedDbSize;
    this.buffer.put(PRIVATE_BUCKET, PRIVATE_ROWS.dbSize, uint64Bytes(allocatedDbSize));
  }
}

function contextOf({ index }: EntryPosition, { header }: InternalRaftRequest, options: ApplyOptions): ApplyContext {
  const { nowMs, hasWaitingRequest } = options;
  return {
    index,
    nowMs,
    hasWaitingRequest,
    username: header?.username ?? "",
    authRevision: header?.authRevision ?? 0n,
  };
}
