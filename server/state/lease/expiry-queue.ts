/**
 * A priority queue of items, ordered by due time. Adding, scheduling and removing an item cost O(log n).
 *
 * One array holds a binary heap of the scheduled items, followed by the items that have no due time yet. Unscheduling
 * all items therefore only moves the boundary between the two parts. Each item stores its own position in the array, in
 * the property that `Field` names.
 */
export class ExpiryQueue<Field extends string, T extends Record<Field, number>> {
  readonly #field: Field;
  readonly #items: T[] = [];
  /** The due times of the scheduled items, by position. */
  #dueMs: number[] = [];

  constructor(field: Field) {
    this.#field = field;
  }

  /** All items, in no particular order. */
  get items(): readonly T[] {
    return this.#items;
  }

  /** One of the items that have no due time yet. */
  get nextUnscheduled(): T | undefined {
    return this.#items[this.#dueMs.length];
  }

  isScheduled(item: T): boolean {
    return item[this.#field] < this.#dueMs.length;
  }

  /** Adds an item without a due time. */
  add(item: T): void {
    this.#place(item, this.#items.length);
  }

  /** Sets or changes the due time of an item that has been added. */
  schedule(item: T, dueMs: number): void {
    if (this.isScheduled(item)) return this.#sift(item, dueMs, item[this.#field]);
    this.#place(this.nextUnscheduled as T, item[this.#field]);
    this.#sift(item, dueMs, this.#dueMs.push(dueMs) - 1);
  }

  unscheduleAll(): void {
    this.#dueMs = [];
  }

  remove(item: T): void {
    let gap: number = item[this.#field];
    if (this.isScheduled(item)) {
      const dueMs = this.#dueMs.pop() as number;
      const end = this.#dueMs.length;
      if (gap < end) this.#sift(this.#items[end] as T, dueMs, gap);
      gap = end;
    }
    const last = this.#items.pop() as T;
    if (gap < this.#items.length) this.#place(last, gap);
  }

  /** Returns up to `limit` items that are due, the earliest first. Each is due again after `repeatMs`. */
  takeDue(nowMs: number, limit: number, repeatMs: number): readonly T[] {
    const due: T[] = [];
    while (due.length < limit && (this.#dueMs[0] ?? Infinity) <= nowMs) {
      const item = this.#items[0] as T;
      due.push(item);
      this.#sift(item, nowMs + repeatMs, 0);
    }
    return due;
  }

  /**
   * Puts an item into the heap. `gap` is a vacant position, which is moved up or down until the item's due time fits
   * there.
   */
  #sift(item: T, dueMs: number, gap: number): void {
    const times = this.#dueMs;
    let position = gap;
    while (position > 0 && dueMs < (times[(position - 1) >> 1] as number))
      position = this.#fill(position, (position - 1) >> 1);
    for (let child = 2 * position + 1; child < times.length; child = 2 * position + 1) {
      if (child + 1 < times.length && (times[child + 1] as number) < (times[child] as number)) child++;
      if ((times[child] as number) >= dueMs) break;
      position = this.#fill(position, child);
    }
    times[position] = dueMs;
    this.#place(item, position);
  }

  /** Moves the item at `from` into the vacant position `gap`. Returns `from`, which is then vacant. */
  #fill(gap: number, from: number): number {
    this.#dueMs[gap] = this.#dueMs[from] as number;
    this.#place(this.#items[from] as T, gap);
    return from;
  }

  #place(item: T, position: number): void {
    this.#items[position] = item;
    (item as Record<Field, number>)[this.#field] = position;
  }
}
