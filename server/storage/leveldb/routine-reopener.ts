import { join } from "node:path";
import type { RowStore, StoreOperation } from "../backend/store.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { DamageError } from "../../lib/ports/damage-error.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { after } from "../../lib/timers/after.ts";
import { fileSize } from "../disk/file-stats.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { batchCost, type DatabaseHandle } from "./database-handle.ts";
import { manifestPath, readManifest } from "./leveldb-manifest.ts";
import { liveLogs } from "./leveldown-damage.ts";

/** The growth of the MANIFEST and the LOG together at which a reopening is due. */
export const MAX_GROWTH_BYTES = 1024 * 1024;
/** The files are measured after this many written bytes. They grow about once for each write buffer, which is as large. */
const CHECK_INTERVAL_BYTES = 4 * 1024 * 1024;
/** Writes wait this long for the flush. A slower flush is waiting for a background compaction, or for a slow disk. */
export const FLUSH_WAIT_MS = 100;
/** After this many slow flushes in a row, writes wait for the next one, so that no load can prevent a reopening. */
export const MAX_SLOW_FLUSHES = 16;

export interface RoutineReopenerOptions {
  readonly folder: string;
  readonly handle: Pick<DatabaseHandle, "flush" | "reopen">;
  readonly store: Pick<RowStore, "hasFreeSpace" | "findLostFiles">;
  /** Runs a task between two writes. If the task fails, so do all later writes. */
  readonly enqueue: (task: () => Promise<void>) => Promise<void>;
  readonly logger: Logger;
  /** Called if the database has been closed and does not open again. */
  readonly onFailure: (error: unknown) => void;
  readonly maxGrowthBytes?: number | undefined;
}

/**
 * Reopens a running member's database from time to time. LevelDB appends to its MANIFEST and its LOG for as long as it is
 * open, and reads the whole MANIFEST into memory at the next start. Only opening the database replaces these files.
 *
 * A closed database may fail to open, so the reopener first makes sure that it will. It leaves the database open during
 * a compaction, on a nearly full disk, and while a file that LevelDB would need is damaged. Scans keep their view across
 * a reopening, so they never delay one.
 */
export class RoutineReopener {
  readonly #options: RoutineReopenerOptions;
  /** The size of the two files after the last opening, or after the last attempt that has failed. */
  #baseBytes: Promise<number>;
  #uncheckedBytes = 0;
  #compactions = 0;
  #slowFlushes = 0;
  #checking: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: RoutineReopenerOptions) {
    this.#options = options;
    this.#baseBytes = this.#measure();
  }

  noteWrite(operations: readonly StoreOperation[]): void {
    this.#uncheckedBytes += batchCost(operations);
    if (this.#uncheckedBytes >= CHECK_INTERVAL_BYTES) this.#check();
  }

  /** Runs a compaction, and postpones any reopening until it has ended. */
  async postponeDuring(compact: () => Promise<void>): Promise<void> {
    // Otherwise one compaction after another could postpone a reopening for ever.
    await this.#checking;
    this.#compactions++;
    try {
      await compact();
    } finally {
      this.#compactions--;
      this.#check();
    }
  }

  /** Resolves when the reopener has ended its work. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#checking;
  }

  #check(): void {
    if (this.#checking || !this.#mayReopen) return;
    this.#uncheckedBytes = 0;
    this.#checking = this.#reopenIfDue()
      .catch((error: unknown) => {
        if (this.#isStopped) return;
        this.#baseBytes = this.#measure();
        const message = "failed to reopen the store, so its MANIFEST and LOG keep growing; check the data directory";
        this.#options.logger.warn(message, { error: messageOf(error) });
      })
      .finally(() => (this.#checking = undefined));
  }

  get #mayReopen(): boolean {
    return this.#compactions === 0 && !this.#isStopped;
  }

  async #reopenIfDue(): Promise<void> {
    const { store, enqueue, handle, maxGrowthBytes = MAX_GROWTH_BYTES } = this.#options;
    const [baseBytes, bytes] = [await this.#baseBytes, await this.#measure()];
    // A full disk has caused a reopening in the meantime.
    if (bytes < baseBytes) this.#baseBytes = Promise.resolve(bytes);
    if (bytes - baseBytes < maxGrowthBytes || !(await store.hasFreeSpace(0))) return;
    let preparing: Promise<boolean> | undefined;
    await enqueue(async () => {
      if (!this.#mayReopen) return;
      const flushing = handle.flush();
      const isInTime = this.#slowFlushes >= MAX_SLOW_FLUSHES || (await settlesWithin(FLUSH_WAIT_MS, flushing));
      if (!isInTime) this.#slowFlushes++;
      preparing = flushing.then(() => isInTime && this.#isReadyToClose());
      if (isInTime && (await preparing.catch(() => false)) && this.#mayReopen) await this.#reopen();
    });
    // A failure to prepare must not fail later writes, so it is thrown outside the queue.
    await preparing;
  }

  /**
   * Checks whether the flush has left nothing in the log, because LevelDB would skip a log that it fails to read. Throws
   * if LevelDB could not open the files as they are.
   */
  async #isReadyToClose(): Promise<boolean> {
    const { folder, store } = this.#options;
    const [lost] = await store.findLostFiles();
    if (lost) throw new DamageError("reopen", lost);
    // The flush has begun a new log, so only a manifest that is complete names that one.
    const [log, ...later] = liveLogs(folder, await nodeDisk.list(folder), await readManifest(folder));
    return log !== undefined && later.length === 0 && (await fileSize(log)) === 0;
  }

  async #reopen(): Promise<void> {
    const { handle, logger, onFailure } = this.#options;
    const startMs = performance.now();
    await handle.reopen("routine").catch((error: unknown) => {
      this.#isStopped = true;
      onFailure(error);
      throw error;
    });
    this.#slowFlushes = 0;
    this.#baseBytes = this.#measure();
    logger.info("reopened the store", { took: `${(performance.now() - startMs).toFixed(1)}ms` });
  }

  /** Never rejects. The verification reports a manifest that cannot be found. */
  async #measure(): Promise<number> {
    const { folder } = this.#options;
    const manifestBytes = await manifestPath(folder)
      .then(fileSize)
      .catch(() => 0);
    return manifestBytes + (await fileSize(join(folder, "LOG")).catch(() => 0));
  }
}

function settlesWithin(delayMs: number, promise: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = after(delayMs, () => resolve(false));
    const onSettled = (): void => {
      timer.cancel();
      resolve(true);
    };
    promise.then(onSettled, onSettled);
  });
}
