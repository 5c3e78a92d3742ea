/**
 * The V8 heap usage of a lease, of a lease's key set, and of an attached key excluding the key's own bytes. The figures
 * assume that the maps have just grown, which is when they have the most unused capacity.
 */
const LEASE_BYTES = 288;
const KEY_SET_BYTES = 320;
export const ATTACHED_KEY_BYTES = 144;

/**
 * Estimates the memory of the leases and their keys. In each `count` method, `change` is 1 for an addition and -1 for a
 * removal.
 */
export class LeaseMemory {
  #objectBytes = 0;
  #keys = 0;
  #keyBytes = 0;

  get bytes(): number {
    return this.#objectBytes + this.#keys * ATTACHED_KEY_BYTES + this.#keyBytes;
  }

  get meanKeyLength(): number {
    return this.#keys === 0 ? 0 : Math.round(this.#keyBytes / this.#keys);
  }

  countLease(change: 1 | -1): void {
    this.#objectBytes += change * LEASE_BYTES;
  }

  countKeySet(change: 1 | -1): void {
    this.#objectBytes += change * KEY_SET_BYTES;
  }

  countKey(change: 1 | -1, length: number): void {
    this.#keys += change;
    this.#keyBytes += change * length;
  }
}
