import { ELEMENT_BYTES, PAGE_BYTES, PAGE_HEADER_BYTES } from "./bbolt-format.ts";
import type { DatabaseLayout } from "./bbolt-writer.ts";

/** Each leaf wastes less than one page, so leaves of this size make the database at most 3.2% larger than its rows. */
export const MIN_LEAF_BYTES = 128 * 1024;
/**
 * A conservative number of leaves per branch page. A branch page holds 120 revision keys. Assuming half as many also
 * reserves enough pages for the higher levels of the tree.
 */
const LEAVES_PER_BRANCH = 60;
/**
 * Extra pages for the last branch of each level, and for the tree of buckets, whose shape may change when a bucket gets
 * rows.
 */
const SPARE_PAGES = 12;

/** The number of rows in the bucket `key`, and the total size of their keys and values. Both are upper bounds. */
export interface RecordTotals {
  readonly rows: number;
  readonly bytes: number;
}

/** Thrown when the rows need more pages than the layout has reserved. */
export class LayoutOverflowError extends Error {}

/**
 * Takes the layout of a database whose bucket `key` is empty, and adds enough pages for that bucket's rows.
 *
 * A bbolt file stores its size in its first pages. The exact size depends on the length of each row and on their order,
 * so computing it would require reading all rows. If each leaf spans many pages, the totals alone give a close upper
 * bound. No branch points to the unused pages, so bbolt treats them as free. bbolt splits a large leaf when it first
 * modifies that leaf.
 */
export function reservedLayout(layout: DatabaseLayout, { rows, bytes }: RecordTotals): DatabaseLayout {
  const { root, pages } = layout;
  const elementBytes = bytes + rows * ELEMENT_BYTES;
  const leaves = Math.min(rows, Math.ceil(elementBytes / (MIN_LEAF_BYTES - PAGE_HEADER_BYTES)));
  const leafPages = Math.ceil((elementBytes + leaves * PAGE_HEADER_BYTES) / PAGE_BYTES) + leaves;
  const reserved = leafPages + Math.ceil(leaves / LEAVES_PER_BRANCH) + SPARE_PAGES;
  return { ...layout, root: root + reserved, pages: pages + reserved, minRecordLeafBytes: MIN_LEAF_BYTES };
}
