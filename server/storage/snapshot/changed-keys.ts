import { hash } from "node:crypto";

/**
 * The 32-bit words of a slot, which are adjacent so that a lookup misses the processor's cache only once. The first three
 * are the key's fingerprint, a truncated SHA-256 hash. With ten million keys, the chance of a collision is below one in
 * 10^14.
 */
const SLOT_WORDS = 6;
/** The sub revision and, in the lowest bit, whether the row is a tombstone. */
const SUB_WORD = 3;
/** The last two words hold the main revision as a double. Revisions start at 1, so 0 marks a free slot. */
const MAIN_WORD = 4;
/** The number of slots is always a power of two. */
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
  #words = new Int32Array(INITIAL_SLOTS * SLOT_WORDS);
  #doubles = new Float64Array(this.#words.buffer);

  get size(): number {
    return this.#size;
  }

  /** Sets a key's newest row, replacing any earlier one. A key's rows must be added in revision order. */
  set(key: Uint8Array, row: NewestRow): void {
    this.#store(this.#claimSlot(key), row);
  }

  /**
   * Sets a key's newest row unless the key already has one. Use it for rows that arrive newest first. Returns whether
   * the row was set.
   */
  setIfAbsent(key: Uint8Array, row: NewestRow): boolean {
    const slot = this.#claimSlot(key);
    const isAbsent = this.#mainAt(slot) === 0;
    if (isAbsent) this.#store(slot, row);
    return isAbsent;
  }

  get(key: Uint8Array): NewestRow | undefined {
    if (this.#size === 0) return undefined;
    const slot = this.#findSlot(...fingerprintOf(key));
    const [main, sub] = [this.#mainAt(slot), this.#words[slot + SUB_WORD] ?? 0];
    return main === 0 ? undefined : { main, sub: sub >>> 1, isTombstone: (sub & 1) === 1 };
  }

  /** The number of keys whose newest row is not a tombstone. */
  countLive(): number {
    let count = 0;
    for (let slot = 0; slot < this.#words.length; slot += SLOT_WORDS)
      if (this.#mainAt(slot) !== 0 && ((this.#words[slot + SUB_WORD] ?? 0) & 1) === 0) count++;
    return count;
  }

  /** Returns the key's slot, which has the key's fingerprint even if it is still free. */
  #claimSlot(key: Uint8Array): number {
    if (this.#size * SLOT_WORDS >= this.#words.length * MAX_LOAD_FACTOR) this.#grow();
    const fingerprint = fingerprintOf(key);
    const slot = this.#findSlot(fingerprint[0], fingerprint[1], fingerprint[2]);
    for (let word = 0; word < SUB_WORD; word++) this.#words[slot + word] = fingerprint[word] ?? 0;
    return slot;
  }

  #store(slot: number, { main, sub, isTombstone }: NewestRow): void {
    if (this.#mainAt(slot) === 0) this.#size++;
    this.#words[slot + SUB_WORD] = sub * 2 + Number(isTombstone);
    this.#doubles[(slot + MAIN_WORD) / 2] = main;
  }

  #mainAt(slot: number): number {
    return this.#doubles[(slot + MAIN_WORD) / 2] ?? 0;
  }

  /** Returns the first word of the fingerprint's slot, or of the free slot where it belongs. */
  #findSlot(first: number, second: number, third: number): number {
    const words = this.#words;
    const mask = words.length / SLOT_WORDS - 1;
    for (let index = first & mask; ; index = (index + 1) & mask) {
      const slot = index * SLOT_WORDS;
      if (this.#mainAt(slot) === 0) return slot;
      if (words[slot] === first && words[slot + 1] === second && words[slot + 2] === third) return slot;
    }
  }

  #grow(): void {
    const [words, doubles] = [this.#words, this.#doubles];
    this.#words = new Int32Array(2 * words.length);
    this.#doubles = new Float64Array(this.#words.buffer);
    for (let from = 0; from < words.length; from += SLOT_WORDS) {
      if (doubles[(from + MAIN_WORD) / 2] === 0) continue;
      const to = this.#findSlot(words[from] ?? 0, words[from + 1] ?? 0, words[from + 2] ?? 0);
      for (let word = 0; word < SLOT_WORDS; word++) this.#words[to + word] = words[from + word] ?? 0;
    }
  }
}

/**
 * Computes a key's fingerprint. The digest is requested as a string, because allocating a Buffer costs more than
 * hashing a key.
 */
function fingerprintOf(key: Uint8Array): Fingerprint {
  const digest = hash("sha256", key, "binary");
  return [wordAt(digest, 0), wordAt(digest, 4), wordAt(digest, 8)];
}

function wordAt(digest: string, offset: number): number {
  const high = (digest.charCodeAt(offset) << 24) | (digest.charCodeAt(offset + 1) << 16);
  return high | (digest.charCodeAt(offset + 2) << 8) | digest.charCodeAt(offset + 3);
}
