import { assert } from "../../lib/base/assert.ts";

/** The maximum number of keys in a block, which is a leaf of the in-memory key index. */
export const BLOCK_KEYS = 64;
/** The number of blocks in a page. Each has one bit in the free mask. */
const PAGE_BLOCKS = 32;
const ALL_FREE = 0xffffffff;

/** The number of per-key fields that may exceed 32 bits. They are the main revision, createRevision and version. */
const NUMBERS_PER_KEY = 3;
/**
 * The number of per-key fields that fit in 32 bits. They are the end offset of the key's bytes, the sub revision packed
 * with the tombstone flag, and rowBytes.
 */
const WORDS_PER_KEY = 3;
/** The size of one block's columns in a page. */
export const COLUMN_BYTES = BLOCK_KEYS * (NUMBERS_PER_KEY * 8 + WORDS_PER_KEY * 4 + 1);

/**
 * Stores the columns of several blocks. A column holds one field, such as the version, for every key of a block. The
 * blocks share a few large arrays, because the garbage collector's cost per array does not depend on its size. A block
 * offset is the index of a block's first key within the page. A slot is the index of a key within its block.
 */
export class ColumnPage {
  /** The main revision, createRevision and version of each key, starting at (blockOffset + slot) * 3. */
  readonly numbers: Float64Array;
  /**
   * Three columns per block, starting at blockOffset * 3 and indexed by slot: key end offsets, packed sub revisions and
   * rowBytes.
   */
  readonly words: Uint32Array;
  /** Each block's slots in key order, starting at blockOffset. */
  readonly order: Uint8Array;
  #freeMask = ALL_FREE;

  constructor() {
    const keys = PAGE_BLOCKS * BLOCK_KEYS;
    const wordsOffset = keys * NUMBERS_PER_KEY * 8;
    const orderOffset = wordsOffset + keys * WORDS_PER_KEY * 4;
    const buffer = new ArrayBuffer(orderOffset + keys);
    this.numbers = new Float64Array(buffer, 0, keys * NUMBERS_PER_KEY);
    this.words = new Uint32Array(buffer, wordsOffset, keys * WORDS_PER_KEY);
    this.order = new Uint8Array(buffer, orderOffset, keys);
  }

  get isFull(): boolean {
    return this.#freeMask === 0;
  }

  get isEmpty(): boolean {
    return this.#freeMask === ALL_FREE;
  }

  take(): number {
    assert(!this.isFull, "no block is allocated from a full page");
    const bit = 31 - Math.clz32(this.#freeMask);
    this.#freeMask = (this.#freeMask & ~(1 << bit)) >>> 0;
    return bit * BLOCK_KEYS;
  }

  release(blockOffset: number): void {
    this.#freeMask = (this.#freeMask | (1 << (blockOffset / BLOCK_KEYS))) >>> 0;
  }
}

/** Allocates column storage for the blocks of one index. */
export class ColumnPages {
  /**
   * The total memory of all blocks, which the blocks keep up to date. Free space in pages is not counted, because new
   * blocks use it first.
   */
  blockBytes = 0;
  /** The pages that have free space. Full pages are referenced only by their blocks. */
  readonly #nonFullPages = new Set<ColumnPage>();

  /** Allocates the columns for one block. The caller owns them until it calls `release`. */
  take(): { readonly page: ColumnPage; readonly blockOffset: number } {
    const page = this.#findNonFullPage();
    const blockOffset = page.take();
    if (page.isFull) this.#nonFullPages.delete(page);
    return { page, blockOffset };
  }

  release(page: ColumnPage, blockOffset: number): void {
    page.release(blockOffset);
    if (page.isEmpty) this.#nonFullPages.delete(page);
    else this.#nonFullPages.add(page);
  }

  #findNonFullPage(): ColumnPage {
    for (const page of this.#nonFullPages) return page;
    const page = new ColumnPage();
    this.#nonFullPages.add(page);
    return page;
  }
}
