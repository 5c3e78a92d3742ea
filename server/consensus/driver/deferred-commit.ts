import type { Index } from "../../lib/base/ids.ts";
import { ROUGHLY, type Clock, type Timer } from "../../lib/ports/clock.ts";
import { EntryType, type Entry } from "../../lib/proto/raft-message.ts";
import type { Wal } from "../../storage/wal/wal.ts";

/**
 * The longest time that a commit index waits to be written together with new entries. It exceeds the gaps between the
 * writes of a quiet cluster, because a separate write also makes the next append take two system calls instead of one.
 */
const DEFER_MS = 500;

export interface DeferredCommitOptions {
  readonly clock: Clock;
  readonly wal: Pick<Wal, "append">;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Avoids a WAL write per commit by writing the commit index together with the next entries.
 *
 * Raft does not need the commit index on disk (Raft thesis 3.8). However, a member that forgets a membership change may
 * wait for a removed peer, so the commit of such a change is written immediately.
 */
export class DeferredCommit {
  readonly #options: DeferredCommitOptions;
  /** An upper bound on the index of the last membership change in the log. */
  #lastConfChangeIndex: Index;
  /** The time since which a commit index has been waiting, or undefined if none is. */
  #deferredSinceMs: number | undefined;
  #timer: Timer | undefined;

  constructor(options: DeferredCommitOptions, lastIndex: Index) {
    this.#options = options;
    this.#lastConfChangeIndex = lastIndex;
  }

  onAppend(entries: readonly Entry[]): void {
    // The WAL writes the waiting commit index with these entries. A separate write would also slow down the next
    // append, which could not use a single synced write.
    if (entries.length > 0) this.#deferredSinceMs = undefined;
    for (const { type, index } of entries)
      if (type !== EntryType.Normal) this.#lastConfChangeIndex = Math.max(this.#lastConfChangeIndex, index);
  }

  /**
   * Checks whether writing a new commit index can be deferred, and schedules the write if so. It cannot be deferred if
   * a membership change may follow `previousCommit`.
   */
  tryDefer(previousCommit: Index): boolean {
    if (previousCommit < this.#lastConfChangeIndex) return false;
    const { clock } = this.#options;
    this.#deferredSinceMs ??= clock.monotonicMs();
    this.#timer ??= clock.after(DEFER_MS, this.#onTimer, ROUGHLY);
    return true;
  }

  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#deferredSinceMs === undefined) return;
    this.#deferredSinceMs = undefined;
    this.#options.wal.append({ entries: [], sync: false }).catch(this.#options.onFailure);
  }

  /** The timer may belong to an earlier commit index, because restarting it for every append would cost more. */
  readonly #onTimer = (): void => {
    const { clock } = this.#options;
    const remainingMs = (this.#deferredSinceMs ?? -Infinity) + DEFER_MS - clock.monotonicMs();
    if (remainingMs >= 1) this.#timer = clock.after(Math.floor(remainingMs), this.#onTimer, ROUGHLY);
    else this.flush();
  };
}
