/** Tracks the latency of acknowledged writes and the gaps between them. */
export class WriteTimes {
  readonly #durationsMs: number[] = [];
  #lastMs: number | undefined;
  #longestGapMs = 0;
  #takenCount = 0;

  get count(): number {
    return this.#durationsMs.length;
  }

  /** The longest time without an acknowledged write. */
  get longestGapMs(): number {
    return this.#longestGapMs;
  }

  /** Records a write that started at `startMs` and was acknowledged at `nowMs`. */
  record(startMs: number, nowMs: number): void {
    this.#durationsMs.push(nowMs - startMs);
    if (this.#lastMs !== undefined) this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#lastMs);
    this.#lastMs = nowMs;
  }

  /** Returns the highest latency since the last call. */
  takeLongestMs(): number {
    const durationsMs = this.#durationsMs.slice(this.#takenCount);
    this.#takenCount = this.count;
    return Math.max(0, ...durationsMs);
  }

  /** Returns the latency that the given fraction of the writes did not exceed. */
  percentile(fraction: number): number {
    const sorted = this.#durationsMs.toSorted((a, b) => a - b);
    return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * fraction))] ?? Number.NaN;
  }
}
