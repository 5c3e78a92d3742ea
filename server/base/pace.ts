/** Units of work between two pauses. One is a key that is looked at or written, or an operation: a few microseconds. */
const SLICE_UNITS = 500;

/** Says when work that is done in slices has done enough for one: however it is nested, it is counted in one place. */
export class Pace {
  #remainingUnits = SLICE_UNITS;

  /** So much work has been done. Whether a pause is due. */
  isDue(units = 1): boolean {
    this.#remainingUnits -= units;
    if (this.#remainingUnits > 0) return false;
    this.#remainingUnits = SLICE_UNITS;
    return true;
  }
}

/** What it costs to handle a key or a value of so many bytes. */
export function keyUnits(length: number): number {
  return 1 + (length >> 10);
}
