// How a member divides its memory, and the limits on its data and its log. `client-limits.ts` has the rest.

const MIB = 1024 * 1024;

/**
 * The memory that a member needs, apart from the value cache, while it writes large values at full speed. Much of that
 * memory is garbage that has not been collected yet.
 */
const PEAK_LOAD_BYTES = 416 * MIB;
const MIN_VALUE_CACHE_BYTES = 16 * MIB;
/** The memory that the process needs regardless of its data: Node, the program and LevelDB's buffers. */
const PROCESS_BYTES = 64 * MIB;
/** The same with V8's young generation. */
const BASE_BYTES = PROCESS_BYTES + 32 * MIB;

/** No entry that etcd's default limit allows is written in pieces for the size of its own values. */
const MIN_PIECE_BYTES = 8 * MIB;

/** The memory of an I/O thread without its connections: its heap and its rings. */
const IO_THREAD_BYTES = 25 * MIB;

/** The memory that a member needs for each I/O thread, so that the threads take at most half. */
export const MIN_BYTES_PER_IO_THREAD = 2 * IO_THREAD_BYTES;

/** Returns the memory from which a member derives its budgets. */
export function memoryBesideThreads(memoryBytes: number, ioThreads: number): number {
  return memoryBytes - ioThreads * IO_THREAD_BYTES;
}

/**
 * Returns the memory that the data and the clients share. The rest is for the process, for garbage (an eighth), for
 * the Raft log (a sixteenth) and for the entry that is being applied.
 */
export function pooledBytes(memoryBytes: number): number {
  return (memoryBytes * 13) / 16 - PROCESS_BYTES - pieceBytesOf(memoryBytes);
}

function pieceBytesOf(memoryBytes: number): number {
  return Math.max(memoryBytes / 32, MIN_PIECE_BYTES);
}

/** The limits on the memory for the data and the log. */
export interface StoreLimits {
  /**
   * The maximum size of the value cache, unless `--value-cache-bytes` is set. On a small member, the cache gets only
   * half of the memory that is free under heavy load, because evicted values stay in memory until the next full garbage
   * collection.
   */
  readonly valueCacheBytes: number;
  /**
   * The maximum size of the Raft entries since the last snapshot. The same limit applies to the entries that are kept
   * for slow followers. A member without a memory limit shares its machine, so it keeps at most as much as it would
   * with a limit of 1 GiB.
   */
  readonly logBytes: number;
  /**
   * The maximum size of the applied data that waits to be written to LevelDB. A flush needs several times this much
   * memory, because LevelDB copies the rows into a batch that grows by doubling, and then into its write buffer.
   */
  readonly maxBufferedBytes: number;
  /** The memory for the changes of the entry that is being applied. */
  readonly pieceBytes: number;
  /**
   * The most memory for the events of one revision, which all its watchers share. Each watcher reads a larger revision
   * by itself, which takes far more time.
   */
  readonly revisionBytes: number;
  /** The most events that one pass through the history holds back, in order to send them together. */
  readonly heldEventBytes: number;
  /** The most memory for the key index and the leases. The clients get what those leave of `pooledBytes`. */
  readonly dataMemoryBytes: number;
}

/**
 * Returns the store limits for a member that may use `memoryBytes`. `hasMemoryLimit` is true if that number is the
 * memory limit of the member's container.
 */
export function storeLimits(memoryBytes: number, hasMemoryLimit: boolean): StoreLimits {
  const spareBytes = Math.max(MIN_VALUE_CACHE_BYTES, (memoryBytes - PEAK_LOAD_BYTES) / 2);
  const logBytes = Math.min(memoryBytes / 32, hasMemoryLimit ? Infinity : 32 * MIB);
  return {
    valueCacheBytes: Math.min(memoryBytes / 4, spareBytes, hasMemoryLimit ? Infinity : 512 * MIB),
    logBytes,
    maxBufferedBytes: Math.min(memoryBytes / 64, (hasMemoryLimit ? 128 : 8) * MIB),
    pieceBytes: pieceBytesOf(memoryBytes),
    revisionBytes: memoryBytes / 8,
    heldEventBytes: Math.min(memoryBytes / 128, 32 * MIB),
    dataMemoryBytes: Math.max((memoryBytes * 7) / 8 - BASE_BYTES, memoryBytes / 4),
  };
}

/** A member keeps this much of the log that every member has, and trims the rest in steps of this size. */
export const LOG_TRIM_BYTES = MIB;

/**
 * The fraction of `dataMemoryBytes` that the key index may use before the member raises NOSPACE. Deletions need the
 * rest, because they make the index grow until the next compaction. A follower also holds two indexes while it installs
 * a snapshot.
 */
export const MAX_INDEX_SHARE = 1 / 2;
/**
 * The minimum size that is counted for an existing key in the index, so that deleting every key cannot double the
 * index.
 */
export const MIN_LIVE_KEY_BYTES = 80;

/** Estimates the peak memory of changes, from staging them until LevelDB has written their rows. */
export function stagedBytes(changes: number, rowBytes: number): number {
  return 600 * changes + 4 * rowBytes;
}
