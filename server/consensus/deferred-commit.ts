import type { Index } from "../base/ids.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import { EntryType, type Entry } from "../proto/raft-message.ts";
import type { Wal } from "../wal/wal.ts";

/** The longest that a commit index waits for entries to be written with. */
const DEFER_MS = 10;

export interface DeferredCommitOptions {
  readonly clock: Clock;
  readonly wal: Pick<Wal, "append">;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Saves the log a write for each commit: the index goes with the next entries. It need not be on disk at all (Raft thesis 3.8), except that
 * a member which has forgotten a change of members may wait for one that is gone. So the commit of a change is written at once.
 */
export class DeferredCommit {
  readonly #options: DeferredCommitOptions;
  /** No change of members comes after it. */
  #lastConfChangeIndex: Index;
  #timer: Timer | undefined;

  constructor(options: DeferredCommitOptions, lastIndex: Index) {
    this.#options = options;
    this.#lastConfChangeIndex = lastIndex;
  }

  onAppend(entries: readonly Entry[]): void {
    for (const { type, index } of entries)
      if (type !== EntryType.Normal) this.#lastConfChangeIndex = Math.max(this.#lastConfChangeIndex, index);
  }

  /** Whether the commit index after this one may wait. If so, it is seen to. */
  tryDefer(previous: Index): boolean {
    if (previous < this.#lastConfChangeIndex) return false;
    this.#timer ??= this.#options.clock.after(DEFER_MS, () => this.flush());
    return true;
  }

  flush(): void {
    if (!this.#timer) return;
    this.#timer.cancel();
    this.#timer = undefined;
    this.#options.wal.append({ entries: [], sync: false }).catch(this.#options.onFailure);
  }
}
