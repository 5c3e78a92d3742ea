import { join } from "node:path";
import type { Disk, DiskFile } from "../ports/disk.ts";
import { DiskError } from "../ports/disk-error.ts";

/** The name of the segment to come; readers of a WAL pass over files that end so. */
export const PREPARED_FILE = "0.tmp";

/** Makes the next segment before it is needed, so that a full segment does not hold up the log. */
export class SegmentPreparer {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #segmentBytes: number;
  #next: Promise<DiskFile | undefined> | undefined;

  constructor(disk: Disk, folder: string, segmentBytes: number) {
    this.#disk = disk;
    this.#path = join(folder, PREPARED_FILE);
    this.#segmentBytes = segmentBytes;
  }

  /** Begins in the background, unless it has begun. */
  start(): void {
    if (this.#next) return;
    this.#next = this.#preallocate();
    // A failure counts once the segment is needed.
    this.#next.catch(() => {});
  }

  /** The next segment, under its temporary name. Space is reserved only if it was begun early enough, and there was room then. */
  async take(): Promise<{ readonly file: DiskFile; readonly path: string; readonly isReserved: boolean }> {
    const next = this.#next;
    this.#next = undefined;
    const reserved = await next;
    return { file: reserved ?? (await this.#createFile(false)), path: this.#path, isReserved: reserved !== undefined };
  }

  /** Removes what was prepared, also by an earlier process. */
  async discard(): Promise<void> {
    const file = await this.#next?.catch(() => undefined);
    this.#next = undefined;
    await file?.close();
    await this.#disk.remove(this.#path);
  }

  /** Without room for all of it nothing is taken: the log and the store need what is left, and there may be more soon. */
  async #preallocate(): Promise<DiskFile | undefined> {
    try {
      return await this.#createFile(true);
    } catch (error) {
      if (!(error instanceof DiskError && error.isFull)) throw error;
      await this.#disk.remove(this.#path);
      return undefined;
    }
  }

  async #createFile(isReserved: boolean): Promise<DiskFile> {
    const file = await this.#disk.open(this.#path, "write");
    try {
      await file.truncate(0);
      if (isReserved) await file.allocate(this.#segmentBytes);
      else await file.truncate(this.#segmentBytes);
      return file;
    } catch (error) {
      await file.close();
      throw error;
    }
  }
}
