import { must } from "../../lib/base/assert.ts";
import type { Index, Term } from "../../lib/base/ids.ts";
import { toSmallInteger } from "../../lib/base/small-integer.ts";
import { entrySize } from "../../lib/proto/raft-codec.ts";
import { EntryType, type Entry } from "../../lib/proto/raft-message.ts";

const PAGE_ENTRIES = 512;
const PAGE_BYTES = 64 * 1024;
/** The maximum size of entry data that is copied into a page. Larger data already has its own allocation. */
const MAX_COPIED_BYTES = PAGE_BYTES / 8;
/**
 * The maximum number of empty pages that are kept for reuse. They total 4 MiB, which is about as much as one compaction
 * of small entries frees.
 */
const MAX_SPARE_PAGES = 64;

/**
 * Stores consecutive entries in reusable pages. The log keeps thousands of entries for slow followers and rarely reads
 * them. As separate objects, they would all reach V8's old generation and cause a full garbage collection every few
 * thousand writes.
 */
export class PackedEntries {
  readonly #pages: Page[] = [];
  readonly #sparePages: Page[] = [];

  /** Adds the entry that follows the last one. */
  push(entry: Entry): void {
    if (this.#pages.at(-1)?.add(entry) === true) return;
    const page = this.#sparePages.pop() ?? new Page();
    page.first = entry.index;
    page.add(entry);
    this.#pages.push(page);
  }

  /** Returns the term of a stored entry. */
  term(index: Index): Term {
    return this.#pageOf(index).term(index);
  }

  /** Returns the data size of a stored entry. */
  dataBytes(index: Index): number {
    return this.#pageOf(index).dataBytes(index);
  }

  /**
   * Returns copies of the entries in [lo, hi). The result ends with the first entry that takes the encoded size above
   * `maxSize`.
   */
  entries(lo: Index, hi: Index, maxSize: number): Entry[] {
    const entries: Entry[] = [];
    let size = 0;
    for (let index = lo; index < hi && size <= maxSize;) {
      const page = this.#pageOf(index);
      const end = Math.min(hi, page.end);
      for (const entry of page.entries(index, end)) {
        if (size <= maxSize) entries.push(entry);
        size += entrySize(entry);
      }
      index = end;
    }
    return entries;
  }

  /** Discards the entries up to `index`. */
  dropUpTo(index: Index): void {
    const firstRetained = this.#pages.findIndex(({ end }) => end > index + 1);
    for (const page of this.#pages.splice(0, firstRetained < 0 ? Infinity : firstRetained)) {
      page.clear();
      if (this.#sparePages.length < MAX_SPARE_PAGES) this.#sparePages.push(page);
    }
    this.#pages[0]?.releaseUpTo(index);
  }

  #pageOf(index: Index): Page {
    const pages = this.#pages;
    let high = pages.length - 1;
    // Most lookups are for the last page.
    let low = must(pages[high]).first <= index ? high : 0;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (must(pages[middle]).first <= index) low = middle;
      else high = middle - 1;
    }
    return must(pages[low]);
  }
}

class Page {
  first: Index = 0;
  #count = 0;
  readonly #terms = new Float64Array(PAGE_ENTRIES);
  /** The start offset of each entry's data, followed by the end offset of the last. */
  readonly #starts = new Uint32Array(PAGE_ENTRIES + 1);
  readonly #bytes = new Uint8Array(PAGE_BYTES);
  /** Entries that are kept as objects instead of being copied into the page. */
  readonly #uncopiedEntries = new Map<Index, Entry>();

  /** The index after the page's last entry. */
  get end(): Index {
    return this.first + this.#count;
  }

  /** Adds an entry, or returns false if it does not fit. Any entry fits in an empty page. */
  add(entry: Entry): boolean {
    const { type, data } = entry;
    const isCopied = type === EntryType.Normal && data !== undefined && data.length <= MAX_COPIED_BYTES;
    const start = this.#starts[this.#count] as number;
    const end = isCopied ? start + data.length : start;
    if (this.#count === PAGE_ENTRIES || end > PAGE_BYTES) return false;
    if (isCopied) this.#bytes.set(data, start);
    else this.#uncopiedEntries.set(entry.index, entry);
    this.#terms[this.#count] = entry.term;
    this.#starts[++this.#count] = end;
    return true;
  }

  term(index: Index): Term {
    return toSmallInteger(this.#terms[index - this.first] as number);
  }

  dataBytes(index: Index): number {
    return this.#uncopiedEntries.get(index)?.data?.length ?? this.#start(index + 1) - this.#start(index);
  }

  /**
   * Returns the entries in [lo, hi). Their data is copied, because the page may be reused while they are being sent.
   */
  entries(lo: Index, hi: Index): Entry[] {
    const from = this.#start(lo);
    const bytes = this.#bytes.slice(from, this.#start(hi));
    return Array.from({ length: hi - lo }, (_, offset) => {
      const index = lo + offset;
      const data = bytes.subarray(this.#start(index) - from, this.#start(index + 1) - from);
      return this.#uncopiedEntries.get(index) ?? { type: EntryType.Normal, term: this.term(index), index, data };
    });
  }

  /** Releases the uncopied entries up to `index`, so that large ones are freed even if the page stays in use. */
  releaseUpTo(index: Index): void {
    for (const key of this.#uncopiedEntries.keys()) if (key <= index) this.#uncopiedEntries.delete(key);
  }

  clear(): void {
    this.#count = 0;
    this.#uncopiedEntries.clear();
  }

  #start(index: Index): number {
    return this.#starts[index - this.first] as number;
  }
}
