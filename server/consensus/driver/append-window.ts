import { must } from "../../lib/base/assert.ts";
import { Fifo } from "../../lib/base/fifo.ts";
import type { Index } from "../../lib/base/ids.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { payloadSize } from "../../lib/proto/payload-size.ts";
import type { RawNode } from "../raft/raw-node.ts";

const MIB = 1024 * 1024;
/** The smallest window. It is also that of a follower which catches up, because more would only cost memory. */
const MIN_WINDOW_BYTES = 16 * MIB;
const MAX_WINDOW_BYTES = 64 * MIB;
/** Further appends are dropped, and Raft sends them again. A Kvorum leader's own flow control stays below this limit. */
const MAX_QUEUED_APPENDS = 1024;

type RaftPosition = Pick<RawNode, "commit" | "applied" | "stableIndex" | "lastEntryId">;

/** Returns how many bytes of entries a follower may hold before it has applied them, and a leader may have in flight to it. */
export function appendWindowBytes(logBytes: number): number {
  return Math.min(Math.max(2 * logBytes, MIN_WINDOW_BYTES), MAX_WINDOW_BYTES);
}

/**
 * Bounds the memory of a follower that receives entries faster than it syncs or applies them. It may be catching up, or
 * have a slower disk than the quorum.
 *
 * While the window is full, append messages are queued and not acknowledged, which makes the leader stop sending entries.
 */
export class AppendWindow {
  readonly #position: RaftPosition;
  readonly #windowBytes: number;
  /** The last index and the size of each append that is not applied yet. */
  readonly #unapplied = new Fifo<{ readonly index: Index; readonly bytes: number }>();
  #unappliedBytes = 0;
  readonly #queue = new Fifo<{ readonly append: Message; readonly step: (append: Message) => void }>();
  #queuedBytes = 0;

  constructor(position: RaftPosition, windowBytes: number) {
    this.#position = position;
    this.#windowBytes = windowBytes;
  }

  /** Passes appends to `step` in order, as far as the window allows, and queues the rest. */
  offer(append: Message, step: (append: Message) => void): void {
    if (this.#queue.length < MAX_QUEUED_APPENDS && this.#queuedBytes < 2 * this.#windowBytes) {
      this.#queue.push({ append, step });
      this.#queuedBytes += payloadSize(append.entries);
    }
    this.release();
  }

  /** Passes on the queued appends for which there is room. Call it when entries have been synced or applied. */
  release(): void {
    for (let next = this.#queue.peek(); next && this.#hasRoomFor(next.append); next = this.#queue.peek()) {
      this.#queue.take();
      const [bytes, previous] = [payloadSize(next.append.entries), this.#position.lastEntryId.index];
      this.#queuedBytes -= bytes;
      next.step(next.append);
      const { index } = this.#position.lastEntryId;
      if (index === previous) continue;
      this.#unapplied.push({ index, bytes });
      this.#unappliedBytes += bytes;
    }
  }

  #hasRoomFor({ commit: leaderCommit, index, entries }: Message): boolean {
    const { applied, commit, stableIndex } = this.#position;
    while ((this.#unapplied.peek()?.index ?? Infinity) <= applied)
      this.#unappliedBytes -= must(this.#unapplied.take()).bytes;
    const isCatchingUp = leaderCommit > index + entries.length;
    if (this.#unappliedBytes < (isCatchingUp ? MIN_WINDOW_BYTES : this.#windowBytes)) return true;
    // Only another append can commit what is left, such as the first entry of a new leader.
    return applied >= commit && stableIndex >= this.#position.lastEntryId.index;
  }
}
