import { DEFAULT_COMPATIBILITY, type Compatibility } from "../base/compatibility.ts";
import { assert } from "../base/assert.ts";
import { DomainError } from "../base/domain-error.ts";
import type { Index, NodeId, Term } from "../base/ids.ts";
import { Pace } from "../base/pace.ts";
import type { Slices } from "../base/slices.ts";
import type { ConfChange, ConfChangeV2 } from "../proto/raft-message.ts";
import type { InternalRaftRequest } from "../proto/gen/raft_internal_pb.js";
import type { TxnRequest, TxnResponse } from "../proto/gen/rpc_pb.js";
import { PRIVATE, PRIVATE_ROWS } from "../backend/buckets.ts";
import { SizeAccounting } from "../backend/size-accounting.ts";
import { uint64Bytes } from "../backend/uint64.ts";
import type { StoreOperation } from "../backend/store.ts";
import { WriteBuffer, type AppliedPosition } from "../backend/write-buffer.ts";
import type { Fetching } from "../mvcc/fetching.ts";
import { Mvcc } from "../mvcc/mvcc.ts";
import type { MvccTallies } from "../mvcc/mvcc-tallies.ts";
import { WatchHub } from "../mvcc/watch-hub.ts";
import { Lessor } from "../lease/lessor.ts";
import { AuthStore } from "../auth/auth-store.ts";
import { Membership } from "../cluster/membership.ts";
import { StorageVersion } from "../cluster/storage-version.ts";
import { Alarms } from "./alarms.ts";
import { isWorkedOut, NOTHING } from "./applier.ts";
import type { Applied, Apply, ApplyContext } from "./applier.ts";
import { authGuard } from "./auth-guard.ts";
import { corruptGuard } from "./corrupt-guard.ts";
import { EntryFailure } from "./entry-failure.ts";
import { FailedEntries } from "./failed-entries.ts";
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
  /** 0 or less: no quota. */
  readonly quotaBytes: number;
  readonly maxLearners: number;
  readonly minLeaseTtlSeconds: number;
  readonly valueCacheBytes: number;
  readonly persistLeaseCheckpoints: boolean;
  readonly compatibility?: Compatibility | undefined;
  /** Counts on when another machine takes the place of this one. */
  readonly tallies?: MvccTallies | undefined;
}

/** Which entry of the log it is. */
export interface EntryPosition {
  readonly index: Index;
  readonly term: Term;
}

export interface ApplyOptions {
  /** Monotonic, for lease expiry. */
  readonly nowMs: number;
  /** Somebody on this member waits for the answer. */
  readonly isWaiting: boolean;
}

/**
 * The replicated state and its only writer. Deterministic: the same entries make the same state on every member. An entry
 * is applied in two halves: what it changes is worked out, which may pause, ask for stored values, and fail; then it is
 * written, which cannot fail. Until it is whole nobody sees any of it. Rows go into the write buffer; values that only an
 * answer needs are fetched afterwards (`Outcome.response`).
 */
export class StateMachine {
  readonly buffer = new WriteBuffer();
  readonly sizes = new SizeAccounting();
  readonly watchHub = new WatchHub();
  readonly lessor: Lessor;
  readonly mvcc: Mvcc;
  readonly membership: Membership;
  readonly storageVersion: StorageVersion;
  readonly alarms: Alarms;
  readonly auth: AuthStore;
  readonly failedEntries = new FailedEntries(this.buffer);
  readonly memberId: NodeId;
  readonly compatibility: Compatibility;
  readonly #quota: Quota;
  readonly #apply: Apply;
  #position: EntryPosition = { index: 0, term: 0 };
  /** What the store's row says; 0 without one. */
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
    const { valueCacheBytes: cacheBytes, tallies, compatibility = DEFAULT_COMPATIBILITY } = options;
    this.compatibility = compatibility;
    this.mvcc = new Mvcc({ buffer, sizes, leases: this.lessor, cacheBytes, tallies, compatibility });
    this.membership = new Membership(buffer, options.maxLearners);
    this.storageVersion = new StorageVersion(buffer, () => this.term, compatibility.release);
    this.alarms = new Alarms(buffer);
    this.auth = new AuthStore(buffer);
    this.#quota = new Quota(sizes, options.quotaBytes);
    this.#apply = this.#chain();
  }

  /** The index of the last entry applied. */
  get consistentIndex(): Index {
    return this.#position.index;
  }

  /** The term of the last entry applied. */
  get term(): Term {
    return this.#position.term;
  }

  /** For a fresh machine, once, before the first entry: takes the rows of a store. */
  loader(): StateLoader {
    assert(this.#position.index === 0, "only an empty machine is loaded");
    return new StateLoader(this, ({ index, term }, writtenDbSize) => {
      this.#position = { index, term };
      this.#writtenDbSize = writtenDbSize;
    });
  }

  /**
   * Applies one committed entry; without a request (an empty entry) only the position moves. Entries come in
   * order, each once, the next one when this one is done. Hand the outcome's changes to `watchHub.notify`, with the
   * outcome's revision. Throws an EntryFailure where a bug keeps it from being worked out: `passOver` it if all do.
   */
  *apply(entry: EntryPosition, request: InternalRaftRequest | undefined, options: ApplyOptions): Fetching<Outcome> {
    assert(entry.index > this.#position.index, "no entry is applied twice");
    let applied: Applied;
    try {
      const applying = request ? this.#apply(operationOf(request), contextOf(entry, request, options)) : NOTHING;
      applied = isWorkedOut(applying) ? applying : yield* applying;
    } catch (error) {
      if (!(error instanceof DomainError)) throw new EntryFailure(error);
      applied = { ...NOTHING, fault: error.fault };
    }
    const { write, response, changes, facts, fault } = applied;
    const writing = write?.();
    if (writing) yield* writing;
    this.#position = entry;
    return { index: entry.index, revision: this.mvcc.currentRevision, response, changes, facts, fault };
  }

  /** Applies a committed configuration change; tell raft the effective one. */
  applyConfChange<Change extends ConfChange | ConfChangeV2>(entry: EntryPosition, change: Change): ConfOutcome<Change> {
    assert(entry.index > this.#position.index, "no entry is applied twice");
    const outcome = this.membership.apply(change);
    this.#position = entry;
    return { index: entry.index, ...outcome };
  }

  /** A txn of ranges only, which does not go through the log: all of it reads the state as it is now. */
  *readTxn(request: TxnRequest): Fetching<TxnResponse> {
    const { mvcc, lessor } = this;
    const context = { records: mvcc, lessor, pace: new Pace(), allowance: new RangeAllowance() };
    const view = mvcc.viewOfNow();
    const path = yield* choosePath({ view, ...context }, request);
    yield* checkTxn(view, context, request, path);
    mvcc.noteTxn((path.isSuccess ? request.success : request.failure).length);
    return yield* readTxn(view, context, request, path);
  }

  /** Whether the quota leaves room for a request, asked before it is proposed. */
  quotaAllows(request: InternalRaftRequest): boolean {
    return this.#quota.hasRoomFor(operationOf(request));
  }

  /** Gives free pages back: the size is that of what is in use. */
  defragment(): void {
    this.sizes.defragment();
  }

  /** All that was applied since the last call, as one atomic batch for the store: `buffer.flushed` when it is there. */
  seal(position: AppliedPosition): Slices<readonly StoreOperation[]> {
    this.#noteSize();
    return this.buffer.seal(position);
  }

  #chain(): Apply {
    const { mvcc, lessor, membership, alarms, auth } = this;
    const state = { mvcc, lessor, membership, alarms, auth };
    const guards = [corruptGuard(alarms), noSpaceGuard(alarms), authGuard({ auth, lessor }), quotaGuard(this.#quota)];
    return guards.reduceRight<Apply>((next, guard) => guard(next), stateApplier(state));
  }

  /** An entry that no member can work out changes nothing. */
  passOver(entry: EntryPosition): Outcome {
    this.#position = entry;
    this.failedEntries.add(entry.index);
    return { index: entry.index, revision: this.mvcc.currentRevision, ...NOTHING, fault: "not-applied" };
  }

  /**
   * The size survives a restart, also where rows alone would not tell it: free pages are not in them. It is written only then. Its row
   * sorts before all records, so a file of LevelDB that holds it overlaps all older ones, and its compaction writes them all again.
   */
  #noteSize(): void {
    const { dbSize, dbSizeInUse } = this.sizes;
    if (dbSize === Math.max(this.#writtenDbSize, dbSizeInUse)) return;
    this.#writtenDbSize = dbSize;
    this.buffer.put(PRIVATE, PRIVATE_ROWS.dbSize, uint64Bytes(dbSize));
  }
}

function contextOf({ index }: EntryPosition, { header }: InternalRaftRequest, options: ApplyOptions): ApplyContext {
  const { nowMs, isWaiting } = options;
  return { index, nowMs, isWaiting, username: header?.username ?? "", authRevision: header?.authRevision ?? 0n };
}
