import type { Index } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import { ReadBarrier, type RequestReadIndex } from "./read-barrier.ts";

/**
 * A byte that precedes the request ID. It distinguishes these ReadIndex contexts from those of client reads, which
 * consist of the ID alone.
 */
const CONTEXT_PREFIX = 1;

/**
 * Confirms the leader with a quorum, through a ReadIndex request of its own. It does not wait for entries to be
 * applied, so a stalled state machine does not delay it.
 */
export class QuorumCheck {
  readonly #barrier: ReadBarrier;

  constructor(options: {
    readonly requestReadIndex: RequestReadIndex;
    readonly clock: Clock;
    readonly nextId: () => bigint;
    readonly timeoutMs: number;
  }) {
    this.#barrier = new ReadBarrier({
      ...options,
      applied: { value: Infinity, waitFor: () => Promise.resolve() },
      requestReadIndex: (id) => {
        options.requestReadIndex(Uint8Array.of(CONTEXT_PREFIX, ...id));
      },
    });
  }

  /** Resolves when a quorum has confirmed the leader. */
  confirmLeader(): Promise<void> {
    return this.#barrier.wait();
  }

  /** Handles a ReadIndex result. Returns false if it belongs to another caller's request. */
  onReadState(context: Uint8Array, index: Index): boolean {
    if (context.length !== 9 || context[0] !== CONTEXT_PREFIX) return false;
    this.#barrier.onReadState(context.subarray(1), index);
    return true;
  }

  onLeaderChanged(): void {
    this.#barrier.onLeaderChanged();
  }

  stop(): void {
    this.#barrier.fail("stopped");
  }
}
