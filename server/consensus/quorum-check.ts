import type { Index } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import { ReadBarrier, type RequestReadIndex } from "./read-barrier.ts";

/** In front of an id: a read state of ours is not taken for a reader's, whose contexts are an id alone. */
const CONTEXT_PREFIX = 1;

/**
 * Hears from the cluster: a ReadIndex of the log's own, which a quorum has to confirm. It waits for nothing to be applied,
 * so a state that stands still does not hold it up.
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
      applied: { value: Infinity, atLeast: () => Promise.resolve() },
      requestReadIndex: (id) => {
        options.requestReadIndex(Uint8Array.of(CONTEXT_PREFIX, ...id));
      },
    });
  }

  /** Resolves when a quorum has confirmed who leads. */
  confirmLeader(): Promise<void> {
    return this.#barrier.wait();
  }

  /** False: it was somebody else who asked. */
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
