// The limits on a member's memory. `response-budget` and `client-memory` enforce those that concern clients.

const KIB = 1024;
const MIB = 1024 * KIB;

/** The limits that depend on the size of the machine or container. */
export interface MemoryLimits {
  /** Further responses wait once responses use this much. */
  readonly responseBudgetBytes: number;
  /** A response that needs more than this is refused. */
  readonly maxResponseBytes: number;
  /** Connections are closed once responses, requests, calls and watchers together use more than this. */
  readonly maxClientBytes: number;
}

/** Returns the limits for a member that may use `memoryBytes` in total. */
export function memoryLimits(memoryBytes: number): MemoryLimits {
  const responseBudgetBytes = Math.min(256 * MIB, memoryBytes / 16);
  return {
    responseBudgetBytes,
    maxResponseBytes: memoryBytes / 4,
    // The second term is for large machines, which may serve millions of watchers.
    maxClientBytes: Math.max(4 * responseBudgetBytes, memoryBytes / 16),
  };
}

/**
 * The memory that a member needs besides the value cache while it writes large values at full speed. Much of it is
 * garbage.
 */
const PEAK_LOAD_BYTES = 416 * MIB;
const MIN_VALUE_CACHE_BYTES = 16 * MIB;
/**
 * The memory that the process needs regardless of its data: Node, the program, V8's young generation and LevelDB's
 * buffers.
 */
const BASE_BYTES = 96 * MIB;

/** The limits on the memory for the data and the log. */
export interface StoreLimits {
  /**
   * How large the value cache may grow unless `--value-cache-bytes` is set. A small member gives it only half of what a
   * heavy load leaves, because evicted values stay in memory until the next full collection.
   */
  readonly valueCacheBytes: number;
  /**
   * How much the Raft entries since the last snapshot may use, and also those that are kept for slow followers. A member
   * without a limit shares its machine, so it keeps as much as it would with a limit of 512 MiB.
   */
  readonly logBytes: number;
  /**
   * How much applied data may wait for LevelDB. A flush needs several times as much, because LevelDB copies the rows into
   * a batch that grows by doubling, and then into its write buffer.
   */
  readonly maxBufferedBytes: number;
  /**
   * The memory for data, which `IndexMemory` divides among the key index, the leases, the value cache and deletions in
   * progress. An eighth of the memory is left for the Raft log and for clients.
   */
  readonly dataMemoryBytes: number;
}

/** Returns the limits for a member that may use `memoryBytes`, which are its container's if `hasMemoryLimit` is true. */
export function storeLimits(memoryBytes: number, hasMemoryLimit: boolean): StoreLimits {
  const spareBytes = Math.max(MIN_VALUE_CACHE_BYTES, (memoryBytes - PEAK_LOAD_BYTES) / 2);
  const logBytes = Math.min(memoryBytes / 16, hasMemoryLimit ? Infinity : 32 * MIB);
  return {
    valueCacheBytes: Math.min(memoryBytes / 4, spareBytes, hasMemoryLimit ? Infinity : 512 * MIB),
    logBytes,
    maxBufferedBytes: Math.min(logBytes / 4, 128 * MIB),
    dataMemoryBytes: Math.max((memoryBytes * 7) / 8 - BASE_BYTES, memoryBytes / 4),
  };
}

/**
 * The part of the memory for data at which the index raises NOSPACE. Deletions need the rest, because they make the index
 * grow until the next compaction. A follower also holds two indexes while it installs a snapshot.
 */
export const MAX_INDEX_SHARE = 1 / 2;
/** A live key counts as at least this much, so that deleting every key cannot double the index. */
export const MIN_LIVE_KEY_BYTES = 80;
/** A request may always use this much for its deletions. */
export const MIN_DELETION_BYTES = 4 * MIB;

/** Estimates the peak memory for deleting keys in one revision, from staging them until LevelDB has written them. */
export function deletionBytes(keys: number, keyLength: number): number {
  return keys * (600 + 8 * keyLength);
}

/** The limit for connections to the peer port that are still in their handshake: about 400 ordinary handshakes. */
export const MAX_PEER_HANDSHAKE_BYTES = 32 * MIB;

/**
 * The size of a small response. A read reserves nothing in `ResponseBudget` for a smaller one, and `ClientMemory` allows
 * every connection this much, however many connections there are.
 */
export const SMALL_RESPONSE_BYTES = 64 * KIB;

/** The estimated memory of an open call, in addition to its headers and messages. */
export const UNARY_CALL_BYTES = 4 * KIB;
export const STREAM_BYTES = 12 * KIB;
/** The memory of an idle connection, and the additional memory for TLS. */
export const SOCKET_BYTES = 8 * KIB;
export const TLS_BYTES = 56 * KIB;

/** How long a client may leave its responses unread while other responses wait for memory. */
export const STALL_MS = 5000;

// Limits of `ResponseBudget`.

export const RESPONSE_POLL_MS = 500;
/** A client gets this much time per byte of its response in addition to `STALL_MS`, which equals 10 MB/s. */
export const STALL_MS_PER_BYTE = 1 / 10_000;
/** How long a response may wait for memory. */
export const MAX_WAIT_MS = 20_000;
export const MAX_WAITERS_PER_HOST = 1000;

// Limits of `ClientMemory`.

export const CONNECTION_POLL_MS = 250;
/** Replaces `STALL_MS` while the budget is full but no response waits. */
export const UNCONTENDED_STALL_MS = 30_000;
/** Fewer bytes do not count as progress, because pings also transfer some. */
export const MIN_PROGRESS_BYTES = 4 * KIB;
/** The bytes of a silent connection weigh up to this many times more than those of a busy one. */
export const MAX_IDLE_WEIGHT = 20;
/** Evictions continue down to this fraction of `maxClientBytes`, so that the next byte does not cause another one. */
export const EVICTION_TARGET = 7 / 8;
/** How many waiting calls resume in one event-loop iteration, and how much they may reserve together. */
export const MAX_ADMITTED_CALLS = 256;
export const MAX_ADMITTED_BYTES = 16 * MIB;
