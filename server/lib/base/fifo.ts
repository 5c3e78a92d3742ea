/** The number of consumed slots that may accumulate before the remaining items are moved to the front. */
const MAX_CONSUMED_SLOTS = 1024;

/**
 * A first-in, first-out queue that adds and removes items in amortized constant time. On a large array, `shift` moves
 * all remaining items, so emptying an array of 20,000 items that way takes a second.
 */
export class Fifo<T extends object> {
  #items: (T | undefined)[] = [];
  /** The index of the first item. The slots before it have been consumed. */
  #first = 0;

  get length(): number {
    return this.#items.length - this.#first;
  }

  peek(): T | undefined {
    return this.#items[this.#first];
  }

  push(item: T): void {
    this.#items.push(item);
  }

  /** Adds many items with one copy, which is much faster than adding each. */
  pushAll(items: readonly T[]): void {
    this.#items = this.#items.concat(items);
  }

  /** Removes and returns the first item, or undefined if the queue is empty. */
  take(): T | undefined {
    const item = this.#items[this.#first];
    if (item === undefined) return undefined;
    this.#items[this.#first++] = undefined;
    if (this.#first === this.#items.length) this.clear();
    else if (this.#first >= MAX_CONSUMED_SLOTS && this.#first >= this.length) this.#compact();
    return item;
  }

  /** Keeps only the items that satisfy the predicate. */
  retain(predicate: (item: T) => boolean): void {
    this.#items = this.#items.filter((item) => item !== undefined && predicate(item));
    this.#first = 0;
  }

  clear(): void {
    this.#items = [];
    this.#first = 0;
  }

  #compact(): void {
    this.#items = this.#items.slice(this.#first);
    this.#first = 0;
  }
}
