import { must } from "../base/assert.ts";
import { Fifo } from "../base/fifo.ts";
import type { Index } from "../base/ids.ts";
import type { RecoveredLog } from "../ports/log.ts";
import type { Logger } from "../ports/logger.ts";
import type { Entry, Message } from "../proto/raft-message.ts";
import { payloadSize } from "../raft/limit-entries.ts";
import type { RawNode } from "../raft/raw-node.ts";

/** The size of the window while the follower is behind the leader's commit index, or applies nothing. */
const NARROW_WINDOW_BYTES = 16 * 1024 * 1024;
/** Its size otherwise. A leader has the same limit, so only a follower that applies more slowly reaches it. */
const WIDE_WINDOW_BYTES = 128 * 1024 * 1024;
/** An estimate of the memory that an entry takes besides its data. */
const ENTRY_OVERHEAD_BYTES = 256;
/**
 * The limits of the queue. Further appends are dropped, and Raft sends them again. A Kvorum leader's own flow control
 * stays below these limits.
 */
const MAX_QUEUED_BYTES = 32 * 1024 * 1024;
const MAX_QUEUED_APPENDS = 1024;

export interface CatchUpWindowOptions {
  readonly raft: Pick<RawNode, "commit" | "applied" | "lastIndex">;
  readonly recovered: Pick<RecoveredLog, "entries" | "appliedIndex">;
  readonly electionTicks: number;
  readonly logger: Pick<Logger, "warn">;
}

/** The last index and the memory of some consecutive entries. */
interface Run {
  readonly index: Index;
  readonly bytes: number;
}

/**
 * Bounds a follower's memory while entries arrive faster than it applies them. That happens during a catch-up, and
 * whenever applying is slow or stuck, for any reason.
 *
 * The window limits the size of the entries that are committed but not yet applied. While the window is full, append
 * messages are not acknowledged, which makes the leader stop sending entries.
 */
export class CatchUpWindow {
  readonly #options: CatchUpWindowOptions;
  /** These do not count yet, so that the window drains without another message from the leader. */
  readonly #uncommitted = new Fifo<Run>();
  readonly #unapplied = new Fifo<Run>();
  #unappliedBytes = 0;
  #isBehind = false;
  #appliedAtTick: Index = 0;
  /** The ticks for which committed entries have waited, and none was applied. */
  #stalledTicks = 0;
  #hasWarned = false;
  readonly #queue = new Fifo<Message>();
  #queuedBytes = 0;

  constructor(options: CatchUpWindowOptions) {
    this.#options = options;
    const { entries, appliedIndex } = options.recovered;
    for (const entry of entries) if (entry.index > appliedIndex) this.#track([entry]);
  }

  tick(): void {
    const { commit, applied } = this.#options.raft;
    this.#stalledTicks = commit > applied && applied === this.#appliedAtTick ? this.#stalledTicks + 1 : 0;
    this.#appliedAtTick = applied;
    if (this.#stalledTicks === 0) this.#hasWarned = false;
    this.#countEntries();
  }

  /**
   * Passes appends to `step` in order, as far as the window allows, and queues the rest. A leader that has stopped
   * sending entries still sends an empty append per heartbeat, so the queue keeps moving.
   */
  offer(append: Message, step: (append: Message) => void): void {
    const hasCapacity = this.#hasCapacity();
    if (hasCapacity && this.#queue.length === 0) return this.#stepAndTrack(append, step);
    if (!hasCapacity && this.#isStalled) return this.#drop();
    if (this.#queue.length < MAX_QUEUED_APPENDS && this.#queuedBytes < MAX_QUEUED_BYTES) {
      this.#queue.push(append);
      this.#queuedBytes += payloadSize(append.entries);
    }
    while (this.#queue.length > 0 && this.#hasCapacity()) {
      const next = must(this.#queue.take());
      this.#queuedBytes -= payloadSize(next.entries);
      this.#stepAndTrack(next, step);
    }
  }

  get #isStalled(): boolean {
    return this.#stalledTicks >= this.#options.electionTicks;
  }

  /** A queue would not move. The leader sends the entries again, or a snapshot once it has compacted them. */
  #drop(): void {
    const { raft, logger } = this.#options;
    while (this.#queue.length > 0) this.#queue.take();
    this.#queuedBytes = 0;
    if (!this.#hasWarned)
      logger.warn("accepting no more entries until this member applies those that it has", {
        "applied-index": raft.applied,
        "commit-index": raft.commit,
      });
    this.#hasWarned = true;
  }

  #stepAndTrack(append: Message, step: (append: Message) => void): void {
    const { raft } = this.#options;
    const previousCommit = raft.commit;
    const previousLast = raft.lastIndex;
    step(append);
    if (raft.commit !== previousCommit) this.#isBehind = raft.commit < append.commit;
    // An append that Raft rejects, or that repeats entries, takes no memory.
    if (raft.lastIndex !== previousLast) this.#track(append.entries);
  }

  #track(entries: readonly Entry[]): void {
    const bytes = payloadSize(entries) + entries.length * ENTRY_OVERHEAD_BYTES;
    this.#uncommitted.push({ index: must(entries.at(-1), "the log has got entries").index, bytes });
  }

  #hasCapacity(): boolean {
    this.#countEntries();
    return this.#unappliedBytes < (this.#isBehind || this.#isStalled ? NARROW_WINDOW_BYTES : WIDE_WINDOW_BYTES);
  }

  #countEntries(): void {
    const { commit, applied } = this.#options.raft;
    for (let run = this.#uncommitted.peek(); run && run.index <= commit; run = this.#uncommitted.peek()) {
      this.#unapplied.push(run);
      this.#unappliedBytes += run.bytes;
      this.#uncommitted.take();
    }
    for (let run = this.#unapplied.peek(); run && run.index <= applied; run = this.#unapplied.peek()) {
      this.#unappliedBytes -= run.bytes;
      this.#unapplied.take();
    }
  }
}
