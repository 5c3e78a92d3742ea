import type { Index } from "../../lib/base/ids.ts";

/**
 * Tracks which committed entries have been delivered to the application and which have been applied. Delivery pauses
 * when the encoded size of the entries in between reaches the limit. Invariant: applied <= applying.
 */
export class ApplyWindow {
  readonly #maxSize: number;
  #size = 0;
  #applying: Index;
  #applied: Index;
  #isPaused = false;

  constructor(applied: Index, maxSize: number) {
    this.#applying = applied;
    this.#applied = applied;
    this.#maxSize = maxSize;
  }

  /** The last index that was delivered to the application. */
  get applying(): Index {
    return this.#applying;
  }

  /** The last index that was applied. */
  get applied(): Index {
    return this.#applied;
  }

  /** Whether delivery is paused until more entries are applied. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** The encoded size of the entries that may still be delivered. */
  get remainingBytes(): number {
    return this.#maxSize - this.#size;
  }

  /** Records that the entries up to `last` were delivered. `hasMore` is true if the limit held back further entries. */
  accept(last: Index, { size, hasMore }: { readonly size: number; readonly hasMore: boolean }): void {
    this.#applying = last;
    this.#size += size;
    this.#isPaused = this.#size >= this.#maxSize || hasMore;
  }

  /** Records that the entries up to `index` were applied. */
  appliedTo(index: Index, size: number): void {
    this.#applied = index;
    this.#applying = Math.max(this.#applying, index);
    this.#size = Math.max(0, this.#size - size);
    this.#isPaused = this.#size >= this.#maxSize;
  }
}
