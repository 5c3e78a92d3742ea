/** Keeps values for a limited time. Storing a value drops the expired ones, so the keys of deleted objects do not pile up. */
export class ExpiringCache<T> {
  readonly #maxAgeMs: number;
  readonly #maxEntries: number;
  /** Ordered from the oldest entry to the newest. */
  readonly #entries = new Map<string, { readonly value: T; readonly atMs: number }>();

  /** Beyond `maxEntries`, the oldest entry is dropped early. */
  constructor(maxAgeMs: number, maxEntries = Infinity) {
    this.#maxAgeMs = maxAgeMs;
    this.#maxEntries = maxEntries;
  }

  /** Returns the value unless it has expired. `nowMs` must come from the same clock as in `set`. */
  get(key: string, nowMs: number): T | undefined {
    const entry = this.#entries.get(key);
    return entry && nowMs - entry.atMs < this.#maxAgeMs ? entry.value : undefined;
  }

  set(key: string, value: T, nowMs: number): void {
    this.#entries.delete(key);
    this.#entries.set(key, { value, atMs: nowMs });
    for (const [oldest, { atMs }] of this.#entries) {
      if (nowMs - atMs < this.#maxAgeMs && this.#entries.size <= this.#maxEntries) return;
      this.#entries.delete(oldest);
    }
  }

  forget(key: string): void {
    this.#entries.delete(key);
  }

  /** Returns the values that have not been dropped. Some may have expired. */
  values(): readonly T[] {
    return [...this.#entries.values()].map(({ value }) => value);
  }
}
