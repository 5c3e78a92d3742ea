/** Runs of bytes in numbered files. Each takes three numbers: its file, its position and its length. */
export type FileRanges = readonly number[];

/** Reads many ranges of files at a time. It keeps the files open. Every method rejects with a DiskError. */
export interface RangeReader {
  /** Returns the bytes of all ranges, one after another. Beyond the end of a file, they are zeros. */
  read(ranges: FileRanges, pathOf: (file: number) => string): Promise<Uint8Array>;
  /** Closes a file if it is open. No read of that file may be in progress. */
  closeFile(path: string): Promise<void>;
  /** Waits for the reads in progress, and closes all files. */
  close(): Promise<void>;
}
