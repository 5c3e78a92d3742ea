import { bucketRange } from "../backend/buckets.ts";
import { retryAbortedScan } from "../backend/scan-aborted-error.ts";
import { ROW_OVERHEAD_BYTES, ScanBudget } from "../backend/scan-budget.ts";
import type { RowStore, StoreRow } from "../backend/store.ts";
import { concatBytes } from "../../lib/base/bytes.ts";
import type { Pins } from "../../lib/base/pins.ts";
import { storeClosedError } from "../../lib/ports/disk-error.ts";
import type { BatchWriter } from "./batch-writer.ts";
import type { ValueFileOptions } from "./value-file-options.ts";
import type { ValueReader } from "./value-reader.ts";
import { resolvedBytes, resolveRows, takeRows } from "./value-scan.ts";

/** The bytes of rows that are examined at a time. */
const SCAN_BYTES = 64 * 1024;
/** The most reads that share one scan. Opening a scan costs several times as much as a read. */
const MAX_READS_PER_SCAN = 64;

/** The components of a store with value files. */
export interface StoreComponents {
  readonly options: ValueFileOptions;
  readonly rows: RowStore;
  readonly writer: BatchWriter;
  readonly reader: ValueReader;
  /** Each lookup holds a pin from before it reads its pointers until it has their records. */
  readonly lookupPins: Pins;
  /** Each open scan holds a pin. */
  readonly scanPins: Pins;
}

/** The rows whose records one pass moves. */
export interface MovePass {
  readonly matches: (row: StoreRow) => boolean;
  /** A key that no matching row precedes. */
  readonly from?: Uint8Array | undefined;
  /** Returns an upper bound on the size of the records that still have to move. The pass ends when it reaches 0. */
  readonly remainingBytes?: () => number;
  readonly maxBytes?: number;
  /** The bytes that share one sync. The default is the limit `chunkBytes`. */
  readonly chunkBytes?: number | undefined;
  readonly onMoved?: ((bytes: number) => void) | undefined;
}

export type MoveOutcome = "complete" | "limit-reached" | "disk-full";

/**
 * Moves records to the active value file. Value files do not hold keys, so the mover finds the records in one pass over
 * the rows. That pass reads no garbage, and rewrites the records in the order of their revisions.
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

  /** Moves the records of all matching rows. It ends early if the disk is full, or once it has moved `maxBytes`. */
  async moveAll(pass: MovePass): Promise<MoveOutcome> {
    const { matches, maxBytes = Infinity, remainingBytes = () => Infinity } = pass;
    const chunkBytes = pass.chunkBytes ?? this.#components.options.limits.chunkBytes;
    let waiting: readonly StoreRow[] = [];
    let [waitingBytes, movedBytes] = [0, 0];
    for (let from: Uint8Array | undefined = pass.from ?? bucketRange("key").from; from && remainingBytes() > 0;) {
      const rows = await this.#readRows(from, matches);
      const last = rows.at(-1);
      from = last && concatBytes([last[0], Uint8Array.of(0)]);
      const found = rows.filter(matches);
      waiting = waiting.concat(found);
      waitingBytes += totalBytes(found);
      const minBytes = last ? chunkBytes : 0;
      while (waiting.length > 0 && waitingBytes >= Math.min(minBytes, remainingBytes())) {
        const chunk = takeRows(waiting, 0, chunkBytes);
        const bytes = totalBytes(chunk);
        if (movedBytes > maxBytes) return "limit-reached";
        if (!(await this.#move(chunk, bytes))) return "disk-full";
        waiting = waiting.slice(chunk.length);
        waitingBytes -= bytes;
        movedBytes += bytes;
        pass.onMoved?.(bytes);
      }
    }
    return "complete";
  }

  /** Makes the running pass reject soon, and every later one at once. */
  stop(): void {
    this.#isStopped = true;
    this.#stopped.resolve();
  }

  /**
   * Reads the next rows, and may skip some that do not match. It uses a short scan of its own, because a long scan would
   * remember every row that changes.
   */
  #readRows(from: Uint8Array, matches: MovePass["matches"]): Promise<readonly StoreRow[]> {
    return retryAbortedScan(async () => {
      this.#throwIfStopped();
      const scan = this.#components.rows.scan({ from, to: bucketRange("key").to });
      try {
        for (let reads = 1; ; reads++) {
          const rows = await scan.next(SCAN_BYTES);
          if (rows.length === 0 || reads === MAX_READS_PER_SCAN || rows.some(matches)) return rows;
          this.#throwIfStopped();
        }
      } finally {
        await scan.close();
      }
    });
  }

  async #move(rows: readonly StoreRow[], bytes: number): Promise<boolean> {
    const { options, reader, writer } = this.#components;
    const keptBytes = rows.reduce((sum, [, value]) => sum + value.length + ROW_OVERHEAD_BYTES, 0);
    const scansEnded = this.#scanBudget.charge(keptBytes);
    if (scansEnded) await this.waitUnlessStopped(scansEnded);
    this.#throwIfStopped();
    if ((await options.freeBytes()) < bytes + options.limits.minFreeBytes) return false;
    const resolved = await resolveRows(rows, reader);
    return writer.move(rows.map((row, index) => ({ row, record: (resolved[index] as StoreRow)[1] })));
  }

  #throwIfStopped(): void {
    if (this.#isStopped) throw storeClosedError("collect garbage in", this.#components.options.folder);
  }
}

function totalBytes(rows: readonly StoreRow[]): number {
  return rows.reduce((sum, row) => sum + resolvedBytes(row), 0);
}
