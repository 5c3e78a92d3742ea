import type { Compatibility } from "../base/compatibility.ts";
import { must } from "../base/assert.ts";
import { byteString, bytesOf } from "../base/byte-string.ts";
import type { ByteString } from "../base/byte-string.ts";
import type { LeaseId, Revision } from "../base/ids.ts";
import { KeyPrints } from "../base/key-prints.ts";
import { keyUnits, type Pace } from "../base/pace.ts";
import type { Slices } from "../base/slices.ts";
import { RevisionRows } from "../backend/revision-rows.ts";
import type { SizeAccounting } from "../backend/size-accounting.ts";
import type { WriteBuffer } from "../backend/write-buffer.ts";
import type { KeyChange } from "./events.ts";
import type { HistoryIndex, KeyHistory } from "./key-history.ts";
import type { KeyLeases } from "./key-leases.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import type { MvccTallies } from "./mvcc-tallies.ts";
import type { RangeView } from "./range-plan.ts";
import { encodeRecord, encodeTombstone } from "./record-codec.ts";
import { REVISION_BYTES, TOMBSTONE_BYTES, type RevisionKey } from "../backend/revision.ts";
import type { TreeIndex } from "./tree-index.ts";
import { TxnIndex } from "./txn-index.ts";
import type { ValueCache } from "./value-cache.ts";

/** Everything that a write touches. */
export interface WriteTargets {
  readonly index: TreeIndex;
  readonly buffer: WriteBuffer;
  readonly cache: ValueCache;
  readonly sizes: SizeAccounting;
  readonly leases: KeyLeases;
  readonly tallies: MvccTallies;
}

/** A change that is worked out down to its bytes in the store. */
interface Change extends KeyChange {
  readonly record: Uint8Array;
}

const NO_VALUE = new Uint8Array();

/** One request may delete a million keys, and the collector's pauses grow with what they take: no more is kept than has to be. */
class Deletion implements Change {
  readonly name: ByteString;
  readonly version: KeyVersion;
  readonly record: Uint8Array;

  constructor(name: ByteString, main: Revision, sub: number) {
    this.name = name;
    this.record = encodeTombstone(bytesOf(name));
    const rowBytes = TOMBSTONE_BYTES + this.record.length;
    this.version = { main, sub, isTombstone: true, createRevision: 0, version: 0, rowBytes };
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

/** Changes written in one turn; more are written in slices of as many. Long keys count for several. */
const SLICE_CHANGES = 1000;
/** Keys of a range looked at between two pauses. */
const SLICE_KEYS = 1000;

/**
 * The changes of one transaction: all have the same main revision, and count up the sub revision, puts and deletions
 * alike. They are worked out first, and reads through the transaction see them; nobody else does, and nothing has happened
 * if it fails there. `write` makes them so, and cannot fail.
 */
export class WriteTxn implements RangeView {
  readonly #targets: WriteTargets;
  readonly #view: RangeView;
  readonly #main: Revision;
  readonly #changes: Change[] = [];
  /** Made for the first look after a change; holds the first `indexed` changes. */
  #index: TxnIndex | undefined;
  #indexed = 0;
  /** Of the keys of the first `printed` changes. */
  #prints: KeyPrints | undefined;
  #printed = 0;
  #operations = 0;
  #rowBytes = 0;
  #putBytes = 0;
  #puts = 0;
  #deletes = 0;

  /** `view`: the store as it is before. */
  constructor(targets: WriteTargets, view: RangeView) {
    this.#targets = targets;
    this.#view = view;
    this.#main = view.currentRevision + 1;
  }

  get index(): HistoryIndex {
    if (this.#changes.length === 0) return this.#targets.index;
    this.#index ??= new TxnIndex(this.#targets.index);
    for (; this.#indexed < this.#changes.length; this.#indexed++) {
      const { name, version } = must(this.#changes[this.#indexed]);
      this.#index.add(name, version);
    }
    return this.#index;
  }

  /** In their order. */
  get changes(): readonly KeyChange[] {
    return this.#changes;
  }

  /** The revision that a read sees now: the new one as soon as something has changed. */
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

  /** Ranges, puts and deletions so far. */
  get operations(): number {
    return this.#operations;
  }

  noteRange(): void {
    this.#operations++;
    this.#view.noteRange();
  }

  /** The record of a change of this transaction. */
  record({ main, sub }: RevisionKey): Uint8Array | undefined {
    return main === this.#main ? this.#changes[sub]?.record : undefined;
  }

  put(key: Uint8Array, value: Uint8Array, lease: LeaseId): void {
    this.#operations++;
    this.#puts++;
    this.#putBytes += key.length + value.length;
    const name = byteString(key);
    const known = this.#known(key, name);
    const isNew = known === undefined || !known.isAlive;
    const main = this.#main;
    const createRevision = isNew ? main : known.createRevision;
    const version = isNew ? 1 : known.version + 1;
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
    });
  }

  /** The version that is deleted, if the key has a value. */
  deleteKey(key: Uint8Array, name = byteString(key)): KeyVersion | undefined {
    this.#operations++;
    this.#deletes++;
    const known = this.#known(key, name);
    return known?.isAlive ? this.#delete(name, known.newest()) : undefined;
  }

  /** The versions that are deleted, in key order. */
  *deleteRange(range: KeyRange, pace: Pace): Slices<readonly KeyVersion[]> {
    if (range.isSingle) {
      const deleted = this.deleteKey(bytesOf(range.from), range.from);
      return deleted ? [deleted] : [];
    }
    this.#operations++;
    this.#deletes++;
    const deleted: KeyVersion[] = [];
    // As it is before: the scan never comes back to a key, and to look at each deletion again costs more than all the rest.
    const { index } = this;
    let rest: KeyRange | undefined = range;
    while (rest) {
      let units = 0;
      rest = index.scan(rest, SLICE_KEYS, (history) => {
        const key = history.isAlive ? history.key : undefined;
        units += keyUnits(key?.length ?? 0);
        if (key !== undefined) deleted.push(this.#delete(key, history.newest()));
      });
      if (pace.isDue(units)) yield;
    }
    return deleted;
  }

  /** The key as the transaction sees it. Few write a key twice: most need no index of their own for that. */
  #known(key: Uint8Array, name: ByteString): KeyHistory | undefined {
    if (this.#changes.length === 0) return this.#targets.index.get(name);
    this.#prints ??= new KeyPrints();
    for (; this.#printed < this.#changes.length; this.#printed++)
      this.#prints.add(must(this.#changes[this.#printed]).key);
    return (this.#prints.mayHave(key) ? this.index : this.#targets.index).get(name);
  }

  /**
   * Writes the changes. Many are written in slices: first into the index, where nobody looks for a revision that is not
   * the current one yet, then to the leases, and at last, in one turn, to where they would be seen.
   */
  write(): Slices<void> | undefined {
    let units = 0;
    if (this.#changes.some(({ name }) => (units += keyUnits(name.length)) > SLICE_CHANGES))
      return this.#writeInSlices();
    for (const change of this.#changes) {
      this.#toIndex(change);
      this.#toLeases(change);
      this.#targets.buffer.putRevision(change.version, change.record);
    }
    this.#count();
    return undefined;
  }

  *#writeInSlices(): Slices<void> {
    const { buffer, leases } = this.#targets;
    const rows = new RevisionRows();
    yield* this.#eachInSlices((change) => {
      this.#toIndex(change);
      rows.append(change.version, change.record);
    });
    yield* leases.changing(this.#eachInSlices((change) => this.#toLeases(change)));
    buffer.putRevisions(rows);
    this.#count();
  }

  *#eachInSlices(write: (change: Change) => void): Slices<void> {
    let units = 0;
    for (const change of this.#changes) {
      write(change);
      units += keyUnits(change.name.length);
      if (units < SLICE_CHANGES) continue;
      units = 0;
      yield;
    }
  }

  #toIndex({ name, version, record }: Change): void {
    const { index, cache } = this.#targets;
    index.add(name, index.get(name), version);
    if (!version.isTombstone) cache.set(version.main, version.sub, record);
  }

  #toLeases({ name, lease }: Change): void {
    const { leases } = this.#targets;
    if (lease === 0n) leases.detach(name);
    else leases.attach(name, lease);
  }

  #count(): void {
    const { sizes, tallies } = this.#targets;
    sizes.added(this.#rowBytes, this.#changes.length);
    tallies.puts += this.#puts;
    tallies.putBytes += this.#putBytes;
    tallies.deletes += this.#deletes;
  }

  #delete(name: ByteString, newest: KeyVersion): KeyVersion {
    const deletion = new Deletion(name, this.#main, this.#changes.length);
    this.#rowBytes += deletion.version.rowBytes;
    this.#changes.push(deletion);
    return newest;
  }
}
