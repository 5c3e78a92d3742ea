/** The timeout for a stalled WAL write, and the callback for it. */
export interface DiskStallDetectorOptions {
  readonly electionTicks: number;
  /** Called when no pending WAL write has completed for an election timeout. */
  readonly onStall: () => void;
}

/**
 * Detects stalled WAL writes. A leader is only one vote, so the followers can commit while its disk hangs. However, the
 * leader cannot apply entries that it has not written, which blocks leases, reads and membership changes.
 *
 * `onStall` is called after each election timeout in which writes are pending and none completes. The detector counts
 * ticks instead of time, so that a process pause does not count as waiting for the disk.
 */
export class DiskStallDetector {
  readonly #options: DiskStallDetectorOptions;
  #pendingWrites = 0;
  #stalledTicks = 0;

  constructor(options: DiskStallDetectorOptions) {
    this.#options = options;
  }

  /** Tracks a write until it settles. */
  watch(written: Promise<void>): Promise<void> {
    this.#pendingWrites++;
    return written.finally(() => {
      this.#pendingWrites--;
      this.#stalledTicks = 0;
    });
  }

  tick(): void {
    if (this.#pendingWrites === 0) return;
    this.#stalledTicks++;
    if (this.#stalledTicks % this.#options.electionTicks === 0) this.#options.onStall();
  }
}
