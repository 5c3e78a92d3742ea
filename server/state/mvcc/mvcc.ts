import type { Compatibility } from "../../lib/base/compatibility.ts";
import { assert, must } from "../../lib/base/assert.ts";
import { byteString } from "../../lib/base/byte-string.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { META } from "../../storage/backend/buckets.ts";
import type { SizeAccounting } from "../../storage/backend/size-accounting.ts";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";
import { CompactionHashes, KeepSet } from "./hash.ts";
import type { HashKvResult, HashPoint } from "./hash.ts";
import type { KeyVersion } from "./key-version.ts";
import type { KeyLeases } from "./key-leases.ts";
import { MvccLoader } from "./mvcc-loader.ts";
import type { LoadedMvcc } from "./mvcc-loader.ts";
import { MvccStats } from "./mvcc-stats.ts";
import type { RecordCache } from "./fetching.ts";
import type { RangeView } from "./range-plan.ts";
import { encodeRevision, rowKey } from "../../storage/backend/revision.ts";
import type { RevisionKey } from "../../storage/backend/revision.ts";
import { TreeIndex } from "./tree-index.ts";
import { Doorkeeper } from "./doorkeeper.ts";
import { ValueCache } from "./value-cache.ts";
import { WriteTxn, type KeyObserver, type WriteTargets } from "./write-txn.ts";
import { DroppedRecords, type DroppedRecord } from "./dropped-records.ts";

/** The number of keys visited per time slice. */
const SLICE_KEYS = 1000;
/** A compaction visits this many keys in the time that it needs to drop one row. */
const KEYS_PER_DROPPED_ROW = 4;

/**
 * A scheduled compaction. Reads below its revision already fail, but the index and the rows still have to be cleaned
 * up.
 */
export interface CompactionJob {
  readonly revision: Revision;
  /** The previous compact revision, or -1 if there is none. It is an input to this compaction's hash. */
  readonly previousRevision: Revision;
  /** Whether the compaction was interrupted by a restart. If so, its hash is not stored. */
  readonly isResumed: boolean;
}

export interface MvccOptions {
  readonly buffer: WriteBuffer;
  readonly sizes: SizeAccounting;
  readonly leases: KeyLeases;
  readonly compatibility: Compatibility;
  readonly cacheBytes: number;
  /** The memory at which a transaction writes its staged changes as a piece. */
  readonly pieceBytes?: number | undefined;
  readonly stats?: MvccStats | undefined;
}

/**
 * The multi-version key-value store. The index is in memory, and the records are in the write buffer, the cache and the
 * store.
 */
export class Mvcc implements RangeView, RecordCache {
  readonly #buffer: WriteBuffer;
  readonly #sizes: SizeAccounting;
  readonly #cache: ValueCache;
  readonly #doorkeeper = new Doorkeeper();
  readonly #hashes = new CompactionHashes();
  readonly #stats: MvccStats;
  readonly #observers: KeyObserver[] = [];
  readonly #targets: WriteTargets;
  readonly compatibility: Compatibility;
  readonly index = new TreeIndex();
  #currentRevision: Revision = 1;
  #compactRevision: Revision = -1;
  #cleanedRevision: Revision = -1;
  #jobs: readonly CompactionJob[] = [];
  /**
   * The number of rows, out of `sizes.addedRows`, that the saved index covers. The saved index is a copy of the
   * in-memory index that is kept in the store to speed up startup.
   */
  #savedRows = 0;
  #savedRevision: Revision = 0;
  #piecedRevision: Revision = 0;

  constructor(options: MvccOptions) {
    const { buffer, sizes, leases, cacheBytes, compatibility, stats = new MvccStats() } = options;
    this.compatibility = compatibility;
    this.#buffer = buffer;
    this.#sizes = sizes;
    this.#cache = new ValueCache(cacheBytes);
    this.#stats = stats;
    this.#targets = {
      index: this.index,
      buffer,
      cache: this.#cache,
      sizes,
      leases,
      stats,
      observers: this.#observers,
      pieceBytes: options.pieceBytes ?? Infinity,
      onFirstPiece: () => (this.#piecedRevision = this.#currentRevision + 1),
    };
  }

  /** The last revision that has been written in pieces, or 0. A flush may have taken only some of its records. */
  get piecedRevision(): Revision {
    return this.#piecedRevision;
  }

  /** Whether the index, the write buffer and the store may hold pieces of the next revision. */
  get hasUnfinishedRevision(): boolean {
    return this.#piecedRevision > this.#currentRevision;
  }

  get currentRevision(): Revision {
    return this.#currentRevision;
  }

  /** The revision of the latest compaction, or -1 before the first. Reads at exactly this revision still work. */
  get compactRevision(): Revision {
    return this.#compactRevision;
  }

  /** The revision up to which compaction has started removing versions from the index, or -1 if it never has. */
  get cleanedRevision(): Revision {
    return this.#cleanedRevision;
  }

  /** The number of keys that currently exist. */
  get keyCount(): number {
    return this.index.aliveCount;
  }

  /** The approximate number of records. It includes the few rows of other buckets. */
  get records(): number {
    return this.#sizes.rows;
  }

  /** The number of records written since the index was last saved to the store. */
  get unsavedRecords(): number {
    return this.#sizes.addedRows - this.#savedRows;
  }

  /** The revision up to which the saved index covers every record, or 0 if there is none. */
  get savedRevision(): Revision {
    return this.#savedRevision;
  }

  /** Whether a compaction has passed the saved index's revision, which makes the saved index unusable at startup. */
  get isSavedIndexObsolete(): boolean {
    return this.#compactRevision > this.#savedRevision;
  }

  /**
   * Records that the index was saved as of `revision`. `unsavedRecords` is the number of records that were unsaved at
   * that point.
   */
  onIndexSaved(revision: Revision, unsavedRecords: number): void {
    this.#savedRevision = revision;
    this.#savedRows += unsavedRecords;
  }

  get cacheBytes(): number {
    return this.#cache.bytes;
  }

  /** Sets the memory that the rest of the member leaves to the value cache. */
  limitCache(bytes: number): void {
    this.#cache.limitTo(bytes);
  }

  /** Empties the value cache, and returns the size that it had. */
  clearCache(): number {
    const { bytes } = this.#cache;
    this.#cache.clear();
    return bytes;
  }

  /** Returns a loader for the rows of the bucket `key`. Use it only on a new instance, before the first write. */
  loader(): MvccLoader {
    return new MvccLoader(this.index, this.#sizes);
  }

  /** Adopts the loaded state, and queues a job for any interrupted compaction. */
  restore(loaded: LoadedMvcc): void {
    const { scheduledCompactRevision: scheduled, finishedCompactRevision: finished } = loaded;
    this.#currentRevision = Math.max(1, loaded.lastRevision, scheduled, finished);
    this.#compactRevision = Math.max(scheduled, finished);
    this.#cleanedRevision = finished;
    this.#savedRows = this.#sizes.addedRows - loaded.unsavedRecords;
    this.#savedRevision = loaded.savedRevision;
    if (scheduled > finished) {
      this.#setJobs([{ revision: scheduled, previousRevision: finished, isResumed: true }]);
    }
  }

  /** Returns a record if it is in memory. Otherwise the caller must read the store at `rowKey(revision)`. */
  record(revision: RevisionKey): Uint8Array | undefined {
    const { main, sub } = revision;
    return this.#buffer.getRevision(main, sub) ?? this.#cache.get(main, sub);
  }

  peek({ main, sub }: RevisionKey): Uint8Array | undefined {
    return this.#buffer.getRevision(main, sub) ?? this.#cache.peek(main, sub);
  }

  countLookups(hits: number, misses: number): void {
    this.#stats.cacheHits += hits;
    this.#stats.cacheMisses += misses;
  }

  /**
   * Reads that overlap mostly share their oldest record, so it identifies a read if the cache can hold all records. A
   * smaller cache would evict such a read before its next use, and admits only a read that begins at the same record.
   */
  admitsLargeRead(missing: readonly RevisionKey[]): boolean {
    if (!this.#cache.canHold(this.#sizes.rows, this.#sizes.bytes)) return this.#doorkeeper.admits(must(missing[0]));
    return this.#doorkeeper.admits(missing.reduce((oldest, each) => (each.main < oldest.main ? each : oldest)));
  }

  /** Caches a record that was read from the store. */
  cacheFetched(revision: RevisionKey, record: Uint8Array): void {
    this.#cache.setFetched(revision.main, revision.sub, record);
  }

  /**
   * Returns a key's version at a revision, or undefined if the key did not exist or the revision is compacted. For an
   * event's prev_kv, pass mod_revision - 1. A caller whose pin has kept compactions waiting may pass an earlier `oldest`.
   */
  revisionAt(key: Uint8Array, revision: Revision, oldest = this.#compactRevision): KeyVersion | undefined {
    if (revision < oldest) return undefined;
    const version = this.index.get(byteString(key))?.at(revision);
    return version?.isTombstone ? undefined : version;
  }

  /** Returns a view whose current revision stays fixed, however long the read takes. */
  currentView(): RangeView {
    const { index, currentRevision, compactRevision } = this;
    const getCleanedRevision = (): Revision => this.#cleanedRevision;
    return {
      index,
      currentRevision,
      compactRevision,
      get cleanedRevision() {
        return getCleanedRevision();
      },
      compatibility: this.compatibility,
      countRange: () => {
        this.countRange();
      },
    };
  }

  /** Reports every later change of the index to an observer, until the returned function is called. */
  observeKeys(observer: KeyObserver): () => void {
    this.#observers.push(observer);
    return () => {
      this.#observers.splice(this.#observers.indexOf(observer), 1);
    };
  }

  /** Starts a write transaction. Only one may be open at a time. */
  beginWrite(): WriteTxn {
    assert(!this.hasUnfinishedRevision, "a transaction that has written a piece runs to its end");
    return new WriteTxn(this.#targets, this);
  }

  /**
   * Writes a transaction's staged changes. For a large transaction, returns time-sliced work that the caller must run.
   * No change is visible until the last slice makes the transaction's revision the current one.
   */
  commit(txn: WriteTxn): Slices<void> | undefined {
    const slices = txn.write();
    if (slices) return this.#commitInSlices(txn, slices);
    this.#finishCommit(txn);
    return undefined;
  }

  *#commitInSlices(txn: WriteTxn, slices: Slices<void>): Slices<void> {
    yield* slices;
    this.#finishCommit(txn);
  }

  #finishCommit(txn: WriteTxn): void {
    this.#currentRevision = txn.currentRevision;
    this.countTxn(txn.operations);
  }

  countRange(): void {
    this.#stats.ranges++;
  }

  /** Counts a completed transaction. As in etcd, only transactions with more than one operation count. */
  countTxn(operations: number): void {
    if (operations > 1) this.#stats.txns++;
  }

  /**
   * Makes all revisions below `revision` unreadable. Throws a "compacted" or "future-revision" error. A store that was
   * never compacted accepts 0, as in etcd.
   */
  scheduleCompaction(revision: Revision): CompactionJob {
    if (revision <= this.#compactRevision) throw new DomainError("compacted");
    if (revision > this.#currentRevision) throw new DomainError("future-revision");
    const job = { revision, previousRevision: this.#compactRevision, isResumed: false };
    this.#compactRevision = revision;
    this.#setJobs([...this.#jobs, job]);
    this.#buffer.put("meta", META.scheduledCompactRevision, encodeCompactRevision(revision));
    return job;
  }

  /** The unfinished compactions, oldest first. They must run in this order. */
  get compactionJobs(): readonly CompactionJob[] {
    return this.#jobs;
  }

  /**
   * Compacts the index in time slices, and then yields the rows that it has dropped. The caller passes them to
   * `deleteRows` once no read in progress can still need them. Start it only after computing the compaction's hash,
   * which needs those rows. `nextRows` returns the number of dropped rows at which a slice ends.
   */
  *compactionSlices(
    job: CompactionJob,
    nextRows = (): number => SLICE_KEYS,
  ): Generator<readonly DroppedRecord[], void> {
    assert(job === this.#jobs[0], "compactions run in order");
    this.#cleanedRevision = job.revision;
    const records = new DroppedRecords();
    let from: string | undefined = "";
    while (from !== undefined) {
      const dropped: KeyVersion[] = [];
      const rows = nextRows();
      from = this.index.compact(from, job.revision, Math.min(SLICE_KEYS, rows * KEYS_PER_DROPPED_ROW), dropped, rows);
      for (const version of dropped) records.add(version);
      yield [];
    }
    yield* records.inOrder(nextRows);
  }

  /** Deletes rows from the write buffer and the store, after a compaction has dropped them from the index. */
  deleteRows(rows: readonly DroppedRecord[]): void {
    // After a restart, a saved index may list rows that the interrupted compaction has already deleted.
    const isStored = this.#jobs[0]?.isResumed === false;
    for (const row of rows) {
      this.#buffer.deleteRevision(row.main, row.sub, rowKey(row), isStored);
      this.#sizes.removeRow(row.rowBytes);
    }
  }

  /** Marks a compaction as finished. Call it after the rows of all its slices have been deleted. */
  finishCompaction(job: CompactionJob): void {
    assert(job === this.#jobs[0], "compactions run in order");
    this.#setJobs(this.#jobs.slice(1));
    this.#buffer.put("meta", META.finishedCompactRevision, encodeCompactRevision(job.revision));
  }

  #setJobs(jobs: readonly CompactionJob[]): void {
    this.#jobs = jobs;
    this.#sizes.setCompacting(jobs.length > 0);
  }

  /**
   * Returns the revision and compact revision at which to compute a hash. A `revision` of 0 means the current one.
   * Throws a "compacted" or "future-revision" error.
   */
  hashPoint(revision: Revision): HashPoint {
    if (revision > 0 && revision < this.#compactRevision) throw new DomainError("compacted");
    if (revision > this.#currentRevision) throw new DomainError("future-revision");
    return { revision: revision <= 0 ? this.#currentRevision : revision, compactRevision: this.#compactRevision };
  }

  /**
   * Collects the version of each key that exists at the revision, in time slices. A compaction at that revision would
   * keep these versions. Throws a "compacted" error if a compaction passes the revision in the meantime.
   */
  *buildKeepSet({ revision, compactRevision }: HashPoint): Slices<KeepSet> {
    const keep = new KeepSet(compactRevision);
    const allKeys = { from: "", to: undefined, isSingle: false };
    let rest: Parameters<TreeIndex["scan"]>[0] | undefined = allKeys;
    while (rest) {
      if (this.#cleanedRevision > revision) throw new DomainError("compacted");
      // Without a compaction, a hash includes every row.
      if (compactRevision < 0) break;
      rest = this.index.scan(rest, SLICE_KEYS, (history) => {
        const version = history.at(revision);
        if (version && !version.isTombstone) keep.add(version.main, version.sub);
      });
      if (rest) yield;
    }
    return keep;
  }

  /** The hash of the compaction at exactly this revision, if it is among the last 10. */
  cachedHash(revision: Revision): HashKvResult | undefined {
    // Revision 0 means the current revision, never a compaction at 0.
    return revision > 0 ? this.#hashes.get(revision) : undefined;
  }

  /** The hashes of the last compactions, newest first. */
  cachedHashes(): readonly HashKvResult[] {
    return this.#hashes.list();
  }

  storeCompactionHash(hash: HashKvResult): void {
    this.#hashes.store(hash);
  }
}

function encodeCompactRevision(revision: Revision): Uint8Array {
  return encodeRevision(revision, 0, false);
}
