/** The serving status that the gRPC health service reports to clients, with listeners for its changes. */
export class ServingState {
  #isServing = true;
  #isSuspended = false;
  #isImpaired = false;
  readonly #listeners = new Set<() => void>();

  get isServing(): boolean {
    return this.#isServing;
  }

  get isImpaired(): boolean {
    return this.#isImpaired;
  }

  /** Calls `listener` at every change. Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Reports NOT_SERVING while a task runs, so that clients use other members. */
  async suspendDuring(task: () => Promise<void>): Promise<void> {
    this.#isSuspended = true;
    this.#update();
    try {
      await task();
    } finally {
      this.#isSuspended = false;
      this.#update();
    }
  }

  setImpaired(isImpaired: boolean): void {
    this.#isImpaired = isImpaired;
    this.#update();
  }

  #update(): void {
    const isServing = !this.#isSuspended && !this.#isImpaired;
    if (isServing === this.#isServing) return;
    this.#isServing = isServing;
    for (const listener of this.#listeners) listener();
  }
}
