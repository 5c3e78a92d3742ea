/** The timeout for a stalled WAL write, and the callback for it. */
export interface StuckDiskOptions {
  readonly electionTicks: number;
  /** Called when no pending WAL write has completed for an election timeout. */
  readonly onStuck: () => void;
}

/**
 * Detects stalled WAL writes. A leader is only one vote, so the followers can commit while its disk hangs. However, it
 * cannot apply entries that it has not written, which blocks leases, reads and membership changes.
 *
 * `onStuck` is called after each election timeout in which no write completes. It counts ticks instead of time, so that
 * a process pause does not count as waiting for the disk.
 */
export class StuckDisk {
  readonly #options: StuckDiskOptions;
  #pending = 0;
  #ticks = 0;

  constructor(options: StuckDiskOptions) {
    this.#options = options;
  }

  /** Tracks a write until it settles. */
  watch(written: Promise<void>): Promise<void> {
    this.#pending++;
    return written.finally(() => {
      this.#pending--;
      this.#ticks = 0;
    });
  }

  tick(): void {
    if (this.#pending === 0) return;
    this.#ticks++;
    if (this.#ticks % this.#options.electionTicks === 0) this.#options.onStuck();
  }
}
