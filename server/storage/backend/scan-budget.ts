import type { Pins } from "../../lib/base/pins.ts";

/** The memory that background work may make the open scans keep. */
const MAX_KEPT_BYTES = 16 * 1024 * 1024;
/** The approximate memory that an open scan needs for a changed record, whose whole pointer row it keeps. */
export const KEPT_BYTES_PER_RECORD = 256;

/**
 * Limits how many rows a background task changes while a snapshot or a hash is scanning the store. An open scan keeps
 * the old value of each changed row in memory.
 */
export class ScanBudget {
  readonly #scanPins: Pins;
  #keptBytes = 0;

  constructor(scanPins: Pins) {
    this.#scanPins = scanPins;
  }

  /** Counts rows that are about to change. Returns a promise if the task must first wait for the open scans to end. */
  charge(bytes: number): Promise<void> | undefined {
    this.#keptBytes = this.#scanPins.count === 0 ? 0 : this.#keptBytes + bytes;
    if (this.#keptBytes <= MAX_KEPT_BYTES) return undefined;
    this.#keptBytes = 0;
    return this.#scanPins.waitForExistingPins();
  }
}
