import * as fs from "node:fs/promises";
import * as path from "node:path";
import type { LevelDown } from "leveldown";
import type { RowStore, StoreOperation, StoreScan } from "../backend/store.ts";
import type { VerifyRange, VerifyStep } from "../backend/verification.ts";
import { bytesOf } from "../../lib/base/byte-string.ts";
import { asBuffer, plainBytes } from "../../lib/base/bytes.ts";
import { DamageError, unlessUnreadable, type Damage } from "../../lib/ports/damage-error.ts";
import { DiskError, noSpaceError, storeClosedError } from "../../lib/ports/disk-error.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { fileSize } from "../disk/file-stats.ts";
import { freeBytes } from "../disk/free-space.ts";
import { DatabaseHandle, LAST_KEY } from "./database-handle.ts";
import { savePreviousValues } from "./save-previous-values.ts";
import { openDatabase, callLeveldown } from "../leveldown/leveldown-database.ts";
import { LeveldownScan } from "./leveldown-scan.ts";
import { LogWatch } from "./log-watch.ts";
import { prepareFiles, type TableCheck } from "./prepare-files.ts";
import { RoutineReopener } from "./routine-reopener.ts";
import { STORE_OPTIONS } from "./store-options.ts";
import { RESERVED_BYTES, type ReservedSpace } from "../disk/reserved-space.ts";
import { collectYoungAfter } from "../../lib/v8/young-collection.ts";
import { LeveldownVerifier } from "./leveldown-verifier.ts";
import { rejectDamagedTables, withRecoveryAdvice } from "./leveldown-damage.ts";
import type { StoreRange } from "../backend/buckets.ts";

/** How many bytes a scan reads ahead in one thread pool call. */
const SCAN_READ_AHEAD_BYTES = 256 * 1024;

/**
 * A scan is aborted if its history (the undo log of rows that were replaced since it opened) grows beyond this size.
 * MVCC compactions wait for scans long before that point (`tasks/store/compactor`).
 */
const MAX_HISTORY_BYTES = 128 * 1024 * 1024;

/** Options that only a running member needs. Command-line tools omit them. */
export interface MemberStoreOptions {
  /** The disk space that is set aside for emergencies. The store releases it when the disk is full. */
  readonly reservedSpace: ReservedSpace;
  /** Called when a read fails. Unless `isUnreadable` accepts the error, the store cannot be used after that. */
  readonly onUnreadable: (error: unknown) => void;
  readonly logger: Logger;
  /** Replaces the growth of LevelDB's MANIFEST and LOG at which the store reopens the database. */
  readonly reopenBytes?: number | undefined;
}

/**
 * Opens or creates the LevelDB store in a folder. Rejects if another process has it open. By default, it also rejects if
 * any table is damaged.
 */
export async function openLeveldownStore(
  folder: string,
  memberOptions?: MemberStoreOptions,
  checkTables: TableCheck = (manifest) => rejectDamagedTables(manifest.tables),
): Promise<RowStore> {
  await prepareFiles(folder, checkTables, memberOptions?.logger);
  const database = await openDatabase(folder, STORE_OPTIONS).catch((error: unknown) => {
    throw withRecoveryAdvice(error, folder);
  });
  return new LeveldownStore(folder, database, memberOptions);
}

/**
 * The `RowStore` port on LevelDB. LevelDB orders batches by when they reach its own threads, so the store submits one
 * batch at a time. After a failed write, all later writes fail too, because they would leave a gap.
 *
 * When LevelDB switches to a new log, it closes the old log without syncing it. A synced batch in the new log could
 * then survive a power failure that loses unsynced batches in the old log. Before a synced write that follows unsynced
 * writes, the store therefore flushes LevelDB's write buffer to a table file. Callers that always sync never incur this
 * cost.
 *
 * LevelDB must not compact a write while a LevelDB snapshot from before that write exists (`leveldown-scan` explains
 * why). A write stays in the write buffer at least until the next write begins. Each write therefore waits until the
 * snapshots from before the previous write are released.
 *
 * After a background failure, even a briefly full disk, LevelDB rejects all writes and leaves its half-written files
 * behind. Reopening removes them, so the store reopens the database once before it treats a full disk as a failure.
 * A member's store also reopens it from time to time (`routine-reopener`).
 */
class LeveldownStore implements RowStore {
  readonly #folder: string;
  readonly #memberOptions: MemberStoreOptions | undefined;
  readonly #scans = new Set<LeveldownScan>();
  readonly #lookups = new Set<Promise<unknown>>();
  readonly #verifier: LeveldownVerifier;
  readonly #handle: DatabaseHandle;
  readonly #reopener: RoutineReopener | undefined;
  readonly #logWatch: LogWatch | undefined;
  /** The write in progress. The promise never rejects. */
  #pendingWrite: Promise<void> | undefined;
  /** Resolves when all snapshots that are older than the last write have been released. */
  #snapshotsReleased: Promise<void> = Promise.resolve();
  #lastWrite: Promise<void> = Promise.resolve();
  #hasUnsyncedWrites = false;
  #compactions = 0;
  #isClosed = false;
  /** The full disk that last caused the database to be reopened. */
  #lastFailure: unknown;

  constructor(folder: string, database: LevelDown, memberOptions: MemberStoreOptions | undefined) {
    this.#folder = folder;
    this.#memberOptions = memberOptions;
    this.#handle = new DatabaseHandle(folder, database, {
      reservedSpace: memberOptions?.reservedSpace,
      releaseSnapshots: () => this.#releaseSnapshots(),
    });
    this.#verifier = new LeveldownVerifier(folder, () =>
      this.#handle.read(async () => {
        if (this.#isClosed) throw storeClosedError("verify", folder);
        return this.#handle.database.getProperty("leveldb.sstables");
      }),
    );
    this.#logWatch = memberOptions && new LogWatch(folder);
    this.#reopener =
      memberOptions &&
      new RoutineReopener({
        folder,
        handle: this.#handle,
        store: this,
        enqueue: (task) => this.#enqueueWrite(task),
        logger: memberOptions.logger,
        onFailure: memberOptions.onUnreadable,
        maxGrowthBytes: memberOptions.reopenBytes,
      });
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    if (keys.length === 0) return [];
    const values = await this.#handle.read(() => this.#lookUp(keys));
    collectYoungAfter(values.reduce((sum, value) => sum + (value?.length ?? 0), 0));
    return values.map((value) => value && plainBytes(value));
  }

  async #lookUp(keys: readonly Uint8Array[]): Promise<readonly (Buffer | undefined)[]> {
    const lookup = callLeveldown<(Buffer | undefined)[]>("read", this.#folder, (done) =>
      this.#handle.database.getMany(keys as Buffer[], done as never),
    );
    this.#lookups.add(lookup);
    try {
      return await lookup;
    } catch (error) {
      return this.#reportUnreadable(error);
    } finally {
      this.#lookups.delete(lookup);
    }
  }

  /**
   * Reports a failed read and rethrows the error. Failures after the store has closed are expected, so they are not
   * reported.
   */
  #reportUnreadable(cause: unknown): never {
    const error = withRecoveryAdvice(cause, this.#folder);
    if (!this.#isClosed) this.#memberOptions?.onUnreadable(error);
    throw error;
  }

  write(operations: readonly StoreOperation[], options: { readonly sync: boolean }): Promise<void> {
    return this.#enqueueWrite(async () => {
      const written = Promise.withResolvers<void>();
      this.#pendingWrite = written.promise;
      try {
        if (this.#scans.size > 0) await this.#saveScanHistories(operations);
        await this.#writeNow(operations, options.sync);
        if (options.sync && operations.length > 0) await this.#replaceLostLog();
        this.#reopener?.noteWrite(operations);
      } finally {
        this.#snapshotsReleased = this.#releaseSnapshots();
        this.#pendingWrite = undefined;
        written.resolve();
      }
    });
  }

  async #saveScanHistories(operations: readonly StoreOperation[]): Promise<void> {
    const scans = [...this.#scans].filter((scan) => !scan.isAborted);
    const histories = scans.map(({ history }) => history);
    const isSaved = await savePreviousValues(this.#handle.database, this.#folder, histories, operations)
      .catch((error: unknown) => this.#reportUnreadable(error))
      .then(() => true, unlessUnreadable);
    for (const scan of scans) if (!isSaved || scan.history.bytes > MAX_HISTORY_BYTES) scan.abort();
  }

  /**
   * Runs a write after all earlier ones. Rejects if the store is closed, because calling LevelDB while it closes
   * crashes the process.
   */
  #enqueueWrite(write: () => Promise<void>): Promise<void> {
    if (this.#isClosed) return Promise.reject(storeClosedError("write", this.#folder));
    const writing = this.#lastWrite.then(() => this.#snapshotsReleased).then(write);
    this.#lastWrite = writing;
    // The caller of this write sees the failure. The chained promise must not cause an unhandled rejection.
    writing.catch(() => {});
    return writing;
  }

  async #writeNow(operations: readonly StoreOperation[], sync: boolean): Promise<void> {
    if (sync && this.#hasUnsyncedWrites) await this.#flushWriteBuffer();
    try {
      await this.#handle.write(operations, sync);
    } catch (error) {
      // A synced write can be retried, because all earlier writes are in LevelDB's log. Reopening discards a partially
      // written batch, which is then written again.
      if (!sync) throw error;
      await this.#recoverFromFullDisk(error);
      await this.#handle.write(operations, sync);
    }
    if (!sync) this.#hasUnsyncedWrites = true;
  }

  /** The write buffer has every batch of a lost log, and a flush begins a new log. */
  async #replaceLostLog(): Promise<void> {
    // The verification reports a folder that cannot be read. A compaction may have begun an empty log since the write.
    if (!(await this.#logWatch?.isLogLost().catch(() => false)) || this.#compactions > 0) return;
    await this.#releaseSnapshots();
    await this.#flushWriteBuffer();
  }

  async #flushWriteBuffer(): Promise<void> {
    await this.#handle.flush();
    this.#hasUnsyncedWrites = false;
  }

  scan(range: StoreRange): StoreScan {
    const scan = new LeveldownScan({
      range,
      folder: this.#folder,
      open: ({ from, to }, limit = -1) => {
        if (this.#isClosed) throw storeClosedError("scan", this.#folder);
        const bounds = { gte: asBuffer(bytesOf(from)), ...(to !== undefined && { lt: asBuffer(bytesOf(to)) }) };
        return this.#handle.database.iterator({ ...bounds, limit, highWaterMark: SCAN_READ_AHEAD_BYTES });
      },
      pendingWrite: this.#pendingWrite,
      read: (read) => this.#handle.read(read),
      onClosed: (closed) => this.#scans.delete(closed),
      onUnreadable: (error) => this.#reportUnreadable(error),
    });
    this.#scans.add(scan);
    return scan;
  }

  /**
   * Closes the scans' iterators, and resolves when LevelDB has released all of its current snapshots. Each iterator and
   * each `getMany` call holds a snapshot.
   */
  async #releaseSnapshots(): Promise<void> {
    await Promise.allSettled([...this.#lookups, ...[...this.#scans].map((scan) => scan.release())]);
  }

  async compact(): Promise<void> {
    const compact = (): Promise<void> => this.#compactNow();
    this.#compactions++;
    await (this.#reopener?.postponeDuring(compact) ?? compact()).finally(() => this.#compactions--);
  }

  /** Verifies all files, and reports the first damage. */
  async #isIntact(): Promise<boolean> {
    try {
      for await (const { damage } of this.#verifier.verify(undefined)) {
        if (this.#isClosed) throw storeClosedError("compact", this.#folder);
        if (damage[0]) throw new DamageError("compact", damage[0]);
      }
      return true;
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#memberOptions?.onUnreadable(error);
      return false;
    }
  }

  async #compactNow(): Promise<void> {
    // LevelDB may abort the process on a damaged table, and a salvage can correct more in the original.
    if (!(await this.#isIntact())) return;
    await this.#snapshotsReleased;
    // A compaction writes new files before it deletes old ones. Without the reserve, filling the disk would be fatal.
    // The reserve holds no inodes, and a file system that is short of them reports no free bytes.
    const reservedSpace = this.#memberOptions?.reservedSpace;
    if (reservedSpace && (!(await reservedSpace.ensureReserved()) || (await freeBytes(this.#folder)) === 0))
      throw new DiskError("compact", this.#folder, noSpaceError());
    const failureBefore = this.#lastFailure;
    await this.#handle.whenOpen(async (database) => {
      if (this.#isClosed) throw storeClosedError("compact", this.#folder);
      await callLeveldown("compact", this.#folder, (done) => database.compactRange(Buffer.of(0), LAST_KEY, done));
    });
    // If this fails, the files are just deleted a little later.
    if (this.#scans.size > 0) this.#freeFilesAfterScans().catch(() => {});
    await this.#handle.refreshHeldFiles();
    // LevelDB does not report a failed compaction, but the next write fails. Deleting a nonexistent key therefore
    // reveals the failure.
    let failure: unknown;
    await this.#enqueueWrite(async () => {
      // If the database was reopened, a concurrent write has already hit the failure.
      if (this.#lastFailure !== failureBefore) failure = this.#lastFailure;
      try {
        await this.#handle.write([{ key: LAST_KEY, value: undefined }], false);
      } catch (error) {
        failure = error;
        await this.#recoverFromFullDisk(error);
      }
    });
    if (failure !== undefined) throw failure;
  }

  /**
   * Frees the files that a compaction had to keep for open scans. LevelDB deletes them only when it next writes a
   * table, so this method flushes the write buffer once the scans have closed.
   */
  async #freeFilesAfterScans(): Promise<void> {
    await Promise.all([...this.#scans].map((scan) => scan.closed));
    await this.#enqueueWrite(() => this.#flushWriteBuffer());
  }

  async hasFreeSpace(bytes: number): Promise<boolean> {
    return (await freeBytes(this.#folder)) >= bytes + 2 * RESERVED_BYTES;
  }

  /**
   * Reopens the database if a write failed because the disk is full. Rethrows any other error. If reopening fails too,
   * the failure is permanent.
   */
  async #recoverFromFullDisk(cause: unknown): Promise<void> {
    if (!(cause instanceof DiskError) || !cause.isFull) throw withRecoveryAdvice(cause, this.#folder);
    this.#lastFailure = cause;
    await this.#handle.reopen("disk-full");
  }

  async sizeOnDisk(): Promise<number> {
    try {
      const names = await fs.readdir(this.#folder);
      const sizes = await Promise.all(names.map((name) => fileSize(path.join(this.#folder, name)).catch(() => 0)));
      return sizes.reduce((sum, size) => sum + size, 0);
    } catch (error) {
      throw new DiskError("measure", this.#folder, error);
    }
  }

  verify({ from }: VerifyRange): AsyncIterable<VerifyStep> {
    return this.#verifier.verify(from);
  }

  findLostFiles(): Promise<readonly Damage[]> {
    return this.#verifier.findLostFiles();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#reopener?.stop();
    await this.#lastWrite.catch(() => {});
    this.#logWatch?.close();
    await this.#handle.close();
  }
}
