/**
 * Measures how long I/O has been pending without any of it completing. The detector counts ticks instead of time, so
 * that a process pause does not count as waiting for the disk.
 */
export class DiskStallDetector {
  #pending = 0;
  #stalledTicks = 0;

  get stalledTicks(): number {
    return this.#stalledTicks;
  }

  /** Tracks an operation until it settles. */
  watch<T>(operation: Promise<T>): Promise<T> {
    this.#pending++;
    return operation.finally(() => {
      this.#pending--;
      this.#stalledTicks = 0;
    });
  }

  tick(): void {
    if (this.#pending > 0) this.#stalledTicks++;
  }
}
