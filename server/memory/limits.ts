// The limits on a member's memory. `ResponseBudget` and `ClientMemory` enforce the limits that concern clients.

const KIB = 1024;
const MIB = 1024 * KIB;

/** The limits that depend on the size of the machine or container. */
export interface MemoryLimits {
  /**
   * The budget for responses that are being built or are unsent. Once they use this many bytes, further responses wait.
   */
  readonly responseBudgetBytes: number;
  /** The maximum memory for one response. A request whose response needs more is rejected. */
  readonly maxResponseBytes: number;
  /** The budget for requests that are arriving or running. Once they use this many bytes, further requests wait. */
  readonly requestBudgetBytes: number;
  /** Connections are closed once requests, responses and handshakes together use more than this. */
  readonly maxTransitBytes: number;
  /** The budget for connections, with their streams and watchers. Once they use this many bytes, new ones are refused. */
  readonly connectionBudgetBytes: number;
}

/** Returns the limits for a member that may use `memoryBytes` in total. */
export function memoryLimits(memoryBytes: number): MemoryLimits {
  const responseBudgetBytes = Math.min(256 * MIB, memoryBytes / 16);
  // The second term is for large machines, which may serve millions of watchers.
  const maxTransitBytes = Math.max(4 * responseBudgetBytes, memoryBytes / 16);
  return {
    responseBudgetBytes,
    maxResponseBytes: memoryBytes / 4,
    requestBudgetBytes: Math.floor(responseBudgetBytes / 2),
    maxTransitBytes,
    connectionBudgetBytes: 2 * maxTransitBytes,
  };
}

/**
 * The memory that a member needs, apart from the value cache, while it writes large values at full speed. Much of that
 * memory is garbage that has not been collected yet.
 */
const PEAK_LOAD_BYTES = 416 * MIB;
const MIN_VALUE_CACHE_BYTES = 16 * MIB;
/**
 * The memory that the process needs regardless of its data: Node, the program, V8's young generation and LevelDB's
 * buffers.
 */
const BASE_BYTES = 96 * MIB;

/** The memory of an I/O thread without its connections: its heap and its rings. */
const IO_THREAD_BYTES = 25 * MIB;

/** The memory that a member needs for each I/O thread, so that the threads take at most half. */
export const MIN_BYTES_PER_IO_THREAD = 2 * IO_THREAD_BYTES;

/** Returns the memory from which a member derives its budgets. */
export function memoryBesideThreads(memoryBytes: number, ioThreads: number): number {
  return memoryBytes - ioThreads * IO_THREAD_BYTES;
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
   * with a limit of 512 MiB.
   */
  readonly logBytes: number;
  /**
   * The maximum size of the applied data that waits to be written to LevelDB. A flush needs several times this much
   * memory, because LevelDB copies the rows into a batch that grows by doubling, and then into its write buffer.
   */
  readonly maxBufferedBytes: number;
  /**
   * The memory for data, which `IndexMemory` divides among the key index, the leases, the value cache and deletions in
   * progress. An eighth of the memory is left for the Raft log and for clients.
   */
  readonly dataMemoryBytes: number;
}

/**
 * Returns the store limits for a member that may use `memoryBytes`. `hasMemoryLimit` is true if that number is the
 * memory limit of the member's container.
 */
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
/** The memory that a request may always use to delete keys. */
export const MIN_DELETION_BYTES = 4 * MIB;

/** Estimates the peak memory for deleting keys in one revision, from staging them until LevelDB has written them. */
export function deletionBytes(keys: number, keyLength: number): number {
  return keys * (600 + 8 * keyLength);
}

/**
 * The total memory for connections to the peer port that are still in their handshake. It is enough for about 400
 * ordinary handshakes.
 */
export const MAX_PEER_HANDSHAKE_BYTES = 32 * MIB;

/**
 * The size of a small response. A read with a smaller response reserves nothing in `ResponseBudget`. `ClientMemory`
 * allows every connection this many bytes of responses, regardless of the number of connections.
 */
export const SMALL_RESPONSE_BYTES = 64 * KIB;

/** A request up to this size reserves nothing in `RequestBudget`, and flow control never holds it back. */
export const TINY_REQUEST_BYTES = 4 * KIB;
/** A request up to this size does not wait behind larger ones. */
export const SMALL_REQUEST_BYTES = 64 * KIB;
/**
 * One connection may have wide flow-control windows for each such part of the budget for requests. Together, those windows
 * are half of `maxTransitBytes`.
 */
export const BUDGET_PER_WIDE_CONNECTION_BYTES = MIB;
/** How long a request that has arrived keeps its reservation while more than half of `maxTransitBytes` is in use. */
export const MAX_RUNNING_REQUEST_MS = 30_000;
/** How long an admitted request may take to reach its speed before it can count as slow. */
export const SLOW_GRACE_MS = 1000;
/**
 * Once a connection's admitted requests have received nothing for the first of these times, its other requests are
 * admitted if they fit. After the second, they are refused otherwise. Together, the times leave a lease of 5 s alive.
 */
export const BLOCKED_ADMIT_MS = 500;
export const BLOCKED_REFUSE_MS = 1500;
/** HTTP input without a declared length reserves `UNDECLARED_REQUEST_BYTES` once this much of it is unanswered. */
export const MAX_UNDECLARED_BYTES = 32 * KIB;
/** The JSON for the largest request that etcd accepts by default. */
export const UNDECLARED_REQUEST_BYTES = 2 * MIB;

/** The estimated memory of an open call, in addition to its headers and messages. */
export const UNARY_CALL_BYTES = 4 * KIB;
export const STREAM_BYTES = 12 * KIB;
/** The memory of an idle connection, and the additional memory for TLS. */
export const SOCKET_BYTES = 8 * KIB;
export const TLS_BYTES = 64 * KIB;
/**
 * The objects of a connection, a stream or a watcher count this many times. V8 needs room for garbage in proportion to
 * its live objects, and its heap may use only half of the memory. TLS state is outside that heap.
 */
export const HEAP_FACTOR = 2;

/**
 * How long a client may leave its responses unread, or a request or a handshake unfinished, while others wait for that
 * memory.
 */
export const STALL_MS = 5000;

// Limits of `ResponseBudget`.

export const RESPONSE_POLL_MS = 500;
/**
 * The time that a client gets to read each byte of its response, in addition to `STALL_MS`. It corresponds to a rate of
 * 10 MB/s.
 */
export const STALL_MS_PER_BYTE = 1 / 10_000;
/** How long a response may wait for memory. */
export const MAX_WAIT_MS = 20_000;
export const MAX_WAITERS_PER_HOST = 1000;

// Limits of `ClientMemory`.

export const CONNECTION_POLL_MS = 250;
/** Used instead of `STALL_MS` while the response budget is full but no response is waiting. */
export const UNCONTENDED_STALL_MS = 30_000;
/**
 * The minimum number of bytes that a client must transfer to count as making progress. The threshold exists because
 * pings also transfer some bytes.
 */
export const MIN_PROGRESS_BYTES = 4 * KIB;
/**
 * When the member chooses a connection to close, it multiplies the memory of an idle connection by up to this factor.
 */
export const MAX_IDLE_WEIGHT = 20;
/**
 * Once a limit is exceeded, connections are closed until usage falls to this fraction of it. The margin keeps the next
 * allocation from closing another connection. `connectionBudgetBytes` is this fraction of its limit.
 */
export const EVICTION_TARGET = 7 / 8;
/** The member's own machine, and this many addresses of the operator, may each hold so much beyond that budget. */
export const MAX_ADMIN_HOSTS = 4;
export const ADMIN_HOST_BYTES = 512 * KIB;
/** A host that holds more than this fraction of the budget for connections cannot keep other hosts out. */
export const GREEDY_HOST_SHARE = 1 / 3;
/**
 * A connection is large if it holds more than the first fraction of that budget. If the large ones together hold more
 * than the second, they cannot keep any newcomer out, not even one of their own host.
 */
export const LARGE_CONNECTION_SHARE = 1 / 64;
export const MAX_LARGE_CONNECTIONS_SHARE = 1 / 2;
/**
 * Once connections hold this fraction of their budget, the budgets for traffic shrink. They reach `MIN_TRAFFIC_SCALE` of
 * their size when it is full, because a small member has no room for both.
 */
export const CROWDED_SHARE = 3 / 4;
export const MIN_TRAFFIC_SCALE = 1 / 2;
/** Unfinished connections are the first to be closed if they hold more than this fraction of `maxTransitBytes`. */
export const MAX_SETUP_SHARE = 1 / 4;
/**
 * The limits on the waiting calls that resume in one event-loop iteration: their number, and the bytes that they
 * reserve together. The call that crosses the byte limit still resumes.
 */
export const MAX_ADMITTED_CALLS = 256;
export const MAX_ADMITTED_BYTES = 16 * MIB;
