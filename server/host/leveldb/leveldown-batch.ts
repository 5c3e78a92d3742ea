/* oxlint-disable no-underscore-dangle -- the names that abstract-leveldown has for what an implementation provides */
import type { LevelDown } from "leveldown";
import type { StoreOperation } from "../../backend/store.ts";

/** leveldown's chained batch, beneath the checks that let it be written only once. */
interface NativeBatch {
  _put(key: Uint8Array, value: Uint8Array): void;
  _del(key: Uint8Array): void;
  _clear(): void;
  _write(options: { readonly sync: boolean }, done: (error?: Error | null) => void): void;
}

/**
 * A reusable LevelDB write batch, written atomically. Adding a row takes a third of the time that leveldown's array
 * form takes, because that form looks up each field by name. The batch is reused because it keeps its memory until V8
 * collects it, so one batch per write would pile up.
 */
export class LeveldownBatch {
  readonly #batch: NativeBatch;

  constructor(database: LevelDown) {
    this.#batch = database.batch() as unknown as NativeBatch;
  }

  /** Copies the row. */
  add({ key, value }: StoreOperation): void {
    if (value === undefined) this.#batch._del(key);
    else this.#batch._put(key, value);
  }

  /** Nothing may be added until it is done; then the batch is empty, also after a failure. */
  write(sync: boolean, done: (error?: Error | null) => void): void {
    this.#batch._write({ sync }, (error) => {
      this.#batch._clear();
      done(error);
    });
  }
}
