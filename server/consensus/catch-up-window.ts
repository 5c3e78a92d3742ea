import { must } from "../base/assert.ts";
import { Fifo } from "../base/fifo.ts";
import type { Index } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";
import { payloadSize } from "../raft/limit-entries.ts";
import type { RawNode } from "../raft/raw-node.ts";

/** The size of the window. It is full when the committed but unapplied entries reach this size. */
const MAX_UNAPPLIED_BYTES = 16 * 1024 * 1024;
/** Further appends are dropped, and Raft sends them again. A Kvorum leader's window is smaller. */
const MAX_WAITING_BYTES = 32 * 1024 * 1024;
const MAX_WAITING_APPENDS = 1024;

type Position = Pick<RawNode, "commit" | "applied">;

/**
 * Bounds a follower's memory while it replays entries that are already committed. The leader can send its backlog much
 * faster than the follower applies it. While the window is full, appends wait unacknowledged, which pauses the leader.
 */
export class CatchUpWindow {
  readonly #position: Position;
  /** Counts only committed entries, so it drains without another message. Undefined once the follower has caught up. */
  #unapplied: { readonly index: Index; readonly bytes: number }[] | undefined;
  readonly #waiting = new Fifo<Message>();
  #waitingBytes = 0;

  constructor(position: Position) {
    this.#position = position;
  }

  /** Passes appends to `step` in order, as far as the window allows. A paused leader sends an empty one per heartbeat. */
  offer(append: Message, step: (append: Message) => void): void {
    if (!this.#unapplied) return this.#pass(append, step);
    if (this.#waiting.length < MAX_WAITING_APPENDS && this.#waitingBytes < MAX_WAITING_BYTES) {
      this.#waiting.push(append);
      this.#waitingBytes += payloadSize(append.entries);
    }
    while (this.#waiting.length > 0 && this.#hasCapacity()) {
      const next = must(this.#waiting.take());
      this.#waitingBytes -= payloadSize(next.entries);
      this.#pass(next, step);
    }
  }

  /** An append that ends below the leader's commit index opens the window, and one that reaches it closes the window. */
  #pass(append: Message, step: (append: Message) => void): void {
    const before = this.#position.commit;
    step(append);
    const { commit } = this.#position;
    if (commit === before) return;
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
