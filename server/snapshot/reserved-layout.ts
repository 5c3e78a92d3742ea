import { ELEMENT_BYTES, PAGE_BYTES, PAGE_HEADER_BYTES } from "./bbolt-format.ts";
import type { DatabaseLayout } from "./bbolt-writer.ts";

/** Each leaf wastes less than one page, so leaves of this size make the database at most 3.2% larger than its rows. */
export const MIN_LEAF_BYTES = 128 * 1024;
/** A branch holds 120 revisions. Counting half as many also covers the levels above it. */
const LEAVES_PER_BRANCH = 60;
/**
 * Extra pages for the last branch of each level, and for the tree of buckets, whose shape may change when a bucket gets
 * rows.
 */
const SPARE_PAGES = 12;

/** The number of rows in the bucket `key`, and the bytes of their keys and values. Either may be too high. */
export interface RecordTotals {
  readonly rows: number;
  readonly bytes: number;
}

/** The rows need more pages than the layout has reserved. */
export class LayoutOverflowError extends Error {}

/**
 * Extends the layout of a database without records by enough pages for them.
 *
 * A bbolt file begins with its size. The exact size depends on the order of the rows' lengths, so computing it would
 * require reading all records. With leaves of many pages, the totals alone give a close upper bound. No branch points
 * to the unused pages, so bbolt treats them as free. bbolt splits a large leaf when it first modifies it.
 */
export function reservedLayout({ root, pages }: DatabaseLayout, { rows, bytes }: RecordTotals): DatabaseLayout {
  const elementBytes = bytes + rows * ELEMENT_BYTES;
  const leaves = Math.min(rows, Math.ceil(elementBytes / (MIN_LEAF_BYTES - PAGE_HEADER_BYTES)));
  const leafPages = Math.ceil((elementBytes + leaves * PAGE_HEADER_BYTES) / PAGE_BYTES) + leaves;
  const reserved = leafPages + Math.ceil(leaves / LEAVES_PER_BRANCH) + SPARE_PAGES;
  return { root: root + reserved, pages: pages + reserved, minRecordLeafBytes: MIN_LEAF_BYTES };
}
