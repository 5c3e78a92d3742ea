import { must } from "../../lib/base/assert.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { BLOCK_KEYS, type ColumnPages } from "./column-page.ts";
import { FIXED_BLOCK_BYTES, fixedMemoryFraction, KeyBlock } from "./key-block.ts";
import { FIXED_PAST_BYTES } from "./past-versions.ts";

/** The number of blocks that are processed in one time slice. */
const SLICE_BLOCKS = 64;
/**
 * The number of recent keys that the planner keeps state for. It must be a power of two and exceed a block's capacity.
 */
const WINDOW_KEYS = 2 * BLOCK_KEYS;
const WINDOW_MASK = WINDOW_KEYS - 1;
/**
 * The fixed part of a block's memory estimate, indexed by its number of keys minus one. There is one table for blocks
 * without past versions, and one for blocks with them.
 */
const COSTS_WITHOUT_HISTORY = fixedCosts(FIXED_BLOCK_BYTES);
const COSTS_WITH_HISTORY = fixedCosts(FIXED_BLOCK_BYTES + FIXED_PAST_BYTES);

function fixedCosts(bytes: number): Float64Array {
  return Float64Array.from({ length: BLOCK_KEYS }, (_, i) => Math.ceil(bytes * fixedMemoryFraction(i + 1)));
}

/**
 * Repacks the linked list of the index's leaf blocks into the list with the lowest cost, and returns the new blocks in
 * order. The cost is the estimated memory that counts toward the index's memory limit. Every way to divide the keys
 * into blocks is considered, so no index with the same keys and versions is smaller, regardless of insertion order.
 * Each old block is released as soon as its keys have moved.
 */
export function* packBlocks(first: KeyBlock, pages: ColumnPages): Slices<KeyBlock[]> {
  const packed: KeyBlock[] = [];
  let source: KeyBlock | undefined = first;
  let position = 0;
  for (const size of yield* cheapestSizes(first)) {
    const sources: KeyBlock[] = [];
    const slots = new Uint8Array(size);
    const emptiedBlocks: KeyBlock[] = [];
    while (sources.length < size) {
      const block: KeyBlock = must(source, "the planned blocks hold exactly the keys of the old blocks");
      slots[sources.length] = block.slotAt(position++);
      sources.push(block);
      if (position < block.count) continue;
      emptiedBlocks.push(block);
      source = block.next;
      position = 0;
    }
    packed.push(KeyBlock.packed(pages, packed.at(-1), sources, slots));
    for (const block of emptiedBlocks) block.discard();
    if (packed.length % SLICE_BLOCKS === 0) yield;
  }
  return packed;
}

/** Returns the number of keys in each block of the partition with the lowest cost. */
function* cheapestSizes(first: KeyBlock): Slices<number[]> {
  let keys = 0;
  for (let block: KeyBlock | undefined = first; block; block = block.next) keys += block.count;
  const planner = new PartitionPlanner(keys);
  let blocks = 0;
  for (let block: KeyBlock | undefined = first; block; block = block.next) {
    for (let position = 0; position < block.count; position++) {
      const slot = block.slotAt(position);
      const { past } = block;
      planner.add(block.sharedWithPrevious(position), past?.bytesAs32Bit(slot) ?? 0, past?.needs64Bits(slot) ?? false);
    }
    if (++blocks % SLICE_BLOCKS === 0) yield;
  }
  return planner.sizes();
}

/**
 * Finds the cheapest partition of a key sequence into blocks, by dynamic programming. The costs omit the parts that are
 * equal for all partitions: the full length of each key, and the size of its past versions as 32-bit numbers.
 */
class PartitionPlanner {
  /** For each key, the number of keys in the last block of the cheapest partition that ends with that key. */
  readonly #lastSizes: Uint8Array;
  /**
   * For each recent key, the cost of starting a block with it. This is the cost of the cheapest partition of all
   * earlier keys, plus the length of the block's separator key in the tree.
   */
  readonly #startCosts = new Float64Array(WINDOW_KEYS);
  /** For each recent key, the length of its common prefix with the preceding key. */
  readonly #sharedPrefixLengths = new Float64Array(WINDOW_KEYS);
  /** For each recent key, the total size of the past versions of all earlier keys. */
  readonly #pastBytesBefore = new Float64Array(WINDOW_KEYS);
  #keyCount = 0;
  #cost = 0;
  #pastBytes = 0;
  #lastWideKey = -1;

  constructor(keys: number) {
    this.#lastSizes = new Uint8Array(keys);
  }

  add(sharedLength: number, pastBytes: number, isWide: boolean): void {
    const [startCosts, shared, pastBytesBefore] = [this.#startCosts, this.#sharedPrefixLengths, this.#pastBytesBefore];
    const last = this.#keyCount++;
    startCosts[last & WINDOW_MASK] = this.#cost + sharedLength;
    shared[last & WINDOW_MASK] = sharedLength;
    pastBytesBefore[last & WINDOW_MASK] = this.#pastBytes;
    const allPastBytes = (this.#pastBytes += pastBytes);
    if (isWide) this.#lastWideKey = last;
    const lastWideKey = this.#lastWideKey;
    let prefixLength = Number.MAX_SAFE_INTEGER;
    let minCost = Infinity;
    let bestStart = last;
    for (let start = last, end = Math.max(0, last - BLOCK_KEYS + 1); start >= end; start--) {
      const windowIndex = start & WINDOW_MASK;
      let cost = (startCosts[windowIndex] as number) - (last - start) * prefixLength;
      const blockPastBytes = allPastBytes - (pastBytesBefore[windowIndex] as number);
      cost += (blockPastBytes > 0 ? COSTS_WITH_HISTORY : COSTS_WITHOUT_HISTORY)[last - start] as number;
      // A key is wide if a number in its past versions needs more than 32 bits. One wide key doubles the size of the
      // past versions of its whole block.
      if (lastWideKey >= start) cost += blockPastBytes;
      if (cost < minCost) {
        minCost = cost;
        bestStart = start;
      }
      if ((shared[windowIndex] as number) < prefixLength) prefixLength = shared[windowIndex] as number;
    }
    this.#cost = minCost + 1;
    this.#lastSizes[last] = last - bestStart + 1;
  }

  sizes(): number[] {
    const sizes: number[] = [];
    for (let end = this.#keyCount; end > 0; end -= must(sizes.at(-1))) sizes.push(this.#lastSizes[end - 1] as number);
    return sizes.toReversed();
  }
}
