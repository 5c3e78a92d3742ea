import { isUnreadable } from "../../lib/ports/damage-error.ts";
import { storeClosedError } from "../../lib/ports/disk-error.ts";
import { keyAfter, RECORDS } from "../backend/buckets.ts";
import type { Pointers } from "../backend/pointers.ts";
import { rowKey } from "../backend/revision.ts";
import { KEPT_BYTES_PER_RECORD, ScanBudget } from "../backend/scan-budget.ts";
import { PointerCursor } from "./pointer-cursor.ts";
import { mayPointTo, type PointerRow } from "./pointer-row.ts";
import type { StoreComponents } from "./store-components.ts";
import { SCAN_GAP_BYTES } from "./value-reader.ts";

/** The settings of one pass. */
export interface MovePass {
  /** The bytes that share one sync. The default is the limit `chunkBytes`. */
  readonly chunkBytes?: number | undefined;
  readonly onMoved?: ((bytes: number) => void) | undefined;
}

/**
 * Moves records to the active value file. Value files do not hold keys, so the mover finds the records through the
 * pointer rows. It reads no garbage, and rewrites the records in the order of their revisions.
 */
export class RecordMover {
  readonly #components: StoreComponents;
  readonly #scanBudget: ScanBudget;
  readonly #stopped = Promise.withResolvers<void>();
  #isStopped = false;

  constructor(components: StoreComponents) {
    this.#components = components;
    this.#scanBudget = new ScanBudget(components.scanPins);
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Waits for a promise, but only until the mover is stopped. */
  async waitUnlessStopped(promise: Promise<unknown>): Promise<void> {
    await Promise.race([promise, this.#stopped.promise]);
  }

  /**
   * Moves the records out of these files, and returns the files that it has emptied. It leaves out a file that has an
   * unreadable record, or to which an unreadable row may point. Returns undefined if the disk is full.
   */
  async empty(chosen: ReadonlySet<number>, pass: MovePass = {}): Promise<ReadonlySet<number> | undefined> {
    const { directory, reader, options } = this.#components;
    const files = new Set(chosen);
    for (let { from } = RECORDS; files.size > 0;) {
      this.#throwIfStopped();
      // Each chunk has a cursor of its own, because a cursor keeps the rows that are replaced after its creation.
      const cursor = new PointerCursor(directory, { from, to: RECORDS.to }, files);
      let unreadable: readonly PointerRow[] | undefined;
      try {
        const pointers = await cursor.next(pass.chunkBytes ?? options.limits.chunkBytes, Infinity);
        if (pointers.count === 0) break;
        unreadable = await this.#move(pointers, pass);
        if (!unreadable) return undefined;
        from = keyAfter(rowKey(pointers.revision(pointers.count - 1)));
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        const named = [...files].find((file) => reader.path(file) === error.path);
        if (named !== undefined) files.delete(named);
        else if (cursor.blockingRow) unreadable = [cursor.blockingRow];
        else throw error;
      }
      for (const file of files) if (unreadable?.some((row) => mayPointTo(row, new Set([file])))) files.delete(file);
    }
    return files;
  }

  /** Makes the running pass reject soon, and every later one at once. */
  stop(): void {
    this.#isStopped = true;
    this.#stopped.resolve();
  }

  async #move(pointers: Pointers, { onMoved }: MovePass): Promise<readonly PointerRow[] | undefined> {
    const { options, reader, writer } = this.#components;
    const scansEnded = this.#scanBudget.charge(pointers.count * KEPT_BYTES_PER_RECORD);
    if (scansEnded) await this.waitUnlessStopped(scansEnded);
    this.#throwIfStopped();
    const records = await reader.read(pointers, SCAN_GAP_BYTES);
    const bytes = records.reduce((sum, { length }) => sum + length, 0);
    if ((await options.freeBytes()) < bytes + options.limits.minFreeBytes) return undefined;
    const unreadable = await writer.move(pointers, records);
    if (unreadable) onMoved?.(bytes);
    return unreadable;
  }

  #throwIfStopped(): void {
    if (this.#isStopped) throw storeClosedError("collect garbage in", this.#components.options.folder);
  }
}
