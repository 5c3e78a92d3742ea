/**
 * The units of work that a long task may do before it yields to the event loop. A unit is one key that is read or
 * written, or one operation, and takes a few microseconds.
 */
const UNITS_PER_SLICE = 500;
/** The units of work for sending one response to a watcher. */
export const RESPONSE_UNITS = 4;

/**
 * Counts the work that a long task has done, and decides when the task should yield to the event loop. A task shares
 * one instance with its subtasks, so that all their work is counted together.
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
