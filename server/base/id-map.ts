import { LargeMap } from "./large-map.ts";

/**
 * A map by 64-bit ids that clients choose. V8's hash of a bigint has no seed, so anybody can work out ids that collide. Its hash
 * of a string has one.
 */
export class IdMap<V extends {}> {
  readonly #map = new LargeMap<V>();

  get size(): number {
    return this.#map.size;
  }

  get(id: bigint): V | undefined {
    return this.#map.get(toKey(id));
  }

  has(id: bigint): boolean {
    return this.#map.has(toKey(id));
  }

  set(id: bigint, value: V): void {
    this.#map.set(toKey(id), value);
  }

  /** Whether it was there. */
  delete(id: bigint): boolean {
    return this.#map.delete(toKey(id));
  }

  values(): Generator<V> {
    return this.#map.values();
  }
}

/** A power of two takes no division. */
function toKey(id: bigint): string {
  return id.toString(32);
}
