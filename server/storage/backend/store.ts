import type { Damage } from "../../lib/ports/damage-error.ts";
import type { VerifyRange, VerifyStep } from "./verification.ts";
import type { Pointers } from "./pointers.ts";
import type { RecordId, RevisionKey } from "./revision.ts";
import type { StoreRange } from "./buckets.ts";

/** One change in a batch. It is a put if it has a value, and a delete otherwise. */
export interface StoreOperation {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  /** For the delete of a record, whether the caller knows that the store has it. */
  readonly isStored?: boolean | undefined;
}

export type StoreRow = readonly [key: Uint8Array, value: Uint8Array];

/**
 * Reads a range in key order, as it was when the scan was opened. Later writes are not visible. Only one `next` may be
 * in progress at a time. `close` must always be called, even after the last row. Any `next` may fail with a
 * ScanAbortedError, which must not crash the member.
 */
export interface StoreScan {
  /**
   * Returns the next rows, up to about `byteLimit` bytes of them. An empty array means that the range has ended. Copy a
   * value before keeping it, because it may be a view of a much larger buffer.
   *
   * `rowLimit` also limits the rows that the store reads ahead. Each row takes time on the event loop, however small.
   */
  next(byteLimit: number, rowLimit?: number): Promise<readonly StoreRow[]>;
  /**
   * Moves the scan to a key in the range, or to the first row if `from` is omitted. The scan still sees the data as it
   * was when it was opened.
   */
  rewind(from?: Uint8Array): void;
  close(): Promise<void>;
}

/**
 * An ordered map of byte strings on disk. This is the smallest interface that LevelDB and similar stores share. Arrays
 * that are passed in must not be changed afterward. Arrays that are returned may share memory with each other.
 */
export interface RowStore {
  /**
   * Returns the values in the order of the keys, with undefined for a missing key. The values may share memory, so copy
   * a value before keeping it for long.
   */
  getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]>;
  /**
   * Writes a batch atomically, ordered after every earlier write. With `sync`, this write and all earlier ones survive
   * a power failure. A power failure after a write without `sync` may leave the store unusable.
   */
  write(operations: readonly StoreOperation[], options: { readonly sync: boolean }): Promise<void>;
  scan(range: StoreRange): StoreScan;
  /**
   * Returns the space of deleted rows to the file system. It leaves damaged files alone. `onMoved` gets the bytes of
   * the records that it rewrites in value files.
   */
  compact(onMoved?: (bytes: number) => void): Promise<void>;
  /**
   * Checks whether the disk has free space for a write of this size. Call it before an optional write, because a failed
   * write is fatal.
   */
  hasFreeSpace(bytes: number): Promise<boolean>;
  /** Returns the bytes of the whole folder, for monitoring. The quota uses `SizeAccounting` instead. */
  sizeOnDisk(): Promise<number>;
  /**
   * Verifies the stored checksums in small steps, which the caller paces. Damage that keeps the pass from continuing
   * is thrown as a DamageError.
   */
  verify(range: VerifyRange): AsyncIterable<VerifyStep>;
  /** Returns the files that are missing or too short, or throws a DamageError. It reads no data, so it is cheap. */
  findLostFiles(): Promise<readonly Damage[]>;
  close(): Promise<void>;
}

/** A member's store, which keeps its records in value files beside its rows. */
export interface Store extends RowStore {
  /** Yields the pointers of a range of records in batches, as a scan would see them. It reads no record. */
  pointers(range: StoreRange, nextRowLimit?: () => number | undefined): AsyncIterable<Pointers>;
  /** Collects garbage in the value files until `hasFreeSpace(bytes)` holds, or until it can free nothing more. */
  reclaim(bytes: number): Promise<void>;
  /** Only a store of an older format has this. It writes a copy in the current format to a folder, or continues one. */
  readonly migrate?: (folder: string, hooks: MigrationHooks) => Promise<void>;
}

/** What a migration needs from the state that was loaded from the old store. */
export interface MigrationHooks {
  /** The size of all records with their keys. */
  readonly recordBytes: number;
  /** Returns the next few thousand records from one on, according to the key index. */
  readonly listRecords: (from: RecordId) => readonly RevisionKey[];
  /** Called with the part of `recordBytes` that is done. */
  readonly onProgress: (bytes: number) => void;
}
