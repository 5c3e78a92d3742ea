import { must } from "../../lib/base/assert.ts";
import { byteString, bytesOf } from "../../lib/base/byte-string.ts";
import type { ByteString } from "../../lib/base/byte-string.ts";
import type { LeaseId, Revision } from "../../lib/base/ids.ts";
import { KeyFingerprints } from "../../lib/base/key-fingerprints.ts";
import { keyUnits, type Pace } from "../../lib/base/pace.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { PRIVATE_BUCKET, PRIVATE_ROWS } from "../../storage/backend/buckets.ts";
import { RevisionRows } from "../../storage/backend/revision-rows.ts";
import type { SizeAccounting } from "../../storage/backend/size-accounting.ts";
import { uint64Bytes } from "../../storage/backend/uint64.ts";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";
import { stagedBytes } from "../../lib/memory/limits.ts";
import type { KeyChange } from "./events.ts";
import type { HistoryIndex, KeyHistory } from "./key-history.ts";
import { KeyIndex } from "./key-index.ts";
import type { KeyLeases } from "./key-leases.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import type { MvccStats } from "./mvcc-stats.ts";
import { PartialRevision } from "./partial-revision.ts";
import { PiecedChanges } from "./pieced-changes.ts";
import type { RangeView } from "./range-plan.ts";
import { encodeRecord } from "./record-codec.ts";
import { REVISION_BYTES, TOMBSTONE_BYTES, type RevisionKey } from "../../storage/backend/revision.ts";
import type { TreeIndex } from "./tree-index.ts";
import { Deletion, type Change } from "./staged-change.ts";
import { TxnIndex } from "./txn-index.ts";
import type { ValueCache } from "./value-cache.ts";

/** Follows the newest version of every key. It is called while an entry is written, so it must not throw. */
export interface KeyObserver {
  onKeyWritten(key: ByteString, previous: KeyVersion | undefined, next: KeyVersion): void;
}

/** The structures that a write transaction updates. */
export interface WriteTargets {
  readonly index: TreeIndex;
  readonly buffer: WriteBuffer;
  readonly cache: ValueCache;
  readonly sizes: SizeAccounting;
  readonly leases: KeyLeases;
  readonly stats: MvccStats;
  readonly observers: readonly KeyObserver[];
  /** The memory at which the staged changes are written as a piece. */
  readonly pieceBytes: number;
  /** Called before the first piece of a revision is written. */
  readonly onFirstPiece: () => void;
}

/**
 * The maximum number of changes that are written without yielding. A larger transaction is written in time slices of
 * this many changes. A long key counts as several changes.
 */
const SLICE_CHANGES = 1000;
/** The number of keys of a range that are scanned in one step. */
const SLICE_KEYS = 1000;

/**
 * A write transaction on the MVCC store. Its changes share one main revision, and each put or deletion takes the next
 * sub revision.
 *
 * The changes are staged first. Only reads through this transaction see them, so a failure at that stage has no effect.
 * `write` then commits them, and cannot fail.
 *
 * A small entry may change more than fits in memory. Whenever `isFull` is set, the caller therefore runs `writePiece`
 * before the next change. Readers see nothing of the pieces until `write` ends, but the transaction must not fail anymore.
 */
export class WriteTxn {
  readonly #targets: WriteTargets;
  readonly #view: RangeView;
  readonly #main: Revision;
  /** The index's generation before any change had a handle. */
  readonly #generation: number;
  readonly #changes: Change[] = [];
  #stagedBytes = 0;
  /** The changes of the pieces so far, and the leases of those that have one, by sub revision. */
  #pieces: { readonly changes: PiecedChanges; readonly leases: Map<number, LeaseId> } | undefined;
  /** The store's index plus the first `#indexedCount` changes. Created on the first read after a change. */
  #index: TxnIndex | undefined;
  #indexedCount = 0;
  /** Fingerprints (short hashes) of the keys of the first `#fingerprintedCount` changes. */
  #fingerprints: KeyFingerprints | undefined;
  #fingerprintedCount = 0;
  #operations = 0;
  #rowBytes = 0;
  #putBytes = 0;
  #puts = 0;
  #deletes = 0;

  /** `view` shows the store as it is before the transaction. */
  constructor(targets: WriteTargets, view: RangeView) {
    this.#targets = targets;
    this.#view = view;
    this.#main = view.currentRevision + 1;
    this.#generation = targets.index.generation;
  }

  get index(): HistoryIndex {
    if (this.#changes.length === 0) return this.#targets.index;
    this.#index ??= new TxnIndex(this.#targets.index);
    for (; this.#indexedCount < this.#changes.length; this.#indexedCount++) {
      const { name, version } = must(this.#changes[this.#indexedCount]);
      this.#index.add(name, version);
    }
    return this.#index;
  }

  /** The changes, in order. Empty if they have been written in pieces. */
  get changes(): readonly KeyChange[] {
    return this.#changes;
  }

  get piecedChanges(): PiecedChanges | undefined {
    return this.#pieces?.changes;
  }

  get changeCount(): number {
    return (this.#pieces?.changes.count ?? 0) + this.#changes.length;
  }

  get isFull(): boolean {
    return this.#stagedBytes >= this.#targets.pieceBytes;
  }

  /**
   * The revision that a read in this transaction sees. It is the transaction's new revision once a change is staged.
   */
  get currentRevision(): Revision {
    return this.changeCount === 0 ? this.#main - 1 : this.#main;
  }

  /**
   * Returns the store as the transaction sees it now, for use after `write`. A response plans its ranges there, so that
   * applying the entry keeps no versions for it. The view does not keep the transaction in memory.
   */
  viewForResponse(): RangeView {
    const { changeCount, currentRevision } = this;
    const view = this.#view;
    const { index } = this.#targets;
    return {
      index: changeCount === 0 ? index : new PartialRevision(index, this.#main, changeCount),
      currentRevision,
      compactRevision: view.compactRevision,
      get cleanedRevision() {
        return view.cleanedRevision;
      },
      compatibility: view.compatibility,
      countRange: () => undefined,
    };
  }

  /** The number of ranges, puts and deletions so far. */
  get operations(): number {
    return this.#operations;
  }

  countRange(): void {
    this.#operations++;
    this.#view.countRange();
  }

  /** The record of a change staged in this transaction; undefined for any other revision. */
  record({ main, sub }: RevisionKey): Uint8Array | undefined {
    return main === this.#main ? this.#changes[sub - (this.#pieces?.changes.count ?? 0)]?.record : undefined;
  }

  put(key: Uint8Array, value: Uint8Array, lease: LeaseId): void {
    this.#operations++;
    this.#puts++;
    this.#putBytes += key.length + value.length;
    const name = byteString(key);
    const existing = this.#findHistory(key, name);
    const isNew = existing === undefined || !existing.isAlive;
    const main = this.#main;
    const createRevision = isNew ? main : existing.createRevision;
    const version = isNew ? 1 : existing.version + 1;
    const sub = this.changeCount;
    const record = encodeRecord(key, value, { createRevision, modRevision: main, version, lease });
    const rowBytes = REVISION_BYTES + record.length;
    this.#count(rowBytes);
    this.#changes.push({
      name,
      key,
      value,
      lease,
      version: { main, sub, isTombstone: false, createRevision, version, rowBytes },
      record,
      handle: existing instanceof KeyIndex ? existing : undefined,
    });
  }

  /** Stages the deletion of a key. Returns whether the key existed. */
  deleteKey(key: Uint8Array, name = byteString(key)): boolean {
    this.#operations++;
    this.#deletes++;
    const exists = this.#findHistory(key, name)?.isAlive === true;
    if (exists) this.#delete(name, undefined);
    return exists;
  }

  /** Stages the deletion of a range, and writes pieces as it needs. */
  *deleteRange(range: KeyRange, pace: Pace): Slices<void> {
    if (range.isSingle) return void this.deleteKey(bytesOf(range.from), range.from);
    this.#operations++;
    this.#deletes++;
    // Scan the index as it was before this deletion. The scan visits each key only once, and adding each deletion to
    // the transaction's index would cost more than all the other work.
    let { index } = this;
    let rest: KeyRange | undefined = range;
    while (rest) {
      if (this.isFull) {
        yield* this.writePiece();
        ({ index } = this);
      }
      let weightedKeyCount = 0;
      rest = index.scan(rest, SLICE_KEYS, (history) => {
        const key = history.isAlive ? history.key : undefined;
        weightedKeyCount += keyUnits(key?.length ?? 0);
        if (key !== undefined) this.#delete(key, range);
      });
      if (pace.shouldYield(weightedKeyCount)) yield;
    }
  }

  /**
   * Moves the staged changes to the index and the write buffer, and pauses so that they can be flushed. A row marks the
   * revision as unfinished until `write` ends, and a start discards such a revision.
   */
  *writePiece(): Slices<void> {
    const { index, buffer, onFirstPiece } = this.#targets;
    if (!this.#pieces) {
      onFirstPiece();
      buffer.put(PRIVATE_BUCKET, PRIVATE_ROWS.unfinishedRevision, uint64Bytes(this.#main));
      this.#pieces = { changes: new PiecedChanges(index, this.#main), leases: new Map() };
    }
    buffer.putRevisions(yield* this.#indexInSlices());
    for (const { name, range, lease } of this.#changes) {
      if (lease !== 0n) this.#pieces.leases.set(this.#pieces.changes.count, lease);
      this.#pieces.changes.add(range ?? name);
    }
    this.#changes.length = this.#stagedBytes = this.#indexedCount = this.#fingerprintedCount = 0;
    this.#index = this.#fingerprints = undefined;
    yield;
  }

  /**
   * Returns a key's history as this transaction sees it. Few transactions write a key twice, so checking the
   * fingerprints first lets most transactions avoid building an index of their own.
   */
  #findHistory(key: Uint8Array, name: ByteString): KeyHistory | undefined {
    if (this.#changes.length === 0) return this.#targets.index.get(name);
    this.#fingerprints ??= new KeyFingerprints();
    for (; this.#fingerprintedCount < this.#changes.length; this.#fingerprintedCount++)
      this.#fingerprints.add(must(this.#changes[this.#fingerprintedCount]).key);
    return (this.#fingerprints.mayHave(key) ? this.index : this.#targets.index).get(name);
  }

  /**
   * Commits the staged changes. A small transaction is written immediately. For a large one, returns time-sliced work
   * that the caller must run. The work updates the following in order, which keeps the transaction invisible until the
   * end:
   * 1. The index. No reader looks for a revision beyond the current one, so the changes are not visible yet.
   * 2. The leases.
   * 3. The write buffer. Readers can see changes there, so it is updated in a single event-loop iteration.
   */
  write(): Slices<void> | undefined {
    if (this.#pieces) return this.#finishPieces();
    let weightedKeyCount = 0;
    if (this.#changes.some(({ name }) => (weightedKeyCount += keyUnits(name.length)) > SLICE_CHANGES))
      return this.#writeInSlices();
    for (const change of this.#changes) {
      this.#writeToIndex(change);
      this.#updateLease(change.name, change.lease);
      this.#targets.buffer.putRevision(change.version, change.record);
    }
    this.#updateStats();
    return undefined;
  }

  *#writeInSlices(): Slices<void> {
    const { buffer, leases } = this.#targets;
    const rows = yield* this.#indexInSlices();
    yield* leases.updateInSlices(this.#eachInSlices(({ name, lease }) => this.#updateLease(name, lease)));
    buffer.putRevisions(rows);
    this.#updateStats();
  }

  /** The leases change last, because their readers must wait meanwhile. */
  *#finishPieces(): Slices<void> {
    const { buffer, leases } = this.#targets;
    yield* this.writePiece();
    yield* leases.updateInSlices(this.#updateLeasesOfPieces());
    buffer.delete(PRIVATE_BUCKET, PRIVATE_ROWS.unfinishedRevision);
    this.#updateStats();
  }

  *#updateLeasesOfPieces(): Slices<void> {
    const { changes, leases } = must(this.#pieces);
    for (const batch of changes.batches()) {
      for (const { name, version } of batch) this.#updateLease(name, leases.get(version.sub) ?? 0n);
      yield;
    }
  }

  /** Writes the staged changes to the index, and returns their rows. */
  *#indexInSlices(): Slices<RevisionRows> {
    const rows = new RevisionRows();
    yield* this.#eachInSlices((change) => {
      this.#writeToIndex(change);
      rows.append(change.version, change.record);
    });
    return rows;
  }

  *#eachInSlices(write: (change: Change) => void): Slices<void> {
    let weightedKeyCount = 0;
    for (const change of this.#changes) {
      write(change);
      weightedKeyCount += keyUnits(change.name.length);
      if (weightedKeyCount < SLICE_CHANGES) continue;
      weightedKeyCount = 0;
      yield;
    }
  }

  #writeToIndex({ name, version, record, handle }: Change): void {
    const { index, cache, observers } = this.#targets;
    const existing = handle && index.generation === this.#generation ? handle : index.get(name);
    for (const observer of observers) observer.onKeyWritten(name, existing?.newest(), version);
    index.add(name, existing, version);
    // Pieces would evict the records that clients read.
    if (!version.isTombstone && !this.#pieces) cache.set(version.main, version.sub, record);
  }

  #updateLease(name: ByteString, lease: LeaseId): void {
    const { leases } = this.#targets;
    if (lease === 0n) leases.detach(name);
    else leases.attach(name, lease);
  }

  #updateStats(): void {
    const { sizes, stats } = this.#targets;
    sizes.addRows(this.#rowBytes, this.changeCount);
    stats.puts += this.#puts;
    stats.putBytes += this.#putBytes;
    stats.deletes += this.#deletes;
  }

  #delete(name: ByteString, range: KeyRange | undefined): void {
    const deletion = new Deletion(name, this.#main, this.changeCount, range);
    this.#count(TOMBSTONE_BYTES + deletion.record.length);
    this.#changes.push(deletion);
  }

  #count(rowBytes: number): void {
    this.#rowBytes += rowBytes;
    this.#stagedBytes += stagedBytes(1, rowBytes);
  }
}
