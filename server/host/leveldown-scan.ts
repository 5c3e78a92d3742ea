import type { LevelDownIterator } from "leveldown";
import { ScanCutError } from "../backend/scan-cut-error.ts";
import type { StoreRow, StoreScan } from "../backend/store.ts";
import type { Gate } from "./gate.ts";
import { settle } from "./leveldown-database.ts";
import { collectYoungAfter } from "./young-collection.ts";
import { plainBytes } from "../base/bytes.ts";

export interface ScanOptions {
  readonly folder: string;
  /** Opens the iterator, now or once the database is open again. */
  readonly open: () => LevelDownIterator;
  readonly isOpenAgain: Promise<void> | undefined;
  readonly from: Buffer;
  readonly reads: Gate;
  readonly onClosed: (scan: LeveldownScan) => void;
  /** Throws it again. */
  readonly onUnreadable: (error: unknown) => never;
}

/** One iterator of LevelDB: it holds the snapshot that it was opened on. */
export class LeveldownScan implements StoreScan {
  readonly #options: ScanOptions;
  readonly #opened: Promise<void> | undefined;
  readonly #ended = Promise.withResolvers<void>();
  #iterator: LevelDownIterator | undefined;
  #isCut = false;

  constructor(options: ScanOptions) {
    this.#options = options;
    if (!options.isOpenAgain) this.#iterator = options.open();
    this.#opened = options.isOpenAgain?.then(() => {
      this.#iterator = options.open();
    });
  }

  /** Resolves when LevelDB no longer keeps its snapshot. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  async next(byteLimit: number): Promise<readonly StoreRow[]> {
    const { folder, reads } = this.#options;
    await this.#opened;
    // The rows of the slices before are garbage by now.
    collectYoungAfter(byteLimit);
    try {
      return await reads.run(() =>
        settle<readonly StoreRow[]>("scan", folder, (done) => {
          if (this.#isCut) done(new ScanCutError());
          else this.#gather([], byteLimit, done);
        }),
      );
    } catch (error) {
      if (this.#isCut) throw new ScanCutError();
      return this.#options.onUnreadable(error);
    }
  }

  #gather(rows: StoreRow[], bytesLeft: number, done: (error: Error | null, rows?: readonly StoreRow[]) => void): void {
    const iterator = this.#iterator;
    iterator?.next((error, key, value) => {
      if (error) return done(error);
      if (!Buffer.isBuffer(key) || !Buffer.isBuffer(value)) return done(null, rows);
      rows.push([plainBytes(key), plainBytes(value)]);
      const left = takeReadAhead(iterator, rows, bytesLeft - key.length - value.length);
      if (left <= 0) return done(null, rows);
      this.#gather(rows, left, done);
    });
  }

  rewind(): void {
    if (!this.#isCut) this.#iterator?.seek(this.#options.from);
  }

  async close(): Promise<void> {
    await this.#opened;
    this.#options.onClosed(this);
    if (!this.#isCut) await this.#end();
  }

  /** The database is closed under it: what is still to come is lost. */
  async cut(): Promise<void> {
    this.#isCut = true;
    await this.#end();
  }

  #end(): Promise<void> {
    return settle<void>("end scan", this.#options.folder, (done) => this.#iterator?.end(done)).finally(
      this.#ended.resolve,
    );
  }
}

/**
 * Takes what the iterator has read ahead, as many rows as are wanted, and returns how many bytes of them are left. leveldown would hand
 * out each in a turn of its own, which costs more than the row itself; it keeps them from the last to the first, value before key.
 */
function takeReadAhead(iterator: LevelDownIterator, rows: StoreRow[], bytesLeft: number): number {
  const { cache } = iterator as { readonly cache?: unknown };
  let left = bytesLeft;
  if (!Array.isArray(cache)) return left;
  while (left > 0 && cache.length > 0) {
    const [key, value] = [cache.pop() as Buffer, cache.pop() as Buffer];
    rows.push([plainBytes(key), plainBytes(value)]);
    left -= key.length + value.length;
  }
  return left;
}
