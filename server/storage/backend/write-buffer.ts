import { assert } from "../../lib/base/assert.ts";
import { byteString, bytesOf } from "../../lib/base/byte-string.ts";
import type { Index, Revision, Term } from "../../lib/base/ids.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { ConfState } from "../../lib/proto/raft-message.ts";
import { bucketKey, META } from "./buckets.ts";
import type { AnyBucket } from "./buckets.ts";
import { confStateJson } from "./conf-state-json.ts";
import type { RevisionKey } from "./revision.ts";
import { RevisionRows, SLICE_ROWS } from "./revision-rows.ts";
import type { StoreOperation, StoreRow } from "./store.ts";
import { uint64Bytes } from "./uint64.ts";

/** A row in the buffer: its value, a deletion, or undefined if the caller must read the store. */
export type BufferedRow = Uint8Array | "deleted" | undefined;

/** The Raft log position that the store has reached once a batch is written. The position is part of the same batch. */
export interface AppliedPosition {
  readonly index: Index;
  readonly term: Term;
  /** The Raft configuration, which is written only if it is defined. */
  readonly confState: ConfState | undefined;
}

/** The rows of one atomic batch. */
class Generation {
  readonly revisions = new RevisionRows();
  /** The deletions in the bucket `key`. */
  readonly deletions: StoreOperation[] = [];
  /** The rows of all other buckets, indexed by store key. */
  readonly otherRows = new LargeMap<Uint8Array | "deleted">();
  otherBytes = 0;

  get rows(): number {
    return this.revisions.count + this.deletions.length + this.otherRows.size;
  }

  get bytes(): number {
    return this.revisions.bytes + this.otherBytes;
  }

  set(storeKey: Uint8Array, row: Uint8Array | "deleted"): void {
    this.otherRows.set(byteString(storeKey), row);
    this.otherBytes += storeKey.length + (row === "deleted" ? 0 : row.length);
  }
}

/**
 * Holds the rows that are applied but not yet in the store, so that applying an entry does not have to wait for the
 * disk. The rows are grouped into at most two generations. New rows go to the active generation. `StoreFlusher` seals
 * that generation, which closes it to new rows, and writes it in the background as one atomic batch, together with the
 * consistent index. Reads see both generations.
 */
export class WriteBuffer {
  #active = new Generation();
  #sealed: Generation | undefined;

  put(bucket: AnyBucket, key: Uint8Array, value: Uint8Array): void {
    this.#active.set(bucketKey(bucket, key), value);
  }

  delete(bucket: AnyBucket, key: Uint8Array): void {
    this.#active.set(bucketKey(bucket, key), "deleted");
  }

  /** Looks up a row. For records (bucket `key`), use `getRevision`. */
  get(bucket: AnyBucket, key: Uint8Array): BufferedRow {
    const storeKey = byteString(bucketKey(bucket, key));
    return this.#active.otherRows.get(storeKey) ?? this.#sealed?.otherRows.get(storeKey);
  }

  /**
   * Adds a record to bucket `key`. Revisions must be added in ascending order, and the array must not change
   * afterwards.
   */
  putRevision(revision: RevisionKey, record: Uint8Array): void {
    this.#active.revisions.append(revision, record);
  }

  /** Adds all records of a new revision, or of a piece of it, at once. */
  putRevisions(rows: RevisionRows): void {
    this.#active.revisions.appendAll(rows);
  }

  getRevision(main: Revision, sub: number): Uint8Array | undefined {
    return this.#active.revisions.get(main, sub) ?? this.#sealed?.revisions.get(main, sub);
  }

  /**
   * Deletes a record. A record that is still in the active generation is dropped from it. For any other record, a
   * deletion is buffered.
   */
  deleteRevision(main: Revision, sub: number, storeKey: Uint8Array, isStored?: boolean): void {
    if (this.#active.revisions.remove(main, sub)) return;
    this.#active.deletions.push({ key: storeKey, value: undefined, isStored });
    this.#active.otherBytes += storeKey.length;
  }

  /** Returns up to `limit` buffered records of the revisions from `first` to `last`, in order and as store rows. */
  revisionRows(first: Revision, last = Infinity, limit = Infinity): readonly StoreRow[] {
    const rows: StoreRow[] = [];
    this.#sealed?.revisions.collect(first, last, limit, rows);
    this.#active.revisions.collect(first, last, limit, rows);
    return rows;
  }

  /** The bytes of keys and values in both generations. */
  get bytes(): number {
    return this.#active.bytes + (this.#sealed?.bytes ?? 0);
  }

  /** The number of rows that the next batch will hold. */
  get activeRows(): number {
    return this.#active.rows;
  }

  /** Whether the next batch will hold a record. */
  get hasActiveRecords(): boolean {
    return this.#active.revisions.count > 0;
  }

  /** Whether neither generation has rows to write. The applied log position may have advanced even so. */
  get isEmpty(): boolean {
    return this.#active.rows === 0 && this.#sealed === undefined;
  }

  /**
   * Seals the active generation immediately, and builds its batch in time slices. Only one generation may be sealed at
   * a time, so `onFlushed` must be called before the next `seal`.
   */
  seal(position: AppliedPosition): Slices<readonly StoreOperation[]> {
    assert(this.#sealed === undefined, "one batch is written at a time");
    this.#sealed = this.#active;
    this.#active = new Generation();
    return buildBatch(this.#sealed, position);
  }

  /** Drops the sealed generation. Call it once its batch has been written to the store. */
  onFlushed(): void {
    assert(this.#sealed !== undefined, "a batch is being written");
    this.#sealed = undefined;
  }
}

function* buildBatch(
  { revisions, deletions, otherRows }: Generation,
  position: AppliedPosition,
): Slices<readonly StoreOperation[]> {
  const operations = yield* revisions.operations();
  for (const [key, row] of otherRows) {
    const count = operations.push({ key: bytesOf(key), value: row === "deleted" ? undefined : row });
    if (count % SLICE_ROWS === 0) yield;
  }
  for (const deletion of deletions) if (operations.push(deletion) % SLICE_ROWS === 0) yield;
  operations.push(...positionRows(position));
  return operations;
}

function positionRows({ index, term, confState }: AppliedPosition): StoreOperation[] {
  const rows: StoreOperation[] = [];
  const putMeta = (key: Uint8Array, value: Uint8Array): number => rows.push({ key: bucketKey("meta", key), value });
  // etcd never stores a zero index or term.
  if (index > 0) putMeta(META.consistentIndex, uint64Bytes(index));
  if (term > 0) putMeta(META.term, uint64Bytes(term));
  if (confState) putMeta(META.confState, confStateJson(confState));
  return rows;
}
