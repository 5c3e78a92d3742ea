import { LargeMap } from "./large-map.ts";

/**
 * A map by 64-bit ids that clients choose. V8's hash of a bigint has no seed, so anybody can work out ids that collide. Its hash
 * of a string has one.
 */
export class IdMap<V extends {}> {
  readonly #byText = new LargeMap<V>();

  get size(): number {
    return this.#byText.size;
  }

  get(id: bigint): V | undefined {
    return this.#byText.get(textOf(id));
  }

  has(id: bigint): boolean {
    return this.#byText.has(textOf(id));
  }

  set(id: bigint, value: V): void {
    this.#byText.set(textOf(id), value);
  }

  /** Whether it was there. */
  delete(id: bigint): boolean {
    return this.#byText.delete(textOf(id));
  }

  values(): Generator<V> {
    return this.#byText.values();
  }
}

/** A power of two takes no division. */
function textOf(id: bigint): string {
  return id.toString(32);
}
