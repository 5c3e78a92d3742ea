import type { Compatibility } from "../base/compatibility.ts";
import { assert } from "../base/assert.ts";
import { byteString } from "../base/byte-string.ts";
import { DomainError } from "../base/domain-error.ts";
import type { Revision } from "../base/ids.ts";
import type { Slices } from "../base/slices.ts";
import { META } from "../backend/buckets.ts";
import type { SizeAccounting } from "../backend/size-accounting.ts";
import type { WriteBuffer } from "../backend/write-buffer.ts";
import { CompactionHashes, KeepSet } from "./hash.ts";
import type { HashKvResult, HashPoint } from "./hash.ts";
import type { KeyVersion } from "./key-version.ts";
import type { KeyLeases } from "./key-leases.ts";
import { MvccLoader } from "./mvcc-loader.ts";
import type { LoadedMvcc } from "./mvcc-loader.ts";
import { MvccStats } from "./mvcc-stats.ts";
import type { RecordCache } from "./fetching.ts";
import type { RangeView } from "./range-plan.ts";
import { encodeRevision, rowKey } from "../backend/revision.ts";
import type { RevisionKey } from "../backend/revision.ts";
import { TreeIndex } from "./tree-index.ts";
import { Doorkeeper } from "./doorkeeper.ts";
import { ValueCache } from "./value-cache.ts";
import { WriteTxn, type WriteTargets } from "./write-txn.ts";

/** Keys that one slice of a keep set visits. */
const SLICE_KEYS = 5000;
/** Keys that one slice of a compaction visits, and rows that it names: each is deleted from memory in that turn. */
const COMPACTION_SLICE_KEYS = 1000;

/** A compaction that is scheduled: reads below its revision fail already, index and rows are still to be cleaned. */
export interface CompactionJob {
  readonly revision: Revision;
  /** -1 if none; what the compaction's own hash is computed with. */
  readonly previousRevision: Revision;
  /** It was interrupted by a restart; its hash is not stored then. */
  readonly isResumed: boolean;
}

export interface MvccOptions {
  readonly buffer: WriteBuffer;
  readonly sizes: SizeAccounting;
  readonly leases: KeyLeases;
  readonly compatibility: Compatibility;
  readonly cacheBytes: number;
  /** The part of `cacheBytes` that the cache may use now. */
  readonly cacheShare?: () => number;
  readonly stats?: MvccStats | undefined;
}

/** The key-value store with its history: the index in memory, the records in buffer, cache and store. */
export class Mvcc implements RangeView, RecordCache {
  readonly #buffer: WriteBuffer;
  readonly #sizes: SizeAccounting;
  readonly #cache: ValueCache;
  readonly #doorkeeper = new Doorkeeper();
  readonly #hashes = new CompactionHashes();
  readonly #stats: MvccStats;
  readonly #targets: WriteTargets;
  readonly compatibility: Compatibility;
  readonly index = new TreeIndex();
  #currentRevision: Revision = 1;
  #compactRevision: Revision = -1;
  #cleanedRevision: Revision = -1;
  #jobs: readonly CompactionJob[] = [];
  /** Of `sizes.rows`: those that the saved index knows were there before. */
  #savedRows = 0;
  #savedRevision: Revision = 0;

  constructor({ buffer, sizes, leases, cacheBytes, cacheShare, compatibility, stats = new MvccStats() }: MvccOptions) {
    this.compatibility = compatibility;
    this.#buffer = buffer;
    this.#sizes = sizes;
    this.#cache = new ValueCache(cacheBytes, cacheShare);
    this.#stats = stats;
    this.#targets = { index: this.index, buffer, cache: this.#cache, sizes, leases, stats };
  }

  get currentRevision(): Revision {
    return this.#currentRevision;
  }

  /** -1 before the first compaction. Reads at exactly this revision still work. */
  get compactRevision(): Revision {
    return this.#compactRevision;
  }

  get cleanedRevision(): Revision {
    return this.#cleanedRevision;
  }

  /** Keys that have a value now. */
  get keyCount(): number {
    return this.index.aliveCount;
  }

  /** Records that there are, and other rows, which are few. */
  get records(): number {
    return this.#sizes.rows;
  }

  /** Written since the index was saved in the store. */
  get unsavedRecords(): number {
    return this.#sizes.addedRows - this.#savedRows;
  }

  /** Whether a compaction has gone beyond the saved index: a start can make no use of it then. */
  get isSavedIndexObsolete(): boolean {
    return this.#compactRevision > this.#savedRevision;
  }

  /** The index was saved as it was at a revision, when so many records were unsaved. */
  onIndexSaved(revision: Revision, unsavedRecords: number): void {
    this.#savedRevision = revision;
    this.#savedRows += unsavedRecords;
  }

  get cacheBytes(): number {
    return this.#cache.bytes;
  }

  /** For a fresh store, before the first write: takes the rows of bucket `key` in order. */
  loader(): MvccLoader {
    return new MvccLoader(this.index, this.#sizes);
  }

  /** Takes over what the loader found; a compaction that was interrupted becomes a job. */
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

  /** The record's bytes if memory holds them; otherwise read the store at `rowKey(revision)`. */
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

  admits(first: RevisionKey): boolean {
    return this.#doorkeeper.admits(first);
  }

  /** What was read from the store goes into the cache. */
  cacheFetched(revision: RevisionKey, record: Uint8Array): void {
    this.#cache.setFetched(revision.main, revision.sub, record);
  }

  /** The value that a key had at a revision; for an event's prev_kv ask for mod_revision − 1. Undefined if none or compacted. */
  revisionAt(key: Uint8Array, revision: Revision): KeyVersion | undefined {
    if (revision < this.#compactRevision) return undefined;
    const version = this.index.get(byteString(key))?.at(revision);
    return version?.isTombstone ? undefined : version;
  }

  /** What is read now, however long reading it takes. */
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

  /** Starts a transaction; only one at a time. */
  beginWrite(): WriteTxn {
    return new WriteTxn(this.#targets, this);
  }

  /**
   * Writes what a transaction has worked out, many changes in slices. Nobody sees any of them before the last, which makes
   * its revision the current one.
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

  /** A transaction of so many operations has been done; etcd counts those of more than one. */
  countTxn(operations: number): void {
    if (operations > 1) this.#stats.txns++;
  }

  /**
   * Makes everything below the revision unreadable. Throws compacted or future-revision. A store that was never
   * compacted accepts 0, as etcd does.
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

  /** Compactions scheduled and not yet finished, oldest first; they must be done in this order. */
  get compactionJobs(): readonly CompactionJob[] {
    return this.#jobs;
  }

  /**
   * Cleans the index; each slice names rows to delete: give them to `deleteRows` once no pin needs them. To be
   * started after the compaction's hash, which needs the rows.
   */
  *compactionSlices(job: CompactionJob): Generator<readonly KeyVersion[], void> {
    assert(job === this.#jobs[0], "compactions are done in their order");
    this.#cleanedRevision = job.revision;
    let from: string | undefined = "";
    while (from !== undefined) {
      const dropped: KeyVersion[] = [];
      from = this.index.compact(from, job.revision, COMPACTION_SLICE_KEYS, dropped);
      yield dropped;
    }
  }

  /** Rows that a compaction has dropped go from buffer and store. */
  deleteRows(rows: readonly KeyVersion[]): void {
    for (const row of rows) {
      this.#buffer.deleteRevision(row.main, row.sub, rowKey(row));
      this.#sizes.removeRow(row.rowBytes);
    }
  }

  /** After all slices have been deleted. */
  finishCompaction(job: CompactionJob): void {
    assert(job === this.#jobs[0], "compactions are done in their order");
    this.#setJobs(this.#jobs.slice(1));
    this.#buffer.put("meta", META.finishedCompactRevision, encodeCompactRevision(job.revision));
  }

  #setJobs(jobs: readonly CompactionJob[]): void {
    this.#jobs = jobs;
    this.#sizes.setCompacting(jobs.length > 0);
  }

  /** What to hash with for a requested revision, 0 for now. Throws compacted or future-revision. */
  hashPoint(revision: Revision): HashPoint {
    if (revision > 0 && revision < this.#compactRevision) throw new DomainError("compacted");
    if (revision > this.#currentRevision) throw new DomainError("future-revision");
    return { revision: revision <= 0 ? this.#currentRevision : revision, compactRevision: this.#compactRevision };
  }

  /** Per key the newest version at the revision, in slices. Throws compacted if a compaction overtakes it. */
  *buildKeepSet({ revision, compactRevision }: HashPoint): Slices<KeepSet> {
    const keep = new KeepSet(compactRevision);
    const allKeys = { from: "", to: undefined, isSingle: false };
    let rest: Parameters<TreeIndex["scan"]>[0] | undefined = allKeys;
    while (rest) {
      if (this.#cleanedRevision > revision) throw new DomainError("compacted");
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
    // 0 asks for the hash of now, never for that of a compaction at 0.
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
