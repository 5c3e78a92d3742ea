/**
 * The limits that trigger a flush of the write buffer to the store. Reaching `intervalMs`, `rows` or `bytes` starts a
 * flush.
 */
export interface FlushLimits {
  readonly intervalMs: number;
  readonly rows: number;
  readonly bytes: number;
  /**
   * When the buffer reaches this size, the member stops applying entries until a flush has finished. This bounds the
   * buffer's memory.
   */
  readonly maxBufferedBytes: number;
}

/**
 * The default limits. The interval is longer than etcd's 100 ms, because a flush syncs both a value file and LevelDB. The
 * batches are kept small because LevelDB copies a batch on the event loop. That takes about 2 ms per MiB of small rows,
 * and more than a microsecond per row.
 */
export const DEFAULT_FLUSH_LIMITS: FlushLimits = {
  intervalMs: 500,
  rows: 2000,
  bytes: 512 * 1024,
  maxBufferedBytes: 8 * 1024 * 1024,
};

/** Every flush is synced, so flushing more often would only compete with the WAL for the disk. */
const MIN_INTERVAL_MS = 1;
/** These upper bounds limit the buffer's memory, and how much of the WAL a restart replays. */
const MAX_INTERVAL_MS = 10_000;
const MAX_ROWS = 100_000;
const MAX_BYTES = 16 * 1024 * 1024;

/**
 * Returns the limits for `--backend-batch-interval` and `--backend-batch-limit`. As in etcd, 0 selects the default.
 * etcd accepts any value, so a value outside the safe bounds is clamped instead of rejected.
 */
export function flushLimits(intervalMs: number, rows: number): FlushLimits {
  return {
    ...DEFAULT_FLUSH_LIMITS,
    ...(intervalMs > 0 && { intervalMs: Math.min(Math.max(intervalMs, MIN_INTERVAL_MS), MAX_INTERVAL_MS) }),
    ...(rows > 0 && { rows: Math.min(rows, MAX_ROWS), bytes: MAX_BYTES }),
  };
}
