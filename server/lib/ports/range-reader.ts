/** A run of bytes in a file. */
export interface FileRange {
  readonly path: string;
  readonly position: number;
  readonly length: number;
}

/** Reads many ranges of files at a time. It keeps the files open. Every method rejects with a DiskError. */
export interface RangeReader {
  /** Returns the bytes of each range, or fewer at the end of a file. The results may share memory. */
  read(ranges: readonly FileRange[]): Promise<readonly Uint8Array[]>;
  /** Closes a file if it is open. No read of that file may be in progress. */
  closeFile(path: string): Promise<void>;
  /** Waits for the reads in progress, and closes all files. */
  close(): Promise<void>;
}
