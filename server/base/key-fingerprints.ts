/** Slots at the beginning: as many as V8 keeps within the array's own object. */
const INITIAL_SLOTS = 16;
/** Slots that are tried for a print before the keys count as made to collide. */
const MAX_PROBES = 64;
/** Of a long key only so much at each end counts. */
const END_BYTES = 256;

/**
 * Tells keys that were not seen before from those that may have been, by 32 bits of each: a large transaction nearly always
 * writes keys that differ, and a set of their strings would cost ten times as much.
 */
export class KeyFingerprints {
  /** Open addressing; 0 is a free slot. */
  #slots = new Int32Array(INITIAL_SLOTS);
  #count = 0;
  /** Somebody has chosen keys whose prints lie in a heap: nothing is known any more, and nobody is kept waiting. */
  #hasTooManyCollisions = false;

  /** FNV-1a, its high bits brought down to where the slots are chosen; never 0. */
  static fingerprintOf(key: Uint8Array): number {
    let hash = 0x811c9dc5;
    for (let index = 0; index < key.length; index++) {
      if (index === END_BYTES) index = Math.max(index, key.length - END_BYTES);
      hash = Math.imul(hash ^ (key[index] as number), 0x01000193);
    }
    hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d);
    return (hash ^ (hash >>> 13)) | 0 || 1;
  }

  /** Whether the key may have been added before; false is certain. */
  mayHave(key: Uint8Array): boolean {
    return this.#hasTooManyCollisions || this.#slots[this.#findSlot(KeyFingerprints.fingerprintOf(key))] !== 0;
  }

  /** Adds a key; returns whether it may have been there. */
  add(key: Uint8Array): boolean {
    if (this.#hasTooManyCollisions) return true;
    const fingerprint = KeyFingerprints.fingerprintOf(key);
    const slot = this.#findSlot(fingerprint);
    if (this.#hasTooManyCollisions || this.#slots[slot] !== 0) return true;
    this.#slots[slot] = fingerprint;
    if (++this.#count * 2 > this.#slots.length) this.#grow();
    return false;
  }

  /** Where the print is, or the free slot where it belongs. */
  #findSlot(fingerprint: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let index = fingerprint & mask;
    for (let probes = 0; slots[index] !== 0 && slots[index] !== fingerprint; index = (index + 1) & mask) {
      if (++probes === MAX_PROBES) {
        this.#hasTooManyCollisions = true;
        break;
      }
    }
    return index;
  }

  #grow(): void {
    const oldSlots = this.#slots;
    this.#slots = new Int32Array(oldSlots.length * 4);
    for (const fingerprint of oldSlots) if (fingerprint !== 0) this.#slots[this.#findSlot(fingerprint)] = fingerprint;
  }
}
