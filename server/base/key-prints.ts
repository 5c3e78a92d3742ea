/** Slots at the beginning: as many as V8 keeps within the array's own object. */
const FIRST_SLOTS = 16;
/** Slots that are tried for a print before the keys count as made to collide. */
const MAX_TRIES = 64;
/** Of a long key only so much at each end counts. */
const END_BYTES = 256;

/**
 * Tells keys that were not seen before from those that may have been, by 32 bits of each: a large transaction nearly always
 * writes keys that differ, and a set of their strings would cost ten times as much.
 */
export class KeyPrints {
  /** Open addressing; 0 is a free slot. */
  #slots = new Int32Array(FIRST_SLOTS);
  #count = 0;
  /** Somebody has chosen keys whose prints lie in a heap: nothing is known any more, and nobody is kept waiting. */
  #isUnsure = false;

  /** FNV-1a, its high bits brought down to where the slots are chosen; never 0. */
  static printOf(key: Uint8Array): number {
    let hash = 0x811c9dc5;
    for (let at = 0; at < key.length; at++) {
      if (at === END_BYTES) at = Math.max(at, key.length - END_BYTES);
      hash = Math.imul(hash ^ (key[at] as number), 0x01000193);
    }
    hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d);
    return (hash ^ (hash >>> 13)) | 0 || 1;
  }

  /** Whether the key may have been added before; false is certain. */
  mayHave(key: Uint8Array): boolean {
    return this.#isUnsure || this.#slots[this.#slotOf(KeyPrints.printOf(key))] !== 0;
  }

  /** Adds a key; returns whether it may have been there. */
  add(key: Uint8Array): boolean {
    if (this.#isUnsure) return true;
    const print = KeyPrints.printOf(key);
    const slot = this.#slotOf(print);
    if (this.#isUnsure || this.#slots[slot] !== 0) return true;
    this.#slots[slot] = print;
    if (++this.#count * 2 > this.#slots.length) this.#grow();
    return false;
  }

  /** Where the print is, or the free slot where it belongs. */
  #slotOf(print: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let at = print & mask;
    for (let tries = 0; slots[at] !== 0 && slots[at] !== print; at = (at + 1) & mask) {
      if (++tries === MAX_TRIES) {
        this.#isUnsure = true;
        break;
      }
    }
    return at;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(old.length * 4);
    for (const print of old) if (print !== 0) this.#slots[this.#slotOf(print)] = print;
  }
}
