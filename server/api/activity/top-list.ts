interface Entry<T> {
  readonly id: unknown;
  readonly score: number;
  readonly item: T;
}

/** Keeps the items with the highest scores. Of several with the same ID, only the best stays. */
export class TopList<T> {
  /** An item must exceed this score to enter. Check it before you build the item. */
  minScore = 0;
  entries: readonly Entry<T>[] = [];
  readonly #capacity: number;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  add(entry: Entry<T>): void {
    if (this.entries.some(({ id, score }) => id === entry.id && score >= entry.score)) return;
    const others = this.entries.filter(({ id }) => id !== entry.id);
    this.entries = [...others, entry].toSorted((a, b) => b.score - a.score).slice(0, this.#capacity);
    this.minScore = this.entries[this.#capacity - 1]?.score ?? 0;
  }
}
