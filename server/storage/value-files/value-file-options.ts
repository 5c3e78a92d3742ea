import { VALUE_FILE_SUFFIX } from "../backend/value-pointer.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import type { RangeReader } from "../../lib/ports/range-reader.ts";
import { numberedPath } from "../backend/numbered-files.ts";

const MIB = 1024 * 1024;

/** The sizes that govern value files. None of them is part of the format. Simulations use much smaller ones. */
export interface ValueFileLimits {
  /** The most pointers in one row. A lookup reads a whole row, and damage to a row hides all of its records. */
  readonly rowPointers: number;
  /** The bounds of the size at which a file is sealed. Between them, the size grows with the store. */
  readonly minFileBytes: number;
  readonly maxFileBytes: number;
  /** While the disk has free space, this much garbage never starts a collection. */
  readonly minGarbageBytes: number;
  /** The bytes that are written to a file in one call, and that a collection moves in one batch. */
  readonly chunkBytes: number;
  /** The free space that a collection leaves on the disk. */
  readonly minFreeBytes: number;
  /** The number of pointer rows that stay in memory. */
  readonly cachedRows: number;
}

export const DEFAULT_VALUE_FILE_LIMITS: ValueFileLimits = {
  rowPointers: 128,
  minFileBytes: 4 * MIB,
  maxFileBytes: 256 * MIB,
  minGarbageBytes: 64 * MIB,
  chunkBytes: MIB,
  minFreeBytes: 4 * MIB,
  cachedRows: 16 * 1024,
};

/** The settings and dependencies of a store's value files. */
export interface ValueFileOptions {
  /** The store's folder, which holds the value files beside the files of the row store. */
  readonly folder: string;
  readonly disk: Disk;
  readonly rangeReader: RangeReader;
  /** Returns the free space on the folder's file system. */
  readonly freeBytes: () => Promise<number>;
  readonly limits: ValueFileLimits;
  /** Checks whether a value file has been deleted or replaced since the store opened it. */
  readonly isLost?: ((path: string) => Promise<boolean>) | undefined;
  /**
   * Called when a value cannot be read or a background collection fails. Unless `isUnreadable` accepts the error,
   * the store cannot be used after that. A store without this callback collects garbage only on request.
   */
  readonly onFailure: ((error: unknown) => void) | undefined;
}

export function valueFilePath(folder: string, file: number): string {
  return numberedPath(folder, file, VALUE_FILE_SUFFIX);
}
