import { bucketKey, META, PRIVATE } from "../../backend/buckets.ts";
import type { Store, StoreOperation, StoreRange } from "../../backend/store.ts";
import { must } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import { decodeRevision } from "../../backend/revision.ts";

/**
 * The index of keys, saved in the store now and then: a start reads it in pages and then only the records that came after it,
 * instead of every record. A whole index goes into one of two places in turn, and pages with newer versions are added behind it.
 * Pages count once the head names them.
 */
export interface SavedIndexHead {
  readonly place: 0 | 1;
  readonly pages: number;
  /** Pages that may lie in the other place. */
  readonly otherPages: number;
  /** Versions on all pages, those that compactions have dropped since among them. */
  readonly records: number;
  /** It knows every version up to here, and none after it. */
  readonly revision: Revision;
  /** The last compaction that all pages have seen; -1: none. */
  readonly compactRevision: Revision;
}

const HEAD = ascii("savedIndex");
/** After the names of all other rows of ours. */
const PAGE_PREFIX = "~".charCodeAt(0);

/** Our own rows without the pages. */
export const PRIVATE_ROWS: StoreRange = {
  from: bucketKey(PRIVATE, Uint8Array.of()),
  to: bucketKey(PRIVATE, Uint8Array.of(PAGE_PREFIX)),
};

export function pageKey(place: 0 | 1, page: number): Uint8Array {
  const key = new Uint8Array(6);
  // Each format has its own places: a release that cannot read the head must not write over the pages that it names.
  key.set([PAGE_PREFIX, 2 * (FORMAT - 1) + place]);
  new DataView(key.buffer).setUint32(2, page);
  return bucketKey(PRIVATE, key);
}

export function pageRange({ place, pages }: SavedIndexHead): StoreRange {
  return { from: pageKey(place, 0), to: pageKey(place, pages) };
}

/** Undefined if none was saved, or by a release that saved it in another way. */
export async function readSavedIndexHead(store: Store): Promise<SavedIndexHead | undefined> {
  const [row] = await store.getMany([bucketKey(PRIVATE, HEAD)]);
  return parseHead(row);
}

function parseHead(row: Uint8Array | undefined): SavedIndexHead | undefined {
  if (!row) return undefined;
  const { format, ...head } = JSON.parse(Buffer.from(row).toString()) as SavedIndexHead & { readonly format: number };
  return format === FORMAT ? head : undefined;
}

/**
 * The one to begin with; undefined: all records have to be read. After a compaction beyond the index it is of no use: a key
 * may have been deleted between the two, and no record is left that says so.
 */
export async function usableSavedIndex(store: Store): Promise<SavedIndexHead | undefined> {
  const compactions = [META.scheduledCompactRevision, META.finishedCompactRevision];
  const rows = [bucketKey(PRIVATE, HEAD), ...compactions.map((name) => bucketKey("meta", name))];
  const [saved, ...compacted] = await store.getMany(rows);
  const head = parseHead(saved);
  const isOutdated = compacted.some((row) => head && row && must(decodeRevision(row)).main > head.revision);
  return isOutdated ? undefined : head;
}

export function headRow(head: SavedIndexHead): StoreOperation {
  return { key: bucketKey(PRIVATE, HEAD), value: ascii(JSON.stringify({ format: FORMAT, ...head })) };
}

/** A release that finds another one reads all records. */
const FORMAT = 2;

function ascii(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
