import { must } from "../../lib/base/assert.ts";
import { byteString } from "../../lib/base/byte-string.ts";
import type { ByteString } from "../../lib/base/byte-string.ts";
import type { LeaseId, Revision } from "../../lib/base/ids.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { SizeAccounting } from "../../storage/backend/size-accounting.ts";
import { readIndexPage } from "./index-page.ts";
import { keyVersion, type KeyVersion } from "./key-version.ts";
import { decodeRecord } from "./record-codec.ts";
import { decodeRevision, packSubRevision } from "../../storage/backend/revision.ts";
import type { TreeIndex } from "./tree-index.ts";

/**
 * The overall state of the key space, as loaded from a store. The store may hold a saved index, which is a copy of the
 * in-memory key index as of some revision. Only later rows then have to be loaded.
 */
export interface LoadedMvcc {
  /** The main revision of the last row, 0 if there is none. */
  readonly lastRevision: Revision;
  /** The compact revisions. Each is -1 if it is absent from the store. */
  readonly scheduledCompactRevision: Revision;
  readonly finishedCompactRevision: Revision;
  /** The number of records that the saved index does not cover. */
  readonly unsavedRecords: number;
  /** The revision of the saved index, or 0 if there is none. */
  readonly savedRevision: Revision;
}

/** The soft limit on the number of versions that one compaction step drops. Each is held in memory as an object. */
const COMPACTION_BATCH_SIZE = 1000;

/** Rebuilds the index from the rows of bucket `key`, given in order. */
export class MvccLoader {
  readonly #index: TreeIndex;
  readonly #sizes: SizeAccounting;
  /** The lease of each existing key that has one. */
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

  /** The number of rows loaded, with one record each. */
  get rows(): number {
    return this.#rows;
  }

  /**
   * Loads a page of the saved index. All pages must be loaded before the rows, which start after the saved index's
   * revision. A later page may hold newer versions of the same key.
   */
  loadIndexPage(page: Uint8Array): void {
    for (const { key, lease, versions } of readIndexPage(page)) {
      for (const version of versions) this.#add(key, version);
      this.#attach(key, lease);
    }
  }

  /** Applies a compaction that finished after the index was saved. */
  compact(revision: Revision): void {
    for (let from: ByteString | undefined = ""; from !== undefined;) {
      const dropped: KeyVersion[] = [];
      from = this.#index.compact(from, revision, COMPACTION_BATCH_SIZE, dropped);
      for (const { rowBytes } of dropped) this.#sizes.removeRow(rowBytes);
    }
  }

  /**
   * Repacks the index into its smallest layout. Its estimated memory then does not exceed that of the index in the
   * process that wrote these rows.
   */
  pack(): Slices<void> {
    return this.#index.pack();
  }

  /** Loads a row. The row key begins at `position` in `key`. */
  row(key: Uint8Array, position: number, record: Uint8Array): void {
    const revision = must(decodeRevision(key, position), "a row in the key bucket has a revision as its key");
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
    // Index pages list their keys in order, so appending is the common case.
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
