import { assert } from "../base/assert.ts";

/** Keys of a block, at most. */
export const BLOCK_KEYS = 64;
/** Blocks of a page: one bit of a mask each. */
const PAGE_BLOCKS = 32;
const ALL_FREE = 0xffffffff;

/** Numbers of a key that may exceed 32 bits: main, createRevision, version. */
const NUMBERS_PER_KEY = 3;
/** Numbers of a key that fit into 32 bits: end of its bytes, mark, rowBytes. */
const WORDS_PER_KEY = 3;
/** One block's part of a page. */
export const COLUMN_BYTES = BLOCK_KEYS * (NUMBERS_PER_KEY * 8 + WORDS_PER_KEY * 4 + 1);

/**
 * Memory for the columns of some blocks. They share few large arrays, since an array costs the garbage collector
 * the same whatever its size. A place is the number of a block's first key in the page, a slot that of a key
 * in its block.
 */
export class ColumnPage {
  /** Of the key in slot s at place p, from (p + s) * 3 on: main, createRevision, version. */
  readonly numbers: Float64Array;
  /** Of the block at place p, from 3 * p on, for each slot: the end of its bytes; then the marks; then rowBytes. */
  readonly words: Uint32Array;
  /** Of the block at place p, from p on: its slots in the order of their keys. */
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
    assert(!this.isFull, "no slot is requested from a full page");
    const bit = 31 - Math.clz32(this.#freeMask);
    this.#freeMask = (this.#freeMask & ~(1 << bit)) >>> 0;
    return bit * BLOCK_KEYS;
  }

  release(blockOffset: number): void {
    this.#freeMask = (this.#freeMask | (1 << (blockOffset / BLOCK_KEYS))) >>> 0;
  }
}

/** The pages of one index. */
export class ColumnPages {
  /** The memory of all blocks, which they keep up to date. Free places do not count, because new blocks take them first. */
  blockBytes = 0;
  /** Those with free places; full ones are known to their blocks alone. */
  readonly #nonFullPages = new Set<ColumnPage>();

  /** A place that nobody else has until it is released. */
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
