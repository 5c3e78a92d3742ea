/**
 * The units of work in one time slice. A unit is one key that is read or written, or one operation, and takes a few
 * microseconds.
 */
const UNITS_PER_SLICE = 500;

/**
 * Decides when sliced work should yield. Nested work shares one instance, so that all of it is counted in one place.
 */
export class Pace {
  #remainingUnits = UNITS_PER_SLICE;

  /** Records completed units of work, and returns whether it is time to yield. */
  shouldYield(units = 1): boolean {
    this.#remainingUnits -= units;
    if (this.#remainingUnits > 0) return false;
    this.#remainingUnits = UNITS_PER_SLICE;
    return true;
  }
}

/** Returns the units of work for handling a key or a value of this many bytes. */
export function keyUnits(length: number): number {
  return 1 + (length >> 10);
}
