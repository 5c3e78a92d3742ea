import { assert, must } from "../../lib/base/assert.ts";
import { concatBytes } from "../../lib/base/bytes.ts";
import {
  BUCKET_FLAG,
  BUCKET_HEADER_BYTES,
  ELEMENT_BYTES,
  encodeMeta,
  markStreamLayout,
  MAX_ELEMENTS,
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  PageFlag,
  setUint64,
  writePageHeader,
} from "./bbolt-format.ts";

/** A bucket with a single leaf of at most this size is stored inline in the root, as in bbolt. */
const INLINE_BYTES = PAGE_BYTES / 4;
/** A larger row has a leaf of its own, which wastes at most 1.6% and needs less memory. */
const MAX_PAIRED_BYTES = 256 * 1024;
/** Pages 0 and 1 are the meta pages. */
const FIRST_PAGE = 2;

/** Returns a buffer of the given size, which the writer fills with the next page. */
export type PageAllocator = (bytes: number) => Uint8Array;

/** The values for the meta pages. They are known only after all pages have been laid out. */
export interface DatabaseLayout {
  readonly root: number;
  readonly pages: number;
  /**
   * The minimum leaf size in the bucket `key`, which holds the MVCC records. Rows are added to a leaf until it reaches
   * this size.
   */
  readonly minRecordLeafBytes?: number;
  /** See `StreamLayout`. It is absent if the database has no bucket `key`. */
  readonly firstRecordPage?: number | undefined;
}

/**
 * Builds a bbolt database bottom-up from rows in key order. A page is written as soon as the page after it is full, so
 * only two pages per level stay in memory. Every branch gets at least two children, because bbolt would otherwise panic
 * on a later deletion.
 *
 * The meta pages come first in the file, but depend on the layout. The same rows always produce the same pages, so a
 * first pass without an allocator can compute their values.
 */
export class BboltWriter {
  readonly #allocate: PageAllocator | undefined;
  readonly #root: TreeBuilder;
  #bucket: { readonly name: string; readonly tree: TreeBuilder } | undefined;
  #rootPage: PageDraft | undefined;
  #nextPage = FIRST_PAGE;

  /** Without an allocator, the writer only counts pages. */
  constructor(allocate?: PageAllocator) {
    this.#allocate = allocate;
    this.#root = new TreeBuilder(this.#writePage);
  }

  /** Begins the next bucket. Names must be in ascending order. Empty buckets are written too. */
  beginBucket(name: string, minLeafBytes = 0): void {
    assert(this.#bucket === undefined || this.#bucket.name < name, "buckets are added in name order");
    this.#endBucket();
    this.#bucket = { name, tree: new TreeBuilder(this.#writePage, minLeafBytes) };
  }

  /**
   * Adds a row to the current bucket. Keys must be in ascending order, and the arrays must not be modified afterwards.
   */
  add(key: Uint8Array, value: Uint8Array): void {
    assert(key.length > 0, "bbolt has no empty keys");
    must(this.#bucket, "beginBucket was called before add").tree.add({ key, value, flags: 0, child: 0 });
  }

  /** Finishes the database, leaving no unused pages. */
  finish(): DatabaseLayout {
    this.endBuckets();
    const root = this.#nextPage;
    return { root, pages: this.writeRoot(root) };
  }

  /** The first unused page ID. */
  get nextPage(): number {
    return this.#nextPage;
  }

  /** Writes every remaining page except the root. */
  endBuckets(): void {
    this.#endBucket();
    this.#rootPage = this.#root.finish();
  }

  /**
   * Writes the root as the last page, with page ID `id`, and returns the total number of pages. The caller must write
   * any unused pages before `id`.
   */
  writeRoot(id: number): number {
    this.#nextPage = id;
    this.#writePage(must(this.#rootPage, "endBuckets was called before writeRoot"));
    return this.#nextPage;
  }

  #endBucket(): void {
    if (this.#bucket === undefined) return;
    const page = this.#bucket.tree.finish();
    const isInline = page.flags === PageFlag.Leaf && page.bytes <= INLINE_BYTES;
    const value = new Uint8Array(BUCKET_HEADER_BYTES + (isInline ? page.bytes : 0));
    if (isInline) encodePage(page, 0, value.subarray(BUCKET_HEADER_BYTES));
    else setUint64(new DataView(value.buffer), 0, this.#writePage(page));
    const key = new TextEncoder().encode(this.#bucket.name);
    this.#root.add({ key, value, flags: BUCKET_FLAG, child: 0 });
    this.#bucket = undefined;
  }

  /** Assigns the next page ID and encodes the page. Returns the ID. */
  readonly #writePage = (page: PageDraft): number => {
    const id = this.#nextPage;
    const pages = Math.ceil(page.bytes / PAGE_BYTES);
    if (this.#allocate) encodePage(page, id, this.#allocate(pages * PAGE_BYTES));
    this.#nextPage += pages;
    return id;
  };
}

/** Encodes the two meta pages. */
export function encodeMetas({ root, pages, firstRecordPage }: DatabaseLayout): Uint8Array {
  const meta = { pageBytes: PAGE_BYTES, root, pages };
  const firstPage = encodeMeta(0, { ...meta, transaction: 2 });
  if (firstRecordPage !== undefined) markStreamLayout(firstPage, firstRecordPage);
  return concatBytes([firstPage, encodeMeta(1, { ...meta, transaction: 1 })]);
}

/** An element of a leaf (key, value and flags) or of a branch (a child and its first key). */
interface Element {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly flags: number;
  readonly child: number;
}

const NO_VALUE = new Uint8Array();

/** A page that is being filled. */
class PageDraft {
  readonly flags: number;
  readonly elements: Element[] = [];
  bytes = PAGE_HEADER_BYTES;

  constructor(flags: number) {
    this.flags = flags;
  }

  /**
   * Checks whether the element can be added. A page takes two elements, as in bbolt, and then any that fit into the rest
   * of its last overflow page. Longer leaves would waste less, but bbolt would split them into half-empty ones.
   */
  canFit(element: Element, minBytes: number): boolean {
    const { length } = this.elements;
    if (length < 2 && (this.flags === PageFlag.Branch || this.bytes < MAX_PAIRED_BYTES)) return true;
    const capacity = Math.ceil(this.bytes / PAGE_BYTES) * PAGE_BYTES;
    return length < MAX_ELEMENTS && (this.bytes < minBytes || this.bytes + elementBytes(element) <= capacity);
  }

  add(element: Element): void {
    this.elements.push(element);
    this.bytes += elementBytes(element);
  }

  /** Removes and returns the last element, so that it can move to the next page. */
  removeLast(): Element {
    const element = must(this.elements.pop());
    this.bytes -= elementBytes(element);
    return element;
  }
}

function elementBytes({ key, value }: Element): number {
  return ELEMENT_BYTES + key.length + value.length;
}

/** One level of a tree: the page that is being filled, and the previous full page, which is not written yet. */
interface Level {
  current: PageDraft;
  full: PageDraft | undefined;
}

/** Builds one tree from its rows. `writePage` writes a page and returns its ID. */
class TreeBuilder {
  readonly #writePage: (page: PageDraft) => number;
  readonly #minLeafBytes: number;
  readonly #levels: Level[] = [{ current: new PageDraft(PageFlag.Leaf), full: undefined }];

  constructor(writePage: (page: PageDraft) => number, minLeafBytes = 0) {
    this.#minLeafBytes = minLeafBytes;
    this.#writePage = writePage;
  }

  add(element: Element): void {
    this.#addAt(0, element);
  }

  #addAt(depth: number, element: Element): void {
    const level = (this.#levels[depth] ??= { current: new PageDraft(PageFlag.Branch), full: undefined });
    if (!level.current.canFit(element, depth === 0 ? this.#minLeafBytes : 0)) {
      if (level.full) this.#writePageAt(depth, level.full);
      level.full = level.current;
      level.current = new PageDraft(level.full.flags);
    }
    level.current.add(element);
  }

  /** Writes a page and adds it to its parent level. */
  #writePageAt(depth: number, page: PageDraft): void {
    const { key } = must(page.elements[0]);
    this.#addAt(depth + 1, { key, value: NO_VALUE, flags: 0, child: this.#writePage(page) });
  }

  /** Writes all remaining pages except the root, and returns the root. */
  finish(): PageDraft {
    for (let depth = 0; ; depth++) {
      const { current, full } = must(this.#levels[depth]);
      if (full === undefined) return current;
      const pages = lastPages(full, current);
      const [onlyPage] = pages;
      if (onlyPage && pages.length === 1 && this.#levels[depth + 1] === undefined) return onlyPage;
      for (const page of pages) this.#writePageAt(depth, page);
    }
  }
}

/**
 * Returns the last two pages of a level, rebalanced so that no branch has a single child. If the two branches have only
 * three children in total, they are merged into one.
 */
function lastPages(full: PageDraft, last: PageDraft): readonly PageDraft[] {
  if (last.flags === PageFlag.Leaf || last.elements.length > 1) return [full, last];
  if (full.elements.length === 2) {
    full.add(last.removeLast());
    return [full];
  }
  const balanced = new PageDraft(PageFlag.Branch);
  balanced.add(full.removeLast());
  balanced.add(must(last.elements[0]));
  return [full, balanced];
}

/**
 * Encodes a page: the elements, followed by their keys and values. Each position is relative to the start of its
 * element.
 */
function encodePage(page: PageDraft, id: number, bytes: Uint8Array): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const overflow = id === 0 ? 0 : bytes.length / PAGE_BYTES - 1;
  writePageHeader(view, 0, { id, flags: page.flags, count: page.elements.length, overflow });
  let dataOffset = PAGE_HEADER_BYTES + page.elements.length * ELEMENT_BYTES;
  let elementOffset = PAGE_HEADER_BYTES;
  for (const { key, value, flags, child } of page.elements) {
    if (page.flags === PageFlag.Leaf) {
      view.setUint32(elementOffset, flags, true);
      view.setUint32(elementOffset + 4, dataOffset - elementOffset, true);
      view.setUint32(elementOffset + 8, key.length, true);
      view.setUint32(elementOffset + 12, value.length, true);
    } else {
      view.setUint32(elementOffset, dataOffset - elementOffset, true);
      view.setUint32(elementOffset + 4, key.length, true);
      setUint64(view, elementOffset + 8, child);
    }
    bytes.set(key, dataOffset);
    bytes.set(value, dataOffset + key.length);
    dataOffset += key.length + value.length;
    elementOffset += ELEMENT_BYTES;
  }
  bytes.fill(0, dataOffset);
}
