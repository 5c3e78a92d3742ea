import { freeNow } from "../../lib/base/free-now.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { BLOCK_KEYS } from "./column-page.ts";
import type { KeyVersion } from "./key-version.ts";
import { keyVersion } from "./key-version.ts";

/** The numbers per version: main revision, packed sub revision, createRevision, version and rowBytes. */
const STRIDE = 5;
/** The initial capacity, in versions. */
const MIN_CAPACITY = 4;
/** The fixed memory: the region table, plus the V8 and allocator overhead for this object and its two arrays. */
export const FIXED_PAST_BYTES = 8 * BLOCK_KEYS + 640;

/**
 * Stores all but the newest version of each key in a block (a leaf of the key index), oldest first, in one array. A key
 * is identified by its slot, which is its index in the block. Each key has a region of the array whose capacity is a
 * power of two. A full region is moved to the end of the array. The abandoned regions can be reclaimed when the array
 * grows.
 */
export class PastVersions {
  /**
   * The region table. Its first half holds the start of each slot's region, counted in versions. Its second half holds
   * the number of versions in each region.
   */
  readonly #regions = new Uint32Array(2 * BLOCK_KEYS);
  /**
   * The fields of all versions. It is a Uint32Array until a number needs more than 32 bits. This halves the memory
   * needed for history, including that of deleted keys.
   */
  #numbers: Uint32Array | Float64Array;
  #used = 0;
  /** The part of `#used` that abandoned regions occupy. */
  #abandoned = 0;

  constructor(capacity: number = MIN_CAPACITY, is64Bit = false) {
    this.#numbers = allocateNumbers(capacity, is64Bit);
  }

  /**
   * Combines the histories of keys from several blocks, without spare capacity. The key in `slots[i]` of `sources[i]`
   * gets slot `i`.
   */
  static packed(sources: readonly (PastVersions | undefined)[], slots: Uint8Array): PastVersions | undefined {
    const capacity = sources.reduce(
      (sum, source, i) => sum + regionCapacity(source?.count(slots[i] as number) ?? 0),
      0,
    );
    if (capacity === 0) return undefined;
    const is64Bit = sources.some((source, i) => source?.needs64Bits(slots[i] as number));
    const packed = new PastVersions(capacity, is64Bit);
    for (const [i, source] of sources.entries()) if (source) packed.#copyRegion(i, source, slots[i] as number);
    return packed;
  }

  get bytes(): number {
    return FIXED_PAST_BYTES + this.#numbers.byteLength;
  }

  count(slot: number): number {
    return this.#regions[BLOCK_KEYS + slot] as number;
  }

  /** Returns the minimum memory for a key's versions, assuming that all numbers in the block fit in 32 bits. */
  bytesAs32Bit(slot: number): number {
    return regionCapacity(this.count(slot)) * STRIDE * Uint32Array.BYTES_PER_ELEMENT;
  }

  /** Whether a number in a key's versions needs more than 32 bits. */
  needs64Bits(slot: number): boolean {
    if (!this.#is64Bit) return false;
    const numbers = this.#numbers.subarray(this.#offset(slot, 0), this.#offset(slot, this.count(slot)));
    return numbers.some((number) => number >>> 0 !== number);
  }

  push(
    slot: number,
    main: Revision,
    packedSub: number,
    createRevision: Revision,
    version: number,
    rowBytes: number,
  ): void {
    const count = this.count(slot);
    if ((count & (count - 1)) === 0) this.#growRegion(slot);
    const fitsIn32Bits = main >>> 0 === main && createRevision >>> 0 === createRevision && version >>> 0 === version;
    if (!fitsIn32Bits && !this.#is64Bit) this.#numbers = new Float64Array(this.#numbers);
    const offset = this.#offset(slot, count);
    const numbers = this.#numbers;
    numbers[offset] = main;
    numbers[offset + 1] = packedSub;
    numbers[offset + 2] = createRevision;
    numbers[offset + 3] = version;
    numbers[offset + 4] = rowBytes;
    this.#regions[BLOCK_KEYS + slot] = count + 1;
  }

  /** Counts a key's versions at or below the revision. The last of them is the newest past version at that revision. */
  countUpTo(slot: number, revision: Revision): number {
    let low = 0;
    let high = this.count(slot);
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.main(slot, middle) <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  main(slot: number, ordinal: number): Revision {
    return this.#numbers[this.#offset(slot, ordinal)] as number;
  }

  isTombstone(slot: number, ordinal: number): boolean {
    return ((this.#numbers[this.#offset(slot, ordinal) + 1] as number) & 1) === 1;
  }

  get(slot: number, ordinal: number): KeyVersion {
    const offset = this.#offset(slot, ordinal);
    const numbers = this.#numbers;
    return keyVersion(
      numbers[offset] as number,
      numbers[offset + 1] as number,
      numbers[offset + 2] as number,
      numbers[offset + 3] as number,
      numbers[offset + 4] as number,
    );
  }

  /** Drops the oldest versions of a key. */
  dropOldest(slot: number, dropped: number): void {
    const count = this.count(slot);
    this.#numbers.copyWithin(this.#offset(slot, 0), this.#offset(slot, dropped), this.#offset(slot, count));
    this.#regions[BLOCK_KEYS + slot] = count - dropped;
  }

  /**
   * Returns a copy in which slot `i` holds the history of `slots[i]`, or undefined if none of those slots has past
   * versions.
   */
  copySlots(slots: ArrayLike<number>): PastVersions | undefined {
    let capacity = 0;
    for (let i = 0; i < slots.length; i++) capacity += regionCapacity(this.count(slots[i] as number));
    if (capacity === 0) return undefined;
    const copy = new PastVersions(capacity, this.#is64Bit);
    for (let i = 0; i < slots.length; i++) copy.#copyRegion(i, this, slots[i] as number);
    return copy;
  }

  /**
   * Returns a smaller copy if most of the memory is unused, undefined if no versions remain, and otherwise this object.
   */
  trimmed(): PastVersions | undefined {
    let capacity = 0;
    for (let slot = 0; slot < BLOCK_KEYS; slot++) capacity += regionCapacity(this.count(slot));
    if (capacity === 0) return undefined;
    return capacity * STRIDE * 2 < this.#numbers.length && capacity >= MIN_CAPACITY ? this.copySlots(ALL_SLOTS) : this;
  }

  /** Frees the arrays. The object must not be used afterwards. */
  discard(): void {
    freeNow(this.#regions);
    freeNow(this.#numbers);
  }

  get #is64Bit(): boolean {
    return this.#numbers instanceof Float64Array;
  }

  #copyRegion(slot: number, source: PastVersions, sourceSlot: number): void {
    const count = source.count(sourceSlot);
    this.#regions[slot] = this.#used;
    this.#regions[BLOCK_KEYS + slot] = count;
    const [from, to] = [source.#offset(sourceSlot, 0), source.#offset(sourceSlot, count)];
    const offset = this.#used * STRIDE;
    for (let i = from; i < to; i++) this.#numbers[offset + i - from] = source.#numbers[i] as number;
    this.#used += regionCapacity(count);
  }

  /** Moves a key's full region to the end of the array and doubles its capacity. */
  #growRegion(slot: number): void {
    const count = this.count(slot);
    const regionSize = regionCapacity(count + 1);
    if ((this.#used + regionSize) * STRIDE > this.#numbers.length) this.#grow(regionSize);
    const to = this.#used * STRIDE;
    if (count > 0) this.#numbers.copyWithin(to, this.#offset(slot, 0), this.#offset(slot, count));
    this.#regions[slot] = this.#used;
    this.#used += regionSize;
    this.#abandoned += regionCapacity(count);
  }

  /**
   * Moves all versions to a new array with more than `extraCapacity` to spare. Reclaims abandoned regions if they make
   * up at least a quarter of the used space.
   */
  #grow(extraCapacity: number): void {
    const needed = this.#used + extraCapacity;
    // Deleting a range adds exactly one version per key, so make BLOCK_KEYS one of the sizes that the array grows to.
    const size = needed <= BLOCK_KEYS ? Math.min(2 * needed, BLOCK_KEYS) : needed + Math.max(needed >> 2, BLOCK_KEYS);
    if (this.#abandoned * 4 < this.#used) {
      const numbers = allocateNumbers(size, this.#is64Bit);
      numbers.set(this.#numbers);
      this.#numbers = numbers;
      return;
    }
    const packed = new PastVersions(size - this.#abandoned, this.#is64Bit);
    for (let slot = 0; slot < BLOCK_KEYS; slot++) packed.#copyRegion(slot, this, slot);
    this.#regions.set(packed.#regions);
    this.#numbers = packed.#numbers;
    this.#used = packed.#used;
    this.#abandoned = 0;
  }

  #offset(slot: number, ordinal: number): number {
    return ((this.#regions[slot] as number) + ordinal) * STRIDE;
  }
}

const ALL_SLOTS = Array.from({ length: BLOCK_KEYS }, (_, slot) => slot);

/** Returns the smallest power of two that is at least `count`, or 0 if `count` is 0. */
function regionCapacity(count: number): number {
  return count < 2 ? count : 2 ** (32 - Math.clz32(count - 1));
}

function allocateNumbers(versions: number, is64Bit: boolean): Uint32Array | Float64Array {
  return is64Bit ? new Float64Array(versions * STRIDE) : new Uint32Array(versions * STRIDE);
}
