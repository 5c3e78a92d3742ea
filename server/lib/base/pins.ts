/** Releases a pin. Calling it again does nothing. */
export type Unpin = () => void;

/**
 * Tracks the reads in progress that still have to fetch records. Each read holds a pin, which is a token that it
 * releases when it has finished. A compaction may delete rows once all pins that were taken before the compaction are
 * released, because later reads cannot refer to those rows.
 */
export class Pins {
  readonly #held = new Set<object>();
  #waiters: { readonly held: Set<object>; readonly resolve: () => void }[] = [];

  /** The number of pins that are currently held. */
  get count(): number {
    return this.#held.size;
  }

  /** Whether a caller is waiting for pins to be released. */
  get hasWaiters(): boolean {
    return this.#waiters.length > 0;
  }

  pin(): Unpin {
    const pin = {};
    this.#held.add(pin);
    return () => {
      if (this.#held.delete(pin)) this.#release(pin);
    };
  }

  /** Resolves when all pins that are currently held have been released. */
  async waitForExistingPins(): Promise<void> {
    if (this.#held.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#waiters.push({ held: new Set(this.#held), resolve });
    });
  }

  #release(pin: object): void {
    if (this.#waiters.length === 0) return;
    for (const waiter of this.#waiters) {
      if (waiter.held.delete(pin) && waiter.held.size === 0) waiter.resolve();
    }
    this.#waiters = this.#waiters.filter((waiter) => waiter.held.size > 0);
  }
}
