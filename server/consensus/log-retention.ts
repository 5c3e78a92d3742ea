import { hexId, type Index, type NodeId } from "../base/ids.ts";
import { messageOf } from "../base/message-of.ts";
import type { Clock } from "../ports/clock.ts";
import type { Logger } from "../ports/logger.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { LogBacklog } from "./log-backlog.ts";

/**
 * How long entries are still retained for a follower after it has caught up or disconnected (etcd's
 * releaseDelayAfterSnapshot).
 */
const RELEASE_DELAY_MS = 30_000;
/**
 * The backlog stops growing at this size, or at the size of the snapshot if that is larger. Beyond that, sending a new
 * snapshot is cheaper.
 */
const MAX_BACKLOG_BYTES = 1024 * 1024 * 1024;

export interface LogRetentionOptions {
  readonly log: Pick<MemoryStorage, "firstIndex">;
  readonly backlog: Pick<LogBacklog, "bytes" | "extendTo" | "dropUpTo">;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Returns the follower's match index. Returns undefined unless this member is the leader and is connected to the
   * follower.
   */
  readonly matchIndex: (id: NodeId) => Index | undefined;
}

/** The state of a snapshot transfer for which entries are retained. The sender of the snapshot keeps it up to date. */
export interface HeldTransfer {
  isSending: boolean;
  sizeBytes: number;
}

/** A record that keeps log entries from being discarded while one follower needs them. */
interface Hold extends HeldTransfer {
  /** The follower needs the entries after this index. */
  after: Index;
  lastNeededAtMs: number;
}

/**
 * Decides which compacted entries stay in the backlog, a set of temporary files that extends the leader's in-memory
 * log. A follower needs every entry that is written while it receives, imports and loads a snapshot. Without those
 * entries it would need another snapshot, and might never catch up. Each such follower therefore has a hold, which
 * records the entries that it still needs.
 */
export class LogRetention {
  readonly #options: LogRetentionOptions;
  readonly #holds = new Map<NodeId, Hold>();

  constructor(options: LogRetentionOptions) {
    this.#options = options;
  }

  /**
   * Checks whether a follower is reading from the backlog or still has a hold. `next` is the index of the next entry
   * that the follower needs.
   */
  isCatchingUp(id: NodeId, next: Index): boolean {
    return next < this.#options.log.firstIndex() || this.#holds.has(id);
  }

  /**
   * Creates a hold for a follower, just before a snapshot is taken for it. The hold replaces any earlier hold of that
   * follower.
   */
  hold(id: NodeId): HeldTransfer {
    const { log, clock } = this.#options;
    const hold: Hold = {
      isSending: true,
      sizeBytes: 0,
      after: log.firstIndex() - 1,
      lastNeededAtMs: clock.monotonicMs(),
    };
    this.#holds.set(id, hold);
    return hold;
  }

  /** Releases the entries that no follower still needs. */
  tick(): void {
    if (this.#holds.size === 0) return;
    const { log, clock, matchIndex } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const [id, hold] of this.#holds) {
      const match = matchIndex(id);
      hold.after = Math.max(hold.after, match ?? 0);
      if (hold.isSending || (match !== undefined && match + 1 < log.firstIndex())) hold.lastNeededAtMs = nowMs;
      else if (nowMs - hold.lastNeededAtMs >= RELEASE_DELAY_MS) this.#holds.delete(id);
    }
    this.#options.backlog.dropUpTo(this.#lastUnneededIndex);
  }

  /** Checks whether a follower needs any entry up to `index`. */
  needsEntriesUpTo(index: Index): boolean {
    return this.#lastUnneededIndex < index;
  }

  /**
   * Copies the entries up to `index` to the backlog, and returns whether they may be compacted. If they cannot be
   * written to disk, they stay in memory as long as they fit. If they do not fit, or if the backlog has reached its
   * size limit, all holds are dropped.
   */
  async retainUpTo(index: Index, fitsInMemory: () => boolean): Promise<boolean> {
    const { backlog } = this.#options;
    const maxBytes = Math.max(MAX_BACKLOG_BYTES, ...Array.from(this.#holds.values(), ({ sizeBytes }) => sizeBytes));
    if (backlog.bytes >= maxBytes) this.#dropAllHolds(`the backlog has reached ${String(maxBytes)} bytes`);
    else {
      try {
        await backlog.extendTo(index);
      } catch (error) {
        if (fitsInMemory()) return false;
        this.#dropAllHolds(messageOf(error));
      }
    }
    backlog.dropUpTo(this.#lastUnneededIndex);
    return true;
  }

  get #lastUnneededIndex(): Index {
    return Math.min(...Array.from(this.#holds.values(), ({ after }) => after));
  }

  #dropAllHolds(reason: string): void {
    const fields = { "remote-peer-ids": Array.from(this.#holds.keys(), hexId).join(","), reason };
    this.#options.logger.warn(
      "dropped the Raft log backlog; followers that needed it will get another snapshot",
      fields,
    );
    this.#holds.clear();
  }
}
