import { open, readdir, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { after, type RunningTimer } from "../../timers/after.ts";
import { freeBytes } from "../disk/free-space.ts";

/** Tables and logs. Never `LOCK`: to close any descriptor of it would end LevelDB's lock. */
const DELETED_BY_LEVELDB = /^\d+\.(?:ldb|log)$/;

export interface HeldFilesOptions {
  /** The newest files are held, which are the first to go. */
  readonly maxFiles: number;
  /** With less room on the disk nothing is held: a deleted file keeps its blocks until the next look. */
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
  readonly #held = new Map<string, FileHandle>();
  #refreshing: Promise<void> = Promise.resolve();
  #timer: RunningTimer | undefined;
  #isStopped = false;

  constructor(folder: string, options: HeldFilesOptions) {
    this.#folder = folder;
    this.#options = options;
    this.#scheduleRefresh();
  }

  /** Resolves when the room of all files that have been deleted so far is free. Never rejects: the store does without this. */
  refresh(): Promise<void> {
    return (this.#refreshing = this.#refreshing.then(async () =>
      this.#hold(await this.#listFilesToHold().catch(() => [])),
    ));
  }

  /** Holds nothing any more. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    return this.refresh();
  }

  #scheduleRefresh(): void {
    if (this.#isStopped) return;
    const run = (): void => void this.refresh().then(() => this.#scheduleRefresh());
    this.#timer = after(this.#options.refreshIntervalMs, run, { keepsAlive: false });
  }

  async #listFilesToHold(): Promise<readonly string[]> {
    const { maxFiles, minFreeBytes } = this.#options;
    if (this.#isStopped || (await freeBytes(this.#folder)) < minFreeBytes) return [];
    const names = (await readdir(this.#folder)).filter((name) => DELETED_BY_LEVELDB.test(name));
    return names.toSorted((a, b) => Number.parseInt(b, 10) - Number.parseInt(a, 10)).slice(0, maxFiles);
  }

  /** One file at a time: the pool's threads are counted. */
  async #hold(names: readonly string[]): Promise<void> {
    const namesToHold = new Set(names);
    for (const [name, file] of this.#held) {
      if (namesToHold.has(name)) continue;
      this.#held.delete(name);
      await file.close().catch(() => undefined);
    }
    for (const name of names) {
      if (this.#held.has(name)) continue;
      const file = await open(join(this.#folder, name)).catch(() => undefined);
      if (file) this.#held.set(name, file);
    }
  }
}
