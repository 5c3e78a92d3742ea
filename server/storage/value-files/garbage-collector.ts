import { DiskError, noSpaceError } from "../../lib/ports/disk-error.ts";
import { chooseFiles, garbageToCollect, MIN_COLLECTED_SHARE } from "./choose-files.ts";
import type { FileTable, ValueFile } from "./file-table.ts";
import { RecordMover, type MovePass } from "./record-mover.ts";
import { valueFilePath } from "./value-file-options.ts";
import type { StoreComponents } from "./store-components.ts";

/**
 * The share of the free space that a collection may take unless a defragmentation has requested it. The rest is for the
 * writes that arrive before the collection deletes its files.
 */
const BACKGROUND_SPACE_SHARE = 1 / 2;
/**
 * A defragmentation moves this share of the value files per sync, but at most this many chunks. It would otherwise spend
 * most of its time on syncs. A small store keeps single chunks, because its member may have little memory.
 */
const DEFRAGMENT_BATCH_SHARE = 1 / 4096;
const MAX_DEFRAGMENT_CHUNKS = 16;

/**
 * Frees the space of deleted records in value files. A file without live records is deleted. When a collection is
 * due, the collector moves the live records out of the files with the most garbage, and deletes those files too.
 *
 * A file is deleted only after a synced batch has dropped it from the file table, and after the lookups and scans from
 * before that batch have ended. A file stays as long as one of its live records is unreadable. The collector runs one
 * task at a time.
 */
export class GarbageCollector {
  readonly #components: StoreComponents;
  readonly #table: FileTable;
  readonly #mover: RecordMover;
  #lastTask: Promise<unknown> = Promise.resolve();
  #lastRemoval: Promise<void> = Promise.resolve();
  /** The removals that wait for open scans. */
  readonly #deferredRemovals = new Set<Promise<void>>();
  /** The files that could not be emptied. Their damaged records may be deleted later, so the collector tries again. */
  readonly #unreadableFiles = new Set<number>();
  /** The file table's `changedBytes` from which a background collection tries those files again. */
  #retryAtBytes = 0;
  #isCheckQueued = false;
  /** The file table's `changedBytes` at the last check. */
  #checkedBytes = -Infinity;

  constructor(components: StoreComponents) {
    this.#components = components;
    this.#table = components.table;
    this.#mover = new RecordMover(components);
  }

  /** Checks in the background whether a collection is due, unless little has changed. Call it after a synced write. */
  onWritten(): void {
    const { onFailure, limits } = this.#components.options;
    const { garbageBytes, changedBytes } = this.#table;
    if (!onFailure || this.#isCheckQueued || this.#mover.isStopped) return;
    if (garbageBytes === 0 || changedBytes < this.#checkedBytes + limits.chunkBytes) return;
    this.#isCheckQueued = true;
    this.#checkedBytes = changedBytes;
    this.#enqueue(() => this.#collectIfDue()).then(
      () => {
        this.#isCheckQueued = false;
        this.onWritten();
      },
      (error: unknown) => this.#reportFailure(error),
    );
  }

  /** Collects garbage until the disk has this much free space, or until nothing more can be freed. */
  async reclaim(bytes: number): Promise<void> {
    const { rows, options } = this.#components;
    if (this.#table.garbageBytes === 0 || (await rows.hasFreeSpace(bytes))) return;
    await this.#enqueue(async () => {
      const listFiles = this.#snapshotFilesWithGarbage();
      await this.#deleteFiles();
      while (!(await rows.hasFreeSpace(bytes))) {
        const missingBytes = bytes - (await options.freeBytes());
        const minBytes = this.#table.garbageBytes * MIN_COLLECTED_SHARE;
        if (!(await this.#collect(listFiles(), Math.max(missingBytes, minBytes), BACKGROUND_SPACE_SHARE))) return;
      }
    });
  }

  /**
   * Collects all garbage, and compacts the rows. Rejects with a DiskError if the disk is too full for that. The store
   * stays usable.
   */
  defragment(onMoved?: MovePass["onMoved"]): Promise<void> {
    const { rows, options } = this.#components;
    return this.#enqueue(async () => {
      const listFiles = this.#snapshotFilesWithGarbage();
      await this.#deleteFiles();
      const { chunkBytes } = options.limits;
      const shareBytes = Math.min(this.#table.sizeBytes * DEFRAGMENT_BATCH_SHARE, MAX_DEFRAGMENT_CHUNKS * chunkBytes);
      const pass = { chunkBytes: Math.max(chunkBytes, shareBytes), onMoved };
      while (await this.#collect(listFiles(), Infinity, 1, pass));
      await rows.compact();
      if (listFiles().length > 0) throw new DiskError("compact", options.folder, noSpaceError());
    });
  }

  /** Ends the running task. A file that an open scan still holds stays on the disk until the next start. */
  async stop(): Promise<void> {
    this.#mover.stop();
    await this.#lastTask;
    await this.#lastRemoval;
  }

  #enqueue(task: () => Promise<void>): Promise<void> {
    const result = this.#lastTask.then(task);
    this.#lastTask = result.catch(() => undefined);
    return result;
  }

  /**
   * Returns a function that lists what remains of the files that hold garbage now. A task that collects only those
   * files ends even while writes keep producing garbage.
   */
  #snapshotFilesWithGarbage(): () => readonly ValueFile[] {
    this.#unreadableFiles.clear();
    const withGarbage = this.#table.files.filter(({ liveBytes, sizeBytes }) => liveBytes < sizeBytes);
    const numbers = new Set(withGarbage.map(({ number }) => number));
    return () => this.#collectableFiles.filter(({ number }) => numbers.has(number));
  }

  get #collectableFiles(): readonly ValueFile[] {
    return this.#table.files.filter(({ number }) => !this.#unreadableFiles.has(number));
  }

  async #collectIfDue(): Promise<void> {
    const { options } = this.#components;
    await this.#deleteFiles();
    // While a scan holds dropped files, a collection would take more space and free none.
    if (this.#deferredRemovals.size > 0) return;
    if (this.#table.changedBytes >= this.#retryAtBytes) this.#unreadableFiles.clear();
    const freeBytes = await options.freeBytes();
    const dueBytes = garbageToCollect(this.#collectableFiles, freeBytes, options.limits.minGarbageBytes);
    await this.#collect(this.#collectableFiles, dueBytes, BACKGROUND_SPACE_SHARE);
  }

  /**
   * Frees about `bytes` of garbage from some of the files. Their live records may take `spaceShare` of the free space.
   * Returns false if no file fits or the disk fills up.
   */
  async #collect(files: readonly ValueFile[], bytes: number, spaceShare: number, pass?: MovePass): Promise<boolean> {
    const { writer, options } = this.#components;
    if (files.length === 0 || bytes <= 0) return false;
    const choose = async (): Promise<ReadonlySet<number>> =>
      chooseFiles(files, bytes, spaceShare * Math.max(0, (await options.freeBytes()) - options.limits.minFreeBytes));
    // If the space is short, get that of earlier collections back first.
    if (this.#deferredRemovals.size > 0 && (await choose()).size < chooseFiles(files, bytes, Infinity).size)
      await this.#mover.waitUnlessStopped(Promise.all(this.#deferredRemovals));
    const chosen = await choose();
    if (chosen.size === 0) return false;
    await writer.seal(chosen);
    const emptied = await this.#mover.empty(chosen, pass);
    for (const number of emptied ? chosen.difference(emptied) : []) {
      this.#unreadableFiles.add(number);
      this.#retryAtBytes = this.#table.changedBytes + options.limits.minGarbageBytes;
    }
    await this.#deleteFiles(emptied);
    return emptied !== undefined;
  }

  /** Deletes the files without live records. If a scan is open, their removal waits for it in the background. */
  async #deleteFiles(emptied: ReadonlySet<number> = new Set()): Promise<void> {
    const { writer, lookupPins, scanPins } = this.#components;
    const dropped = await writer.dropFiles(emptied);
    if (dropped.length === 0) return;
    const isScanOpen = scanPins.count > 0;
    const removed = Promise.all([lookupPins.waitForExistingPins(), scanPins.waitForExistingPins()]).then(
      () => (this.#lastRemoval = this.#lastRemoval.then(() => this.#removeFiles(dropped))),
    );
    if (!isScanOpen) return removed;
    this.#deferredRemovals.add(removed);
    void removed.then(() => this.#deferredRemovals.delete(removed));
  }

  /** Never rejects. The next start removes any file that is left. */
  async #removeFiles(files: readonly number[]): Promise<void> {
    const { reader, options } = this.#components;
    try {
      for (const file of files) {
        if (this.#mover.isStopped) return;
        await reader.closeFile(file);
        await options.disk.remove(valueFilePath(options.folder, file));
      }
    } catch (error) {
      this.#reportFailure(error);
    }
  }

  #reportFailure(error: unknown): void {
    if (!this.#mover.isStopped) this.#components.options.onFailure?.(error);
  }
}
