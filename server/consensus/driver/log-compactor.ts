import type { Index } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { StoredPosition } from "../../lib/ports/log.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { Wal } from "../../storage/wal/wal.ts";
import type { LogRetention } from "./log-retention.ts";

export interface LogCompactorOptions {
  readonly wal: Pick<Wal, "append" | "releaseBelow">;
  readonly log: MemoryStorage;
  readonly retention: Pick<LogRetention, "findFirstNeeded" | "sharedIndex">;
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
  /** The index of the last trim's snapshot, as long as the WAL has no marker for it. */
  #unmarkedIndex: Index | undefined;

  constructor(options: LogCompactorOptions) {
    this.#options = options;
  }

  /** Compacts the log up to a position. Call it only after the store has synced that position. */
  async compact({ index, confState }: StoredPosition): Promise<void> {
    const { wal, log, retention, clock, logger, onMarkerWritten, catchUpEntries, catchUpBytes } = this.#options;
    const isNew = log.createSnapshot(index, confState, undefined);
    const { metadata } = log.snapshot();
    if (!isNew && (index !== metadata.index || index !== this.#unmarkedIndex)) return;
    this.#unmarkedIndex = undefined;
    const startMs = clock.monotonicMs();
    await wal.append({ entries: [], snapshot: metadata, sync: true });
    onMarkerWritten?.(clock.monotonicMs() - startMs);
    await wal.releaseBelow(index, retention.findFirstNeeded());
    logger.info("saved snapshot", { "snapshot-index": index });
    const compactIndex = this.#lastCompactableIndex(index, catchUpEntries, catchUpBytes);
    if (compactIndex <= log.firstIndex() - 1) return;
    log.compact(compactIndex);
    logger.info("compacted Raft logs", { "compact-index": compactIndex });
  }

  /**
   * Drops the stored entries that every member has applied from memory, except for the last `keptBytes` of them. It
   * writes no marker, so a restart loads the same entries as without it.
   */
  trim({ index, confState }: StoredPosition, keptBytes: number): void {
    const { log, retention } = this.#options;
    // The store is ahead of the log while a snapshot is being installed.
    if (index > log.lastIndex()) return;
    const trimIndex = this.#lastCompactableIndex(Math.min(index, retention.sharedIndex), Infinity, keptBytes);
    if (trimIndex < log.firstIndex()) return;
    // Raft needs a snapshot that covers the dropped entries, in case a member joins.
    if (log.createSnapshot(index, confState, undefined)) this.#unmarkedIndex = index;
    log.compact(trimIndex);
  }

  /** Returns the index after which the log has as many entries up to `index` as both limits allow. */
  #lastCompactableIndex(index: Index, keptEntries: number, keptBytes: number): Index {
    const { log } = this.#options;
    const from = Math.max(index - keptEntries + 1, log.firstIndex());
    let bytes = 0;
    for (let entryIndex = index; entryIndex >= from; entryIndex--) {
      bytes += log.dataBytes(entryIndex);
      if (bytes > keptBytes) return entryIndex;
    }
    return from - 1;
  }
}
