import type { Index } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import type { StoredPosition } from "../ports/log.ts";
import type { Logger } from "../ports/logger.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { Wal } from "../wal/wal.ts";
import type { LogRetention } from "./log-retention.ts";

export interface LogCompactorOptions {
  readonly wal: Pick<Wal, "append" | "releaseBelow">;
  readonly log: MemoryStorage;
  readonly retention: Pick<LogRetention, "findFirstNeeded">;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The maximum number of entries, and of bytes, that a compaction keeps in memory for slow followers. */
  readonly catchUpEntries: number;
  readonly catchUpBytes: number;
  /** Called when a snapshot marker has been synced to the WAL. */
  readonly onMarkerWritten?: ((durationMs: number) => void) | undefined;
}

/**
 * Compacts the Raft log by removing entries that the store already holds. A local snapshot is only metadata: a marker
 * in the WAL records the store's position, and earlier segments can then be released.
 */
export class LogCompactor {
  readonly #options: LogCompactorOptions;

  constructor(options: LogCompactorOptions) {
    this.#options = options;
  }

  /** Compacts the log up to a position. Call it only after the store has synced that position. */
  async compact({ index, confState }: StoredPosition): Promise<void> {
    const { wal, log, retention, clock, logger, onMarkerWritten } = this.#options;
    if (!log.createSnapshot(index, confState, undefined)) return;
    const { metadata } = log.snapshot();
    const startMs = clock.monotonicMs();
    await wal.append({ entries: [], snapshot: metadata, sync: true });
    onMarkerWritten?.(clock.monotonicMs() - startMs);
    await wal.releaseBelow(index, retention.findFirstNeeded());
    logger.info("saved snapshot", { "snapshot-index": index });
    const compactIndex = this.#lastCompactableIndex(index);
    if (compactIndex <= log.firstIndex() - 1) return;
    log.compact(compactIndex);
    logger.info("compacted Raft logs", { "compact-index": compactIndex });
  }

  /**
   * Returns the highest index up to `index` that can be compacted without removing the entries that are kept for slow
   * followers.
   */
  #lastCompactableIndex(index: Index): Index {
    const { log, catchUpEntries, catchUpBytes } = this.#options;
    const from = Math.max(index - catchUpEntries + 1, log.firstIndex());
    let bytes = 0;
    for (let entryIndex = index; entryIndex >= from; entryIndex--) {
      bytes += log.dataBytes(entryIndex);
      if (bytes > catchUpBytes) return entryIndex;
    }
    return from - 1;
  }
}
