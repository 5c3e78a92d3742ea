/** Taken places that are kept before what waits moves up. */
const MAX_CONSUMED_SLOTS = 1024;

/**
 * First in, first out, in constant time. An array's `shift` moves all that is left once the array is large: to empty one of
 * 20,000 that way takes a second.
 */
export class Fifo<T extends object> {
  #items: (T | undefined)[] = [];
  /** Where the first one is; before it are places that are taken. */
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

  /** Takes the first one out; undefined: there is none. */
  take(): T | undefined {
    const item = this.#items[this.#first];
    if (item === undefined) return undefined;
    this.#items[this.#first++] = undefined;
    if (this.#first === this.#items.length) this.clear();
    else if (this.#first >= MAX_CONSUMED_SLOTS && this.#first >= this.length) this.#compact();
    return item;
  }

  /** Keeps only what a condition holds for. */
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
