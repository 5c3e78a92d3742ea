import type { Index } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import type { StoredPosition } from "../ports/log.ts";
import type { Logger } from "../ports/logger.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { Wal } from "../wal/wal.ts";
import type { LogRetention } from "./log-retention.ts";

/** Entries that the disk cannot take may use this multiple of `catchUpBytes` in memory, up to the maximum. */
const HELD_BYTES_FACTOR = 2;
const MAX_HELD_BYTES = 128 * 1024 * 1024;

export interface LogCompactorOptions {
  readonly wal: Pick<Wal, "append" | "releaseBelow">;
  readonly logId: MemoryStorage;
  readonly retention: Pick<LogRetention, "needs" | "retainUpTo">;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Entries that are kept in memory for slow followers, and their bytes at most. */
  readonly catchUpEntries: number;
  readonly catchUpBytes: number;
  /** A marker is on disk. */
  readonly onMarkerWritten?: ((durationMs: number) => void) | undefined;
}

/**
 * Takes from the log what the store holds. A local snapshot is metadata only: a marker in the WAL says up to where the store
 * has come, and segments before it may go.
 */
export class LogCompactor {
  readonly #options: LogCompactorOptions;

  constructor(options: LogCompactorOptions) {
    this.#options = options;
  }

  /** To be called once a synced batch of the store holds the index. */
  async compact({ index, confState }: StoredPosition): Promise<void> {
    const { wal, logId, retention, clock, logger, onMarkerWritten } = this.#options;
    if (!logId.createSnapshot(index, confState, undefined)) return;
    const { metadata } = logId.snapshot();
    const startMs = clock.monotonicMs();
    await wal.append({ entries: [], snapshot: metadata, sync: true });
    onMarkerWritten?.(clock.monotonicMs() - startMs);
    await wal.releaseBelow(index);
    logger.info("saved snapshot", { "snapshot-index": index });
    const compactIndex = this.#lastCompactableIndex(index);
    if (compactIndex <= logId.firstIndex() - 1) return;
    const canHold = (): boolean => this.#canHold(compactIndex);
    if (retention.needs(compactIndex) && !(await retention.retainUpTo(compactIndex, canHold))) return;
    logId.compact(compactIndex);
    logger.info("compacted Raft logs", { "compact-index": compactIndex });
  }

  #canHold(last: Index): boolean {
    const { logId, catchUpBytes } = this.#options;
    let bytes = 0;
    for (let entryIndex = logId.firstIndex(); entryIndex <= last; entryIndex++) bytes += logId.dataBytes(entryIndex);
    return bytes <= Math.min(MAX_HELD_BYTES, HELD_BYTES_FACTOR * catchUpBytes);
  }

  /** The newest entry up to a snapshot that is not kept for slow followers. */
  #lastCompactableIndex(index: Index): Index {
    const { logId, catchUpEntries, catchUpBytes } = this.#options;
    const from = Math.max(index - catchUpEntries + 1, logId.firstIndex());
    let bytes = 0;
    for (let entryIndex = index; entryIndex >= from; entryIndex--) {
      bytes += logId.dataBytes(entryIndex);
      if (bytes > catchUpBytes) return entryIndex;
    }
    return from - 1;
  }
}
