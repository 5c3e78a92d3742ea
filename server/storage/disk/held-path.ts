import { closeSync, fstat, fstatSync, openSync, statSync, type BigIntStats } from "node:fs";
import { stat } from "node:fs/promises";
import { promisify } from "node:util";

const statDescriptor = promisify(fstat);
const BIGINT = { bigint: true } as const;

/**
 * A file or a folder that this process keeps open, to tell whether its path still leads to it. While it is open, no other one
 * can get its inode number. A check that fails for any other reason than a missing path proves nothing.
 */
export class HeldPath {
  readonly path: string;
  readonly #descriptor: number;
  #isClosed = false;
  #stats: BigIntStats;

  constructor(path: string) {
    this.path = path;
    this.#descriptor = openSync(path, "r");
    this.#stats = fstatSync(this.#descriptor, BIGINT);
  }

  async isLost(): Promise<boolean> {
    try {
      const found = await stat(this.path, BIGINT);
      // Some file systems renumber an open folder, as a network file system may after it has reconnected.
      if (!this.#isSame(found)) this.#stats = await statDescriptor(this.#descriptor, BIGINT).catch(() => this.#stats);
      return !this.#isSame(found);
    } catch (error) {
      return isMissing(error);
    }
  }

  /** Blocks the event loop, so it is only for the moment before an exit. */
  isLostNow(): boolean {
    try {
      return !this.#isSame(statSync(this.path, BIGINT));
    } catch (error) {
      return isMissing(error);
    }
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.#descriptor);
    this.#isClosed = true;
  }

  #isSame({ dev, ino }: BigIntStats): boolean {
    return dev === this.#stats.dev && ino === this.#stats.ino;
  }
}

/** Checks whether a path no longer leads to an open file. */
export async function isUnlinked(path: string, descriptor: number): Promise<boolean> {
  try {
    const [found, open] = [await stat(path, BIGINT), await statDescriptor(descriptor, BIGINT)];
    return found.dev !== open.dev || found.ino !== open.ino;
  } catch (error) {
    return isMissing(error);
  }
}

function isMissing(error: unknown): boolean {
  return ["ENOENT", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? "");
}
