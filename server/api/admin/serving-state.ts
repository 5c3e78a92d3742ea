/** The serving status that the gRPC health service reports to clients, with listeners for its changes. */
export class ServingState {
  #isServing = true;
  readonly #listeners = new Set<() => void>();

  get isServing(): boolean {
    return this.#isServing;
  }

  /** Calls `listener` at every change. Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Reports NOT_SERVING while a task runs, so that clients use other members. */
  async suspendDuring(task: () => Promise<void>): Promise<void> {
    this.#set(false);
    try {
      await task();
    } finally {
      this.#set(true);
    }
  }

  #set(isServing: boolean): void {
    if (isServing === this.#isServing) return;
    this.#isServing = isServing;
    for (const listener of this.#listeners) listener();
  }
}
