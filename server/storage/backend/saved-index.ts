import { bucketKey, INDEX_PAGES_FROM, META, PRIVATE_BUCKET, type StoreRange } from "./buckets.ts";
import type { RowStore, Store, StoreOperation } from "./store.ts";
import { must } from "../../lib/base/assert.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { decodeRevision } from "./revision.ts";

/**
 * The header of the saved index, which is a copy of the in-memory key index that is periodically written to the store
 * in pages. At startup, a member reads those pages and then only the later records, instead of every record.
 *
 * Full copies of the index alternate between two slots. Pages with newer key versions are appended to the current slot.
 * A page is valid only once the header includes it.
 */
export interface SavedIndexHeader {
  /** The slot that holds the current pages. The name matches the field in the stored JSON. */
  readonly place: 0 | 1;
  readonly pages: number;
  /** The number of pages that may exist in the other slot. */
  readonly otherPages: number;
  /** The number of key versions on all pages, including those that compactions have since dropped. */
  readonly records: number;
  /** The index covers every version up to this revision, and none after it. */
  readonly revision: Revision;
  /** The last compaction that all pages reflect, or -1 if there is none. */
  readonly compactRevision: Revision;
}

/**
 * From this many records on, the saved key index is kept up to date. Rebuilding the index from that many records adds
 * more than a second to startup.
 */
export const MIN_RECORDS_TO_SAVE_INDEX = 200_000;

/** The store key of the header. */
export const SAVED_INDEX_KEY: Uint8Array = bucketKey(PRIVATE_BUCKET, ascii("savedIndex"));

/** The range of Kvorum's private rows, without the index pages. */
export const PRIVATE_ROWS: StoreRange = {
  from: bucketKey(PRIVATE_BUCKET, Uint8Array.of()),
  to: INDEX_PAGES_FROM,
};

export function pageKey(slot: 0 | 1, page: number): Uint8Array {
  const key = new Uint8Array(7);
  // Each format version has its own slots. A release that cannot read the header therefore never overwrites the pages
  // that the header refers to.
  key.set([...INDEX_PAGES_FROM, 2 * (FORMAT_VERSION - 1) + slot]);
  new DataView(key.buffer).setUint32(3, page);
  return key;
}

export function pageRange({ place, pages }: SavedIndexHeader): StoreRange {
  return { from: pageKey(place, 0), to: pageKey(place, pages) };
}

/** Reads the header. Returns undefined if no index was saved, or if it has another format. */
export async function readSavedIndexHeader(store: RowStore): Promise<SavedIndexHeader | undefined> {
  const [row] = await store.getMany([SAVED_INDEX_KEY]);
  return parseHeader(row);
}

function parseHeader(row: Uint8Array | undefined): SavedIndexHeader | undefined {
  if (!row) return undefined;
  const { format, ...header } = JSON.parse(Buffer.from(row).toString()) as SavedIndexHeader & {
    readonly format: number;
  };
  return format === FORMAT_VERSION ? header : undefined;
}

/**
 * Returns the saved index to start from, or undefined if all records must be read. The index is unusable after a
 * compaction beyond its revision, because a key may have been deleted in between, and no record of the deletion
 * remains.
 */
export async function usableSavedIndex(store: Store): Promise<SavedIndexHeader | undefined> {
  const compactions = [META.scheduledCompactRevision, META.finishedCompactRevision];
  const rows = [SAVED_INDEX_KEY, ...compactions.map((name) => bucketKey("meta", name))];
  const [storedHeader, ...compactionRows] = await store.getMany(rows);
  const header = parseHeader(storedHeader);
  const isOutdated = compactionRows.some((row) => header && row && must(decodeRevision(row)).main > header.revision);
  return isOutdated ? undefined : header;
}

export function savedIndexHeaderRow(header: SavedIndexHeader): StoreOperation {
  return {
    key: SAVED_INDEX_KEY,
    value: ascii(JSON.stringify({ format: FORMAT_VERSION, ...header })),
  };
}

/** The format version of the saved index. A release that finds another version reads all records. */
const FORMAT_VERSION = 2;

function ascii(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
