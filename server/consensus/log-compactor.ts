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

  constructor(options: LogCompactorOptions) {
    this.#options = options;
  }

  /** Compacts the log up to a position. Call it only after the store has synced that position. */
  async compact(stored: StoredPosition): Promise<void> {
    const { log, logger, catchUpEntries, catchUpBytes } = this.#options;
    const { index } = stored;
    if (!(await this.#saveSnapshot(stored))) return;
    logger.info("saved snapshot", { "snapshot-index": index });
    const compactIndex = this.#lastCompactableIndex(index, catchUpEntries, catchUpBytes);
    if (compactIndex <= log.firstIndex() - 1) return;
    log.compact(compactIndex);
    logger.info("compacted Raft logs", { "compact-index": compactIndex });
  }

  /**
   * Like `compact`, but removes only entries that every member has applied, and keeps the last `keptBytes` of those. It
   * does nothing while a member is away, so that member catches up as if the log were never trimmed.
   */
  async trim(stored: StoredPosition, keptBytes: number): Promise<void> {
    const { log, retention } = this.#options;
    const sharedIndex = Math.min(stored.index, log.lastIndex(), retention.sharedIndex);
    const trimIndex = this.#lastCompactableIndex(sharedIndex, Infinity, keptBytes);
    if (trimIndex >= log.firstIndex() && (await this.#saveSnapshot(stored))) log.compact(trimIndex);
  }

  /** Returns false if the log already has a snapshot that is as recent. */
  async #saveSnapshot({ index, confState }: StoredPosition): Promise<boolean> {
    const { wal, log, retention, clock, onMarkerWritten } = this.#options;
    if (!log.createSnapshot(index, confState, undefined)) return false;
    const { metadata } = log.snapshot();
    const startMs = clock.monotonicMs();
    await wal.append({ entries: [], snapshot: metadata, sync: true });
    onMarkerWritten?.(clock.monotonicMs() - startMs);
    await wal.releaseBelow(index, retention.findFirstNeeded());
    return true;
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
