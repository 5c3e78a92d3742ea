/** The initial number of slots. This is the largest Int32Array that V8 stores inline in the array object. */
const INITIAL_SLOTS = 16;
/** After this many probes for one fingerprint, the keys are assumed to have been crafted to collide. */
const MAX_PROBES = 64;
/** Only this many bytes at each end of a long key are hashed. */
const HASHED_BYTES_PER_END = 256;

/**
 * A set of 32-bit key fingerprints, which distinguishes new keys from keys that may have been seen before. The keys of
 * a large transaction are nearly always distinct, and a set of their strings would cost ten times as much.
 */
export class KeyFingerprints {
  /** A hash table with open addressing. 0 marks a free slot. */
  #slots = new Int32Array(INITIAL_SLOTS);
  #count = 0;
  /**
   * Whether a client has chosen keys whose fingerprints cluster. If so, every key counts as possibly seen, so that long
   * probe sequences cannot delay other requests.
   */
  #hasTooManyCollisions = false;

  /** Returns the key's FNV-1a hash, with its high bits mixed into the low bits that select a slot. Never returns 0. */
  static fingerprintOf(key: Uint8Array): number {
    let hash = 0x811c9dc5;
    for (let index = 0; index < key.length; index++) {
      if (index === HASHED_BYTES_PER_END) index = Math.max(index, key.length - HASHED_BYTES_PER_END);
      hash = Math.imul(hash ^ (key[index] as number), 0x01000193);
    }
    hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d);
    return (hash ^ (hash >>> 13)) | 0 || 1;
  }

  /** Checks whether the key may have been added before. There are no false negatives. */
  mayHave(key: Uint8Array): boolean {
    return this.#hasTooManyCollisions || this.#slots[this.#findSlot(KeyFingerprints.fingerprintOf(key))] !== 0;
  }

  /** Adds a key, and returns whether it may have been added before. */
  add(key: Uint8Array): boolean {
    if (this.#hasTooManyCollisions) return true;
    const fingerprint = KeyFingerprints.fingerprintOf(key);
    const slot = this.#findSlot(fingerprint);
    if (this.#hasTooManyCollisions || this.#slots[slot] !== 0) return true;
    this.#slots[slot] = fingerprint;
    if (++this.#count * 2 > this.#slots.length) this.#grow();
    return false;
  }

  /** Returns the slot that holds the fingerprint, or the free slot where it belongs. */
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
