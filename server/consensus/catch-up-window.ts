import { must } from "../base/assert.ts";
import { Fifo } from "../base/fifo.ts";
import type { Index } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";
import { payloadSize } from "../proto/payload-size.ts";
import type { RawNode } from "../raft/raw-node.ts";

/** The size of the window. It is full when the committed but unapplied entries reach this size. */
const MAX_UNAPPLIED_BYTES = 16 * 1024 * 1024;
/**
 * The limits of the queue. Further appends are dropped, and Raft sends them again. A Kvorum leader's own flow control
 * stays below these limits.
 */
const MAX_QUEUED_BYTES = 32 * 1024 * 1024;
const MAX_QUEUED_APPENDS = 1024;

type RaftPosition = Pick<RawNode, "commit" | "applied">;

/**
 * Bounds a follower's memory while it catches up on entries that are already committed. The leader can send those
 * entries much faster than the follower applies them.
 *
 * The window limits the size of the entries that are committed but not yet applied. While the window is full, append
 * messages are queued and not acknowledged, which makes the leader stop sending entries.
 */
export class CatchUpWindow {
  readonly #position: RaftPosition;
  /**
   * The last index and the size of each append in the window. Only committed entries count, so the window drains
   * without another message from the leader. Undefined once the follower has caught up.
   */
  #unapplied: { readonly index: Index; readonly bytes: number }[] | undefined;
  readonly #queue = new Fifo<Message>();
  #queuedBytes = 0;

  constructor(position: RaftPosition) {
    this.#position = position;
  }

  /**
   * Passes appends to `step` in order, as far as the window allows, and queues the rest. A leader that has stopped
   * sending entries still sends an empty append per heartbeat, so the queue keeps moving.
   */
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

  /**
   * Passes an append to Raft. If that advances the commit index, but not up to the leader's, the append is added to the
   * window. If the commit index reaches the leader's, the follower has caught up and the window is disabled.
   */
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
