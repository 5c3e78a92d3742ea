import { hash } from "node:crypto";

/**
 * The number of 32-bit words in a key's fingerprint, which is a truncated SHA-256 hash of the key. With ten million
 * keys, the chance of a collision is below one in 10^14.
 */
const FINGERPRINT_WORDS = 3;
const INITIAL_SLOTS = 1024;
const MAX_LOAD_FACTOR = 0.7;

type Fingerprint = readonly [first: number, second: number, third: number];

/** The revision of the row that holds a key's newest version. */
export interface NewestRow {
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
}

/**
 * Maps each added key to its newest row. It is designed for many millions of keys of any length: a slot always takes 24
 * bytes, while an entry in a Map of strings would take hundreds.
 */
export class ChangedKeys {
  #size = 0;
  #fingerprints = new Uint32Array(INITIAL_SLOTS * FINGERPRINT_WORDS);
  #mainRevisions = new Float64Array(INITIAL_SLOTS);
  /** The sub revision and, in the lowest bit, whether the row is a tombstone. */
  #packedSubRevisions = new Uint32Array(INITIAL_SLOTS);

  get size(): number {
    return this.#size;
  }

  /** Sets a key's newest row, replacing any earlier one. A key's rows must be added in revision order. */
  set(key: Uint8Array, { main, sub, isTombstone }: NewestRow): void {
    if (this.#size >= this.#mainRevisions.length * MAX_LOAD_FACTOR) this.#grow();
    this.#put(fingerprintOf(key), main, sub * 2 + Number(isTombstone));
  }

  /**
   * Sets a key's newest row unless the key already has one. Use it for rows that arrive newest first. Returns whether
   * the row was set.
   */
  setIfAbsent(key: Uint8Array, { main, sub, isTombstone }: NewestRow): boolean {
    if (this.#size >= this.#mainRevisions.length * MAX_LOAD_FACTOR) this.#grow();
    const fingerprint = fingerprintOf(key);
    if (this.#mainRevisions[this.#findSlot(...fingerprint)] !== 0) return false;
    this.#put(fingerprint, main, sub * 2 + Number(isTombstone));
    return true;
  }

  get(key: Uint8Array): NewestRow | undefined {
    if (this.#size === 0) return undefined;
    const slot = this.#findSlot(...fingerprintOf(key));
    const main = this.#mainRevisions[slot] ?? 0;
    if (main === 0) return undefined;
    const sub = this.#packedSubRevisions[slot] ?? 0;
    return { main, sub: sub >>> 1, isTombstone: (sub & 1) === 1 };
  }

  /** The number of keys whose newest row is not a tombstone. */
  countLive(): number {
    return this.#mainRevisions.reduce(
      (count, main, slot) => count + Number(main !== 0 && ((this.#packedSubRevisions[slot] ?? 0) & 1) === 0),
      0,
    );
  }

  #put([first, second, third]: Fingerprint, main: number, sub: number): void {
    const slot = this.#findSlot(first, second, third);
    if (this.#mainRevisions[slot] === 0) this.#size++;
    const offset = slot * FINGERPRINT_WORDS;
    this.#fingerprints[offset] = first;
    this.#fingerprints[offset + 1] = second;
    this.#fingerprints[offset + 2] = third;
    this.#mainRevisions[slot] = main;
    this.#packedSubRevisions[slot] = sub;
  }

  /**
   * Returns the fingerprint's slot, or the free slot where it belongs. Revisions start at 1, so 0 marks a free slot.
   */
  #findSlot(first: number, second: number, third: number): number {
    const slots = this.#mainRevisions.length;
    const fingerprints = this.#fingerprints;
    for (let slot = first % slots; ; slot = (slot + 1) % slots) {
      if (this.#mainRevisions[slot] === 0) return slot;
      const offset = slot * FINGERPRINT_WORDS;
      if (fingerprints[offset] === first && fingerprints[offset + 1] === second && fingerprints[offset + 2] === third)
        return slot;
    }
  }

  #grow(): void {
    const [fingerprints, mains, subs] = [this.#fingerprints, this.#mainRevisions, this.#packedSubRevisions];
    const slots = 2 * mains.length;
    this.#fingerprints = new Uint32Array(slots * FINGERPRINT_WORDS);
    this.#mainRevisions = new Float64Array(slots);
    this.#packedSubRevisions = new Uint32Array(slots);
    this.#size = 0;
    for (const [slot, main] of mains.entries()) {
      if (main === 0) continue;
      const offset = slot * FINGERPRINT_WORDS;
      const words = [fingerprints[offset] ?? 0, fingerprints[offset + 1] ?? 0, fingerprints[offset + 2] ?? 0] as const;
      this.#put(words, main, subs[slot] ?? 0);
    }
  }
}

/**
 * Computes a key's fingerprint. The digest is requested as a string, because allocating a Buffer costs more than
 * hashing a key.
 */
function fingerprintOf(key: Uint8Array): Fingerprint {
  const digest = hash("sha256", key, "hex");
  const word = (wordIndex: number): number => Number.parseInt(digest.slice(8 * wordIndex, 8 * wordIndex + 8), 16);
  return [word(0), word(1), word(2)];
}
