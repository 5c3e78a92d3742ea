import type { LevelDownIterator } from "leveldown";
import { ScanAbortedError } from "../backend/scan-aborted-error.ts";
import type { StoreRow, StoreScan } from "../backend/store.ts";
import { byteString, type ByteString } from "../../lib/base/byte-string.ts";
import { plainBytes } from "../../lib/base/bytes.ts";
import { callLeveldown } from "../leveldown/leveldown-database.ts";
import { ScanHistory, type KeySpan, type ScanSlice } from "./scan-history.ts";
import { collectYoungAfter } from "../../lib/v8/young-collection.ts";
import type { StoreRange } from "../backend/buckets.ts";

/**
 * A slice also ends once it has this many rows, which is the most that leveldown reads in one call. A slice of pointers
 * or other small rows would otherwise block the event loop for 20 ms, and its rows would reach V8's old generation.
 */
const SLICE_ROWS = 1000;

export interface ScanOptions {
  readonly folder: string;
  readonly range: StoreRange;
  readonly open: (span: KeySpan, rowLimit?: number) => LevelDownIterator;
  /** The write that was in progress when the scan was opened. The scan's view includes it. */
  readonly pendingWrite: Promise<void> | undefined;
  /** Runs a read once a slot in libuv's thread pool is available and the database is open. */
  readonly read: <T>(read: () => Promise<T>) => Promise<T>;
  readonly onClosed: (scan: LeveldownScan) => void;
  /** Reports a read error and rethrows it. */
  readonly onUnreadable: (error: unknown) => never;
}

/**
 * A consistent scan of a key range that keeps no LevelDB iterator open across writes.
 *
 * This works around a bug in LevelDB 1.20, which leveldown bundles (fixed in 1.22). An iterator holds a snapshot, so
 * compactions keep several versions of a key, and these versions can end up in two files of the same level. LevelDB may
 * later compact only the file with the newer version, which makes the older version visible again.
 *
 * The store therefore closes a scan's iterator after every write. The scan continues with a new iterator. It uses
 * `history`, an undo log, to restore the rows to their values from when the scan was opened.
 */
export class LeveldownScan implements StoreScan {
  readonly history: ScanHistory;
  readonly #options: ScanOptions;
  readonly #closed = Promise.withResolvers<void>();
  /** The first key that has not been returned; undefined at the end. */
  #position: ByteString | undefined;
  #iterator: LevelDownIterator | undefined;
  #reading: Promise<unknown> = Promise.resolve();
  #iteratorReleased: Promise<void> = Promise.resolve();
  #isAborted = false;

  constructor(options: ScanOptions) {
    this.#options = options;
    this.history = new ScanHistory(options.range);
    this.#position = this.history.span.from;
  }

  /** Resolves when the scan is closed and LevelDB holds no resources for it. */
  get closed(): Promise<void> {
    return this.#closed.promise;
  }

  async next(byteLimit: number, rowLimit?: number): Promise<readonly StoreRow[]> {
    await this.#options.pendingWrite;
    // The rows of the previous slices are no longer referenced, so they can be garbage collected.
    collectYoungAfter(byteLimit * Math.min(1, (rowLimit ?? SLICE_ROWS) / SLICE_ROWS));
    for (;;) {
      const from = this.#position;
      if (from === undefined) return [];
      const { rows, next } = await this.#options.read(() => this.#readSlice(from, byteLimit, rowLimit));
      this.#position = next === this.history.span.to ? undefined : next;
      if (rows.length > 0) return rows;
    }
  }

  async #readSlice(from: ByteString, byteLimit: number, rowLimit: number | undefined): Promise<ScanSlice> {
    this.#throwIfAborted();
    const current = await this.#readCurrentRows(from, byteLimit, rowLimit);
    this.#throwIfAborted();
    const slice = this.history.undo(current.rows, { from, to: current.next }, byteLimit);
    // The iterator has read further than the scan has returned, so it cannot be reused.
    if (slice.next !== current.next) void this.release();
    return slice;
  }

  async #readCurrentRows(from: ByteString, byteLimit: number, rowLimit: number | undefined): Promise<ScanSlice> {
    const { to } = this.history.span;
    // leveldown limits rows only for a whole iterator, so a slice with a row limit has an iterator of its own.
    if (rowLimit !== undefined) void this.release();
    const iterator = (this.#iterator ??= this.#options.open({ from, to }, rowLimit));
    const reading = callLeveldown<ReadResult>("scan", this.#options.folder, (done) =>
      readRows(iterator, [], byteLimit, done),
    );
    this.#reading = reading.catch(() => undefined);
    const { rows, isComplete } = await reading.catch(this.#options.onUnreadable);
    const last = rows.at(-1);
    if (isComplete || rowLimit !== undefined) void this.release();
    const hasMore = last && (!isComplete || rows.length === rowLimit);
    return { rows, next: hasMore ? `${byteString(last[0])}\0` : to };
  }

  #throwIfAborted(): void {
    if (this.#isAborted) throw new ScanAbortedError();
  }

  /** Closes the current iterator once its read has finished. The next read opens a new iterator. Never rejects. */
  release(): Promise<void> {
    const iterator = this.#iterator;
    if (!iterator) return this.#iteratorReleased;
    this.#iterator = undefined;
    this.#iteratorReleased = Promise.all([this.#iteratorReleased, this.#reading]).then(
      () => new Promise((resolve) => iterator.end(() => resolve())),
    );
    return this.#iteratorReleased;
  }

  rewind(from?: Uint8Array): void {
    void this.release();
    this.#position = from ? byteString(from) : this.history.span.from;
  }

  /** Discards the scan's view. Further reads fail with a `ScanAbortedError`. */
  abort(): void {
    this.#isAborted = true;
    this.history.clear();
  }

  get isAborted(): boolean {
    return this.#isAborted;
  }

  async close(): Promise<void> {
    this.abort();
    await this.release();
    this.#options.onClosed(this);
    this.#closed.resolve();
  }
}

interface ReadResult {
  readonly rows: readonly StoreRow[];
  /** Whether the iterator has reached the end of its range, or its row limit. */
  readonly isComplete: boolean;
}

function readRows(
  iterator: LevelDownIterator,
  rows: StoreRow[],
  bytesLeft: number,
  done: (error: Error | null, result?: ReadResult) => void,
): void {
  iterator.next((error, key, value) => {
    if (error) return done(error);
    if (!Buffer.isBuffer(key) || !Buffer.isBuffer(value)) return done(null, { rows, isComplete: true });
    rows.push([plainBytes(key), plainBytes(value)]);
    const remainingBytes = takeReadAhead(iterator, rows, bytesLeft - key.length - value.length);
    if (remainingBytes <= 0 || rows.length >= SLICE_ROWS) return done(null, { rows, isComplete: false });
    readRows(iterator, rows, remainingBytes, done);
  });
}

/**
 * Moves rows from the iterator's read-ahead cache to `rows` until the cache is empty or `bytesLeft` is used up, and
 * returns the remaining byte count. Otherwise leveldown would deliver each row in a separate callback, which costs more
 * than reading the row. The cache holds the rows in reverse order, each value before its key.
 */
function takeReadAhead(iterator: LevelDownIterator, rows: StoreRow[], bytesLeft: number): number {
  const { cache } = iterator as { readonly cache?: unknown };
  let remainingBytes = bytesLeft;
  if (!Array.isArray(cache)) return remainingBytes;
  while (remainingBytes > 0 && cache.length > 0) {
    const [key, value] = [cache.pop() as Buffer, cache.pop() as Buffer];
    rows.push([plainBytes(key), plainBytes(value)]);
    remainingBytes -= key.length + value.length;
  }
  return remainingBytes;
}
