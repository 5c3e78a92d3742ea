import { setImmediate as nextIteration } from "node:timers/promises";
import type { LevelDown } from "leveldown";
import type { StoreOperation } from "../backend/store.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { pause } from "../../lib/ports/pause.ts";
import { Semaphore } from "../../lib/scheduling/semaphore.ts";
import type { ReservedSpace } from "../disk/reserved-space.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { openFilesMax } from "../../lib/system/process-limits.ts";
import { HeldFiles } from "./held-files.ts";
import { LeveldownBatch } from "./leveldown-batch.ts";
import { checkManifestAndLogs, withRecoveryAdvice } from "./leveldown-damage.ts";
import { callLeveldown, openDatabase } from "../leveldown/leveldown-database.ts";
import { STORE_OPTIONS } from "./store-options.ts";

/**
 * The maximum number of reads in libuv's thread pool at a time. In addition, the store runs at most one write, one
 * compaction, one call from `HeldFiles` and one from `RoutineReopener`. If the pool has MAX_CONCURRENT_READS + 4 threads in
 * addition to those that sync the WAL, a WAL sync therefore never queues behind the store.
 */
const MAX_CONCURRENT_READS = 2;

/**
 * The amount of a batch that is copied to LevelDB in one event-loop iteration: about 2000 rows, or fewer if they are
 * large.
 */
const SLICE_BYTES = 4 * 1024 * 1024;
const MIN_ROW_BYTES = Math.floor(SLICE_BYTES / 2000);
/** Sorts after every key, because no revision begins with 0xff. */
export const LAST_KEY = Buffer.alloc(16, 0xff);

/** The share of the process's open file limit that `HeldFiles` may use. */
const HELD_FILES_SHARE = 1 / 10;
const HELD_FILES_OPTIONS = { minFreeBytes: 1024 * 1024 * 1024, refreshIntervalMs: 1000 };
/** A routine reopening waits for free descriptors in these steps. */
const DESCRIPTOR_PAUSE_MS = 50;
const MAX_DESCRIPTOR_PAUSES = 200;

export interface DatabaseHandleOptions {
  /** Only a member has a reserve. Only a member's handle keeps the files open. */
  readonly reservedSpace: ReservedSpace | undefined;
  /** Resolves when the current lookups and iterators have ended. */
  readonly releaseSnapshots: () => Promise<void>;
}

/**
 * An open LevelDB database that can be reopened. Calling LevelDB while it closes crashes the process, so reads and
 * compactions wait for a reopening. The caller must not overlap `write`, `reopen` and `close`, nor begin a flush during them.
 */
export class DatabaseHandle {
  readonly #folder: string;
  readonly #options: DatabaseHandleOptions;
  readonly #readSemaphore = new Semaphore(MAX_CONCURRENT_READS);
  #heldFiles: HeldFiles | undefined;
  #database: LevelDown;
  /**
   * The batch that is reused for all writes of up to `SLICE_BYTES`. A larger write gets its own batch, because the
   * reused batch would keep the memory forever.
   */
  #smallBatch: LeveldownBatch;
  /** The running reopening, or the one that has failed. */
  #reopening: Promise<void> | undefined;

  constructor(folder: string, database: LevelDown, options: DatabaseHandleOptions) {
    this.#folder = folder;
    this.#options = options;
    this.#database = database;
    this.#smallBatch = new LeveldownBatch(database);
    this.#holdFiles();
  }

  /** Use it only within `read`, or between writes. */
  get database(): LevelDown {
    return this.#database;
  }

  /** Runs a read under the semaphore. During a reopening, the read waits without holding the semaphore. */
  async read<T>(read: () => Promise<T>): Promise<T> {
    for (;;) {
      await this.#reopening;
      const result = await this.#readSemaphore.run(async () => (this.#reopening ? undefined : { value: await read() }));
      if (result) return result.value;
    }
  }

  /** Starts work when the database is open. `work` must call LevelDB at once, which then delays a close until it is done. */
  async whenOpen(work: (database: LevelDown) => Promise<void>): Promise<void> {
    while (this.#reopening) await this.#reopening;
    return work(this.#database);
  }

  /** Writes one atomic batch. Rows are copied to LevelDB on the event loop, so a large batch yields between slices. */
  async write(operations: readonly StoreOperation[], sync: boolean): Promise<void> {
    const batch = batchCost(operations) > SLICE_BYTES ? new LeveldownBatch(this.#database) : this.#smallBatch;
    let bytes = 0;
    for (const operation of operations) {
      batch.add(operation);
      bytes += operationCost(operation);
      if (bytes <= SLICE_BYTES) continue;
      bytes = 0;
      await nextIteration();
    }
    return callLeveldown("write", this.#folder, (done) => batch.write(sync, done));
  }

  /**
   * Flushes the write buffer to a synced table file. It does so by compacting an empty range, so it also waits for a
   * running background compaction. LevelDB does not report a failed flush, but fails the next write.
   */
  flush(): Promise<void> {
    return callLeveldown("flush", this.#folder, (done) => this.#database.compactRange(LAST_KEY, LAST_KEY, done));
  }

  async refreshHeldFiles(): Promise<void> {
    await this.#heldFiles?.refresh();
  }

  /**
   * Closes the database and opens it again. Before a routine reopening, the caller must have flushed the write buffer and
   * checked the files. If the reopening fails, so does every later read.
   */
  async reopen(reason: "routine" | "disk-full"): Promise<void> {
    this.#reopening = this.#reopenNow(reason).catch((error: unknown) => {
      throw withRecoveryAdvice(error, this.#folder);
    });
    await this.#reopening;
    this.#reopening = undefined;
  }

  async close(): Promise<void> {
    await this.#heldFiles?.stop();
    await this.#closeDatabase();
  }

  async #closeDatabase(): Promise<void> {
    await this.#options.releaseSnapshots();
    await callLeveldown("close", this.#folder, (done) => this.#database.close(done));
  }

  async #reopenNow(reason: "routine" | "disk-full"): Promise<void> {
    await this.#closeDatabase();
    if (reason === "disk-full") return this.#openOnFullDisk();
    for (let pauses = 0; ; pauses++) {
      try {
        await this.#open();
        // LevelDB reuses the names of the files of a compaction that the close has ended.
        return void this.#heldFiles?.renew();
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        if (error.isFull) return this.#openOnFullDisk();
        if (error.code !== "EMFILE" || pauses === MAX_DESCRIPTOR_PAUSES) throw error;
      }
      await pause(nodeClock, DESCRIPTOR_PAUSE_MS);
    }
  }

  async #openOnFullDisk(): Promise<void> {
    const { reservedSpace } = this.#options;
    // Opening deletes half-written files and needs their space, so they must not be held open.
    await this.#heldFiles?.stop();
    await reservedSpace?.release();
    await checkManifestAndLogs(this.#folder);
    await this.#open();
    // The store's own half-written files may have filled the disk, so there may be space for the reserve again.
    reservedSpace?.reserve();
    this.#holdFiles();
  }

  async #open(): Promise<void> {
    // Without a CURRENT file, LevelDB would create a new database and delete every table.
    this.#database = await openDatabase(this.#folder, { ...STORE_OPTIONS, createIfMissing: false });
    this.#smallBatch = new LeveldownBatch(this.#database);
  }

  #holdFiles(): void {
    if (!this.#options.reservedSpace) return;
    this.#heldFiles = new HeldFiles(this.#folder, {
      ...HELD_FILES_OPTIONS,
      maxFiles: openFilesMax() * HELD_FILES_SHARE,
    });
  }
}

/** Returns the size of a batch, in which every row counts as at least `MIN_ROW_BYTES`. */
export function batchCost(operations: readonly StoreOperation[]): number {
  return operations.reduce((bytes, operation) => bytes + operationCost(operation), 0);
}

/**
 * Returns the size that an operation counts toward `SLICE_BYTES`. The minimum size limits the number of rows in a
 * slice.
 */
function operationCost({ key, value }: StoreOperation): number {
  return Math.max(MIN_ROW_BYTES, key.length + (value?.length ?? 0));
}
