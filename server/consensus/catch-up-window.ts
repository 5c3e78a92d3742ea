import { must } from "../base/assert.ts";
import { Fifo } from "../base/fifo.ts";
import type { Index } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";
import { payloadSize } from "../raft/limit-entries.ts";
import type { RawNode } from "../raft/raw-node.ts";

/** The size of the window. It is full when the committed but unapplied entries reach this size. */
const MAX_UNAPPLIED_BYTES = 16 * 1024 * 1024;
/** Further appends are dropped, and Raft sends them again. A Kvorum leader's window is smaller. */
const MAX_QUEUED_BYTES = 32 * 1024 * 1024;
const MAX_QUEUED_APPENDS = 1024;

type RaftPosition = Pick<RawNode, "commit" | "applied">;

/**
 * Bounds a follower's memory while it replays entries that are already committed. The leader can send its backlog much
 * faster than the follower applies it. While the window is full, appends wait unacknowledged, which pauses the leader.
 */
export class CatchUpWindow {
  readonly #position: RaftPosition;
  /** Counts only committed entries, so it drains without another message. Undefined once the follower has caught up. */
  #unapplied: { readonly index: Index; readonly bytes: number }[] | undefined;
  readonly #queue = new Fifo<Message>();
  #queuedBytes = 0;

  constructor(position: RaftPosition) {
    this.#position = position;
  }

  /** Passes appends to `step` in order, as far as the window allows. A paused leader sends an empty one per heartbeat. */
  offer(append: Message, step: (append: Message) => void): void {
    if (!this.#unapplied) return this.#stepAndTrack(append, step);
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

  /** An append that ends below the leader's commit index opens the window, and one that reaches it closes the window. */
  #stepAndTrack(append: Message, step: (append: Message) => void): void {
    const previousCommit = this.#position.commit;
    step(append);
    const { commit } = this.#position;
    if (commit === previousCommit) return;
    if (commit >= append.commit) this.#unapplied = undefined;
    else (this.#unapplied ??= []).push({ index: commit, bytes: payloadSize(append.entries) });
  }

  #hasCapacity(): boolean {
    if (!this.#unapplied) return true;
    const { applied } = this.#position;
    this.#unapplied = this.#unapplied.filter(({ index }) => index > applied);
    return this.#unapplied.reduce((sum, { bytes }) => sum + bytes, 0) < MAX_UNAPPLIED_BYTES;
  }
}
