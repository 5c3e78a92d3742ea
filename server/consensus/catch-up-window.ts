import type { Index } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";
import { payloadSize } from "../raft/limit-entries.ts";
import type { BasicStatus } from "../raft/status.ts";

const MAX_UNAPPLIED_BYTES = 16 * 1024 * 1024;

type Position = Pick<BasicStatus, "commit" | "applied">;

/**
 * Bounds a follower's memory while it replays the entries that follow a snapshot. The leader can send its backlog much
 * faster than the follower applies it. The follower drops appends while the window is full, and Raft sends them again.
 */
export class CatchUpWindow {
  readonly #position: () => Position;
  /** Counts only committed entries, so it drains without another message. Undefined once the follower has caught up. */
  #unapplied: { readonly index: Index; readonly bytes: number }[] | undefined;

  constructor(position: () => Position) {
    this.#position = position;
  }

  /** Called when Raft has accepted a snapshot. */
  open(): void {
    this.#unapplied = [];
  }

  /** Passes an append message to `step`, unless the window is full. */
  offer(append: Message, step: (append: Message) => void): void {
    if (!this.#unapplied || append.entries.length === 0) return step(append);
    const before = this.#position();
    this.#unapplied = this.#unapplied.filter(({ index }) => index > before.applied);
    if (this.#unapplied.reduce((sum, { bytes }) => sum + bytes, 0) >= MAX_UNAPPLIED_BYTES) return;
    step(append);
    const { commit } = this.#position();
    if (commit >= append.commit) this.#unapplied = undefined;
    else if (commit > before.commit) this.#unapplied.push({ index: commit, bytes: payloadSize(append.entries) });
  }
}
