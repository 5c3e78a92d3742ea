/** Caches the results of expensive queries for a limited time, keyed by object UID. */
export class ExpiringCache<T> {
  readonly #maxAgeMs: number;
  readonly #entries = new Map<string, { readonly value: T; readonly atMs: number }>();

  constructor(maxAgeMs: number) {
    this.#maxAgeMs = maxAgeMs;
  }

  /** Returns the value unless it has expired. `nowMs` must come from the same clock as in `set`. */
  get(uid: string, nowMs: number): T | undefined {
    const entry = this.#entries.get(uid);
    return entry && nowMs - entry.atMs < this.#maxAgeMs ? entry.value : undefined;
  }

  set(uid: string, value: T, nowMs: number): void {
    this.#entries.set(uid, { value, atMs: nowMs });
  }

  forget(uid: string): void {
    this.#entries.delete(uid);
  }
}
