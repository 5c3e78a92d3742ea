/* oxlint-disable no-underscore-dangle -- abstract-leveldown uses these names for an implementation's methods */
import type { LevelDown } from "leveldown";
import type { StoreOperation } from "../backend/store.ts";

/**
 * The internal methods of leveldown's chained batch. They bypass the check that allows a batch to be written only once.
 */
interface NativeBatch {
  _put(key: Uint8Array, value: Uint8Array): void;
  _del(key: Uint8Array): void;
  _clear(): void;
  _write(options: { readonly sync: boolean }, done: (error?: Error | null) => void): void;
}

/**
 * A reusable LevelDB write batch, written atomically. Adding a row takes a third of the time that it takes with
 * leveldown's array API, which looks up each field by name. A batch keeps its memory until V8 collects it, so creating
 * a batch for each write would accumulate memory.
 */
export class LeveldownBatch {
  readonly #batch: NativeBatch;

  constructor(database: LevelDown) {
    this.#batch = database.batch() as unknown as NativeBatch;
  }

  /** Copies the operation into the batch. */
  add({ key, value }: StoreOperation): void {
    if (value === undefined) this.#batch._del(key);
    else this.#batch._put(key, value);
  }

  /**
   * Writes the batch. Nothing may be added until `done` is called. The batch is empty afterwards, even if the write
   * failed.
   */
  write(sync: boolean, done: (error?: Error | null) => void): void {
    this.#batch._write({ sync }, (error) => {
      this.#batch._clear();
      done(error);
    });
  }
}
