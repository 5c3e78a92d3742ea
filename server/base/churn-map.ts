/** Insertions after which the map is made anew, and at least as many as a copy costs. */
const RECREATE_AFTER_INSERTIONS = 256;
/** A larger map holds what lives long anyway, and would take too long to copy. */
const MAX_RECREATED_SIZE = 2048;

/**
 * A map for what comes and goes by the thousand each second, such as calls under way.
 *
 * V8 replaces a map's table as deletions pile up. Once a table is in the old generation, so are all that follow it, and those that are
 * out of use keep their entries alive until a full collection: every call is promoted, with all that hangs on it. A fresh map begins
 * young again.
 */
export class ChurnMap<K, V> {
  #map = new Map<K, V>();
  #insertions = 0;

  get size(): number {
    return this.#map.size;
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  set(key: K, value: V): void {
    if (++this.#insertions >= Math.max(RECREATE_AFTER_INSERTIONS, this.#map.size)) this.#recreate();
    this.#map.set(key, value);
  }

  /** Whether it was there. */
  delete(key: K): boolean {
    return this.#map.delete(key);
  }

  /** In the order of insertion. Entries may be deleted meanwhile, but not added. */
  values(): MapIterator<V> {
    return this.#map.values();
  }

  #recreate(): void {
    this.#insertions = 0;
    if (this.#map.size <= MAX_RECREATED_SIZE) this.#map = new Map(this.#map);
  }
}
