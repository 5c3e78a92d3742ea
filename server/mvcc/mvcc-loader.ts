import { must } from "../base/assert.ts";
import { byteString } from "../base/byte-string.ts";
import type { ByteString } from "../base/byte-string.ts";
import type { LeaseId, Revision } from "../base/ids.ts";
import { LargeMap } from "../base/large-map.ts";
import type { Slices } from "../base/slices.ts";
import type { SizeAccounting } from "../backend/size-accounting.ts";
import { readIndexPage } from "./index-page.ts";
import { keyVersion, type KeyVersion } from "./key-version.ts";
import { decodeRecord } from "./record-codec.ts";
import { decodeRevision, packSubRevision } from "../backend/revision.ts";
import type { TreeIndex } from "./tree-index.ts";

/** What the rows of a store say about the key space as a whole. */
export interface LoadedMvcc {
  /** The main revision of the last row, 0 if there is none. */
  readonly lastRevision: Revision;
  /** -1 if absent, as the next. */
  readonly scheduledCompactRevision: Revision;
  readonly finishedCompactRevision: Revision;
  /** Records that no saved index knows. */
  readonly unsavedRecords: number;
  /** Up to where one knows them; 0: there is none. */
  readonly savedRevision: Revision;
}

/** Limits the dropped versions that are in memory as objects. */
const COMPACTION_BATCH_SIZE = 1000;

/** Rebuilds the index from the rows of bucket `key`, given in order. */
export class MvccLoader {
  readonly #index: TreeIndex;
  readonly #sizes: SizeAccounting;
  /** Of the keys that have a value and a lease. */
  readonly leases = new LargeMap<LeaseId>();
  #lastRevision: Revision = 0;
  #greatestKey: ByteString = "";
  #rows = 0;

  constructor(index: TreeIndex, sizes: SizeAccounting) {
    this.#index = index;
    this.#sizes = sizes;
  }

  get lastRevision(): Revision {
    return this.#lastRevision;
  }

  /** Rows that were taken, each a record. */
  get rows(): number {
    return this.#rows;
  }

  /** A page of the saved index: before all rows, which begin after its revision. A later page may have newer versions of the same key. */
  loadIndexPage(page: Uint8Array): void {
    for (const { key, lease, versions } of readIndexPage(page)) {
      for (const version of versions) this.#add(key, version);
      this.#attach(key, lease);
    }
  }

  /** The saved index does not know of the compactions that were finished after it. */
  compact(revision: Revision): void {
    for (let from: ByteString | undefined = ""; from !== undefined;) {
      const dropped: KeyVersion[] = [];
      from = this.#index.compact(from, revision, COMPACTION_BATCH_SIZE, dropped);
      for (const { rowBytes } of dropped) this.#sizes.removeRow(rowBytes);
    }
  }

  /** Gives the index its smallest layout, so that it counts for no more than the index that wrote these rows. */
  pack(): Slices<void> {
    return this.#index.pack();
  }

  /** The row key begins at `position` of `key`. */
  row(key: Uint8Array, position: number, record: Uint8Array): void {
    const revision = must(decodeRevision(key, position), "a row of bucket key has a revision as its key");
    const kv = decodeRecord(record);
    const name = byteString(kv.key);
    const rowBytes = key.length - position + record.length;
    const version = keyVersion(
      revision.main,
      packSubRevision(revision),
      Number(kv.createRevision),
      Number(kv.version),
      rowBytes,
    );
    this.#add(name, version);
    this.#attach(name, kv.lease);
    this.#rows++;
  }

  #add(key: ByteString, version: KeyVersion): void {
    // Pages have their keys in order.
    if (key > this.#greatestKey) {
      this.#greatestKey = key;
      this.#index.append(key, version);
    } else this.#index.add(key, this.#index.get(key), version);
    this.#sizes.addRows(version.rowBytes);
    this.#lastRevision = Math.max(this.#lastRevision, version.main);
  }

  #attach(key: ByteString, lease: LeaseId): void {
    if (lease !== 0n) this.leases.set(key, lease);
    else if (this.leases.size > 0) this.leases.delete(key);
  }
}
