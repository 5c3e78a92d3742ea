import { join } from "node:path";
import type { Disk, DiskFile } from "../../lib/ports/disk.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";

/** The temporary name of the next segment. WAL readers ignore files with this extension. */
export const PREPARED_FILE = "0.tmp";

/** Creates the next segment in advance, so that switching segments does not delay appends. */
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

  /** Starts preallocating in the background, unless that has already started. */
  start(): void {
    if (this.#next) return;
    this.#next = this.#preallocate();
    // `take` reports a failure when the segment is needed.
    this.#next.catch(() => {});
  }

  /**
   * Returns the next segment under its temporary name. It is preallocated only if `start` was called and the disk had
   * enough free space at that time.
   */
  async take(): Promise<{ readonly file: DiskFile; readonly path: string; readonly isPreallocated: boolean }> {
    const next = this.#next;
    this.#next = undefined;
    const preallocatedFile = await next;
    return {
      file: preallocatedFile ?? (await this.#createFile(false)),
      path: this.#path,
      isPreallocated: preallocatedFile !== undefined,
    };
  }

  /** Removes the prepared file, including one left by an earlier process. */
  async discard(): Promise<void> {
    const file = await this.#next?.catch(() => undefined);
    this.#next = undefined;
    await file?.close();
    await this.#disk.remove(this.#path);
  }

  /**
   * Preallocates a segment. If the disk is full, releases the partial allocation and returns undefined. The log and the
   * store need the remaining space, and more may become free soon.
   */
  async #preallocate(): Promise<DiskFile | undefined> {
    try {
      return await this.#createFile(true);
    } catch (error) {
      if (!(error instanceof DiskError && error.isFull)) throw error;
      await this.#disk.remove(this.#path);
      return undefined;
    }
  }

  async #createFile(shouldPreallocate: boolean): Promise<DiskFile> {
    const file = await this.#disk.open(this.#path, "write");
    try {
      await file.truncate(0);
      if (shouldPreallocate) await file.allocate(this.#segmentBytes);
      else await file.truncate(this.#segmentBytes);
      return file;
    } catch (error) {
      await file.close();
      throw error;
    }
  }
}
