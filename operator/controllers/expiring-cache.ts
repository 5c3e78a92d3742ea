/** What was learned of objects, by their UIDs, and counts for a while: asking for it has its price. */
export class ExpiringCache<T> {
  readonly #maxAgeMs: number;
  readonly #entries = new Map<string, { readonly value: T; readonly atMs: number }>();

  constructor(maxAgeMs: number) {
    this.#maxAgeMs = maxAgeMs;
  }

  /** `nowMs` is of the same clock as when it was noted. */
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
