import type { Compatibility } from "../base/compatibility.ts";
import { must } from "../base/assert.ts";
import { byteString, bytesOf } from "../base/byte-string.ts";
import type { ByteString } from "../base/byte-string.ts";
import type { LeaseId, Revision } from "../base/ids.ts";
import { KeyFingerprints } from "../base/key-fingerprints.ts";
import { keyUnits, type Pace } from "../base/pace.ts";
import type { Slices } from "../base/slices.ts";
import { RevisionRows } from "../backend/revision-rows.ts";
import type { SizeAccounting } from "../backend/size-accounting.ts";
import type { WriteBuffer } from "../backend/write-buffer.ts";
import type { KeyChange } from "./events.ts";
import type { HistoryIndex, KeyHistory } from "./key-history.ts";
import { KeyIndex } from "./key-index.ts";
import type { KeyLeases } from "./key-leases.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import type { MvccStats } from "./mvcc-stats.ts";
import type { RangeView } from "./range-plan.ts";
import { encodeRecord, encodeTombstone } from "./record-codec.ts";
import { REVISION_BYTES, TOMBSTONE_BYTES, type RevisionKey } from "../backend/revision.ts";
import type { TreeIndex } from "./tree-index.ts";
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
}

/** A change together with the encoded record that the store will hold. */
interface Change extends KeyChange {
  readonly record: Uint8Array;
  /** The key's handle in the store's index, if staging has looked it up there. */
  readonly handle?: KeyIndex | undefined;
}

const NO_VALUE = new Uint8Array();

/**
 * The deletion of one key. It keeps as few fields as possible, because one request may delete a million keys, and
 * garbage collection pauses grow with their memory.
 */
class Deletion implements Change {
  readonly name: ByteString;
  readonly record: Uint8Array;
  readonly #main: Revision;
  readonly #sub: number;

  constructor(name: ByteString, main: Revision, sub: number) {
    this.name = name;
    this.record = encodeTombstone(bytesOf(name));
    this.#main = main;
    this.#sub = sub;
  }

  get version(): KeyVersion {
    const rowBytes = TOMBSTONE_BYTES + this.record.length;
    return { main: this.#main, sub: this.#sub, isTombstone: true, createRevision: 0, version: 0, rowBytes };
  }

  get key(): Uint8Array {
    return this.record.subarray(-this.name.length);
  }

  get value(): Uint8Array {
    return NO_VALUE;
  }

  get lease(): LeaseId {
    return 0n;
  }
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
 */
export class WriteTxn implements RangeView {
  readonly #targets: WriteTargets;
  readonly #view: RangeView;
  readonly #main: Revision;
  /** The index's generation before any change had a handle. */
  readonly #generation: number;
  readonly #changes: Change[] = [];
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

  /** The staged changes, in order. */
  get changes(): readonly KeyChange[] {
    return this.#changes;
  }

  /**
   * The revision that a read in this transaction sees. It is the transaction's new revision once a change is staged.
   */
  get currentRevision(): Revision {
    return this.#changes.length === 0 ? this.#main - 1 : this.#main;
  }

  get compatibility(): Compatibility {
    return this.#view.compatibility;
  }

  get compactRevision(): Revision {
    return this.#view.compactRevision;
  }

  get cleanedRevision(): Revision {
    return this.#view.cleanedRevision;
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
    return main === this.#main ? this.#changes[sub]?.record : undefined;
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
    const sub = this.#changes.length;
    const record = encodeRecord(key, value, { createRevision, modRevision: main, version, lease });
    const rowBytes = REVISION_BYTES + record.length;
    this.#rowBytes += rowBytes;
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

  /** Stages the deletion of a key. Returns the deleted version, or undefined if the key does not exist. */
  deleteKey(key: Uint8Array, name = byteString(key)): KeyVersion | undefined {
    this.#operations++;
    this.#deletes++;
    const existing = this.#findHistory(key, name);
    return existing?.isAlive ? this.#delete(name, existing.newest()) : undefined;
  }

  /**
   * Stages the deletion of a range. Returns the deleted versions in key order if `shouldReturnVersions` is set, and
   * otherwise none.
   */
  *deleteRange(range: KeyRange, pace: Pace, shouldReturnVersions = false): Slices<readonly KeyVersion[]> {
    if (range.isSingle) {
      const deleted = this.deleteKey(bytesOf(range.from), range.from);
      return deleted && shouldReturnVersions ? [deleted] : [];
    }
    this.#operations++;
    this.#deletes++;
    const deleted: KeyVersion[] = [];
    // Scan the index as it was before this deletion. The scan visits each key only once, and adding each deletion to
    // the transaction's index would cost more than all the other work.
    const { index } = this;
    let rest: KeyRange | undefined = range;
    while (rest) {
      let weightedKeyCount = 0;
      rest = index.scan(rest, SLICE_KEYS, (history) => {
        const key = history.isAlive ? history.key : undefined;
        weightedKeyCount += keyUnits(key?.length ?? 0);
        if (key === undefined) return;
        const version = this.#delete(key, history.newest());
        if (shouldReturnVersions) deleted.push(version);
      });
      if (pace.shouldYield(weightedKeyCount)) yield;
    }
    return deleted;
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
    let weightedKeyCount = 0;
    if (this.#changes.some(({ name }) => (weightedKeyCount += keyUnits(name.length)) > SLICE_CHANGES))
      return this.#writeInSlices();
    for (const change of this.#changes) {
      this.#writeToIndex(change);
      this.#updateLease(change);
      this.#targets.buffer.putRevision(change.version, change.record);
    }
    this.#updateStats();
    return undefined;
  }

  *#writeInSlices(): Slices<void> {
    const { buffer, leases } = this.#targets;
    const rows = new RevisionRows();
    yield* this.#eachInSlices((change) => {
      this.#writeToIndex(change);
      rows.append(change.version, change.record);
    });
    yield* leases.updateInSlices(this.#eachInSlices((change) => this.#updateLease(change)));
    buffer.putRevisions(rows);
    this.#updateStats();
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
    if (!version.isTombstone) cache.set(version.main, version.sub, record);
  }

  #updateLease({ name, lease }: Change): void {
    const { leases } = this.#targets;
    if (lease === 0n) leases.detach(name);
    else leases.attach(name, lease);
  }

  #updateStats(): void {
    const { sizes, stats } = this.#targets;
    sizes.addRows(this.#rowBytes, this.#changes.length);
    stats.puts += this.#puts;
    stats.putBytes += this.#putBytes;
    stats.deletes += this.#deletes;
  }

  #delete(name: ByteString, newest: KeyVersion): KeyVersion {
    const deletion = new Deletion(name, this.#main, this.#changes.length);
    this.#rowBytes += deletion.version.rowBytes;
    this.#changes.push(deletion);
    return newest;
  }
}
