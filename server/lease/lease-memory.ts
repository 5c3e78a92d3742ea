/**
 * The V8 heap usage of a lease, of its key set, and of an attached key apart from its name. The figures assume that the
 * maps have just grown.
 */
const LEASE_BYTES = 288;
const KEY_SET_BYTES = 320;
export const ATTACHED_KEY_BYTES = 144;
/** The number of keys per lease for which no memory is reserved for the lease's revocation. */
const UNRESERVED_KEYS = 10_000;

/** Estimates the memory of the leases and their keys. Each method takes 1 for an addition, and -1 for a removal. */
export class LeaseMemory {
  #objectBytes = 0;
  #keys = 0;
  #keyBytes = 0;
  #reservedKeys = 0;

  get bytes(): number {
    return this.#objectBytes + this.#keys * ATTACHED_KEY_BYTES + this.#keyBytes;
  }

  /**
   * The number of keys on large leases for which memory is reserved. Revoking a lease deletes all its keys at once, and
   * its expiry cannot be prevented.
   */
  get reservedKeys(): number {
    return this.#reservedKeys;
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

  /** `otherKeys` is the number of other keys on the same lease. */
  countKey(change: 1 | -1, length: number, otherKeys: number): void {
    this.#keys += change;
    this.#keyBytes += change * length;
    if (otherKeys >= UNRESERVED_KEYS) this.#reservedKeys += change;
  }
}
