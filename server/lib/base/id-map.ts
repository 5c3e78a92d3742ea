import { LargeMap } from "./large-map.ts";

/**
 * A map keyed by 64-bit IDs that clients choose. V8's hash of a bigint is not seeded, so a client could compute IDs
 * that collide. The keys are therefore stored as strings, whose hash is seeded.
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

  /** Deletes the ID, and returns whether it was present. */
  delete(id: bigint): boolean {
    return this.#map.delete(toKey(id));
  }

  values(): Generator<V> {
    return this.#map.values();
  }
}

/** Converts an ID to a string key. The radix is a power of two, so the conversion needs no division. */
function toKey(id: bigint): string {
  return id.toString(32);
}
