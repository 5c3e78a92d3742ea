import { open, readdir, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { after, type RunningTimer } from "../../lib/timers/after.ts";
import { freeBytes } from "../disk/free-space.ts";

/**
 * Matches LevelDB's table and log files. It must never match `LOCK`, because closing any descriptor of that file would
 * release LevelDB's lock.
 */
const DATA_FILE_PATTERN = /^\d+\.(?:ldb|log)$/;

export interface HeldFilesOptions {
  /** The maximum number of files to keep open. The newest files are preferred, because LevelDB deletes them soonest. */
  readonly maxFiles: number;
  /**
   * No files are kept open if the disk has less free space than this, because a deleted file keeps its blocks until the
   * next refresh.
   */
  readonly minFreeBytes: number;
  readonly refreshIntervalMs: number;
}

/**
 * Keeps LevelDB's files open so that deleting them does not block the event loop. LevelDB deletes files under a lock
 * that leveldown also takes on the event loop to start a read, and a file system may need 100 ms or more to free the
 * blocks. Deleting an open file only removes its name. The blocks are freed when this class closes the file, in libuv's
 * thread pool.
 */
export class HeldFiles {
  readonly #folder: string;
  readonly #options: HeldFilesOptions;
  readonly #openFiles = new Map<string, FileHandle>();
  #refreshing: Promise<void> = Promise.resolve();
  #timer: RunningTimer | undefined;
  #isStopped = false;

  constructor(folder: string, options: HeldFilesOptions) {
    this.#folder = folder;
    this.#options = options;
    this.#scheduleRefresh();
  }

  /**
   * Updates the set of open files. Resolves once the space of all files deleted so far has been freed. Never rejects,
   * because the store also works without this optimization.
   */
  refresh(): Promise<void> {
    return (this.#refreshing = this.#refreshing.then(async () =>
      this.#hold(await this.#listFilesToHold().catch(() => [])),
    ));
  }

  /** Closes all files and opens them again. Call it if a new file may have the name of one that is held. */
  renew(): Promise<void> {
    this.#refreshing = this.#refreshing.then(() => this.#hold([]));
    return this.refresh();
  }

  /** Closes all files and stops refreshing. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    return this.refresh();
  }

  #scheduleRefresh(): void {
    if (this.#isStopped) return;
    const run = (): void => void this.refresh().then(() => this.#scheduleRefresh());
    this.#timer = after(this.#options.refreshIntervalMs, run, { isRough: true });
  }

  async #listFilesToHold(): Promise<readonly string[]> {
    const { maxFiles, minFreeBytes } = this.#options;
    if (this.#isStopped || (await freeBytes(this.#folder)) < minFreeBytes) return [];
    const names = (await readdir(this.#folder)).filter((name) => DATA_FILE_PATTERN.test(name));
    return names.toSorted((a, b) => Number.parseInt(b, 10) - Number.parseInt(a, 10)).slice(0, maxFiles);
  }

  /**
   * Opens the named files and closes all others. It handles one file at a time, because libuv's thread pool is sized
   * for only one concurrent call from this class.
   */
  async #hold(names: readonly string[]): Promise<void> {
    const namesToHold = new Set(names);
    for (const [name, file] of this.#openFiles) {
      if (namesToHold.has(name)) continue;
      this.#openFiles.delete(name);
      await file.close().catch(() => undefined);
    }
    for (const name of names) {
      if (this.#openFiles.has(name)) continue;
      const file = await open(join(this.#folder, name)).catch(() => undefined);
      if (file) this.#openFiles.set(name, file);
    }
  }
}
