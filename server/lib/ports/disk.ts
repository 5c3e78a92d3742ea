/** An open file. Every method rejects with a DiskError that names the file. */
export interface DiskFile {
  readonly path: string;
  /** Writes the buffers consecutively, starting at `position`. */
  write(buffers: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Writes the bytes and resolves once they are durable. Earlier writes are not necessarily synced. It takes one system
   * call, where `write` and `datasync` take two.
   */
  writeSynced(bytes: Uint8Array, position: number): Promise<void>;
  /**
   * Reads `length` bytes at `position`, or fewer at the end of the file. If `into` is given, the result is a view of
   * that buffer, which lets a caller read a large file in constant memory. `into` must hold at least `length` bytes and
   * must not be used during the read.
   */
  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  /** Resolves once the data and the size are durable (fdatasync). If it fails, the process must exit. */
  datasync(): Promise<void>;
  size(): Promise<number>;
  /** Reserves space and sets the size; new bytes read as zero. */
  allocate(size: number): Promise<void>;
  /**
   * Allocates blocks for a hole in the file, so that syncs there need no metadata update. The hole may remain, for
   * example on a full disk.
   */
  fillHole(position: number, length: number): Promise<void>;
  truncate(size: number): Promise<void>;
  close(): Promise<void>;
}

/** A lock that is held until it is released or the process exits. */
export interface DiskLock {
  release(): Promise<void>;
}

/** The file system operations that the server uses. The simulated implementation can drop unsynced data. */
export interface Disk {
  /**
   * Opens a file. "create" fails if the file exists, and "write" creates it if necessary. "read" and "existing" (read
   * and write) require it to exist.
   */
  open(path: string, mode: "create" | "write" | "existing" | "read"): Promise<DiskFile>;
  /** Returns the names in a folder, sorted bytewise. Rejects if the folder does not exist. */
  list(path: string): Promise<readonly string[]>;
  exists(path: string): Promise<boolean>;
  /** Creates the folder and its parents with mode 0700. */
  makeFolder(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file, or a folder with its contents. Does nothing if the path does not exist. */
  remove(path: string): Promise<void>;
  /** Makes the entries of the folder (new, renamed and removed names) durable. */
  syncFolder(path: string): Promise<void>;
  /** Takes an exclusive lock. Rejects with a DiskError if another process holds it. */
  lock(path: string): Promise<DiskLock>;
}
