/**
 * Counts how many intervals cover each position of an array. Updates and queries take O(log n): it is a Fenwick tree of
 * differences.
 */
export class IntervalCounter {
  readonly #tree: Int32Array;

  constructor(size: number) {
    this.#tree = new Int32Array(size + 1);
  }

  /** Adds (`change` is 1) or removes (`change` is -1) the interval from `from` up to, but not including, `to`. */
  add(from: number, to: number, change: number): void {
    this.#addFrom(from, change);
    this.#addFrom(to, -change);
  }

  at(position: number): number {
    let sum = 0;
    for (let node = position + 1; node > 0; node -= node & -node) sum += this.#tree[node] as number;
    return sum;
  }

  #addFrom(position: number, change: number): void {
    for (let node = position + 1; node < this.#tree.length; node += node & -node) {
      this.#tree[node] = (this.#tree[node] as number) + change;
    }
  }
}
