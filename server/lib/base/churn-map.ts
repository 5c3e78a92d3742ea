/**
 * The map is re-created after this many insertions. A map with more entries waits for as many insertions as it has
 * entries, which amortizes the copy.
 */
const RECREATE_AFTER_INSERTIONS = 256;
/** A larger map is not re-created. Its entries are long-lived anyway, and copying them would take too long. */
const MAX_RECREATED_SIZE = 2048;

/**
 * A map for short-lived entries that are added and deleted thousands of times per second, such as calls in progress.
 *
 * V8 replaces a map's table as deletions accumulate. Once a table is in the old generation, so are all its successors,
 * and discarded tables keep their entries alive until a full collection. Every call would then be promoted, along with
 * everything that it references. This class periodically re-creates the map, because a new map starts in the young
 * generation.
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

  /** Deletes the key, and returns whether it was present. */
  delete(key: K): boolean {
    return this.#map.delete(key);
  }

  /** Returns the values in insertion order. Entries may be deleted during the iteration, but not added. */
  values(): MapIterator<V> {
    return this.#map.values();
  }

  #recreate(): void {
    this.#insertions = 0;
    if (this.#map.size <= MAX_RECREATED_SIZE) this.#map = new Map(this.#map);
  }
}
