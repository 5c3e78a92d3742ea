import { decodeRevision } from "../backend/revision.ts";
import { compareBytes, plainBytes } from "../../lib/base/bytes.ts";
import type { DiskFile } from "../../lib/ports/disk.ts";
import {
  decodeMeta,
  decodeStreamLayout,
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  PageFlag,
  readPageHeader,
  type StreamLayout,
} from "./bbolt-format.ts";
import { BboltReader, Page } from "./bbolt-reader.ts";
import { ChunkReader } from "./chunk-reader.ts";
import type { RowBatches } from "./database-stream.ts";
import { drainDatabase } from "./drain-database.ts";
import { SnapshotError } from "./snapshot-error.ts";
import type { SnapshotRow } from "./snapshot-file.ts";

/** A database that is arriving from another member. */
export interface IncomingDatabase {
  /** The size that the first page declares, or 0 if that page is invalid. */
  readonly sizeBytes: number;
  /** Whether the rows of each bucket come in key order. */
  readonly isInOrder: boolean;
  /** Receives the rest of the database, and yields all its rows. */
  readonly rows: () => RowBatches;
}

/**
 * Reads the first page of an arriving database. `file` must be empty, and is used as temporary space.
 *
 * If that page has a `StreamLayout`, the records (the rows of the bucket `key`) are yielded as they arrive, and only the
 * other pages go to the file. Any other database, such as one from etcd, is saved whole before its rows are read.
 */
export async function incomingDatabase(body: AsyncIterable<Uint8Array>, file: DiskFile): Promise<IncomingDatabase> {
  const reader = new ChunkReader(body);
  const buffer = new Uint8Array(PAGE_BYTES);
  const firstPage = buffer.subarray(0, await reader.readInto(buffer));
  await file.write([firstPage], 0);
  const meta = decodeMeta(firstPage);
  const layout = decodeStreamLayout(firstPage);
  return {
    sizeBytes: meta ? meta.pages * meta.pageBytes : 0,
    isInOrder: layout !== undefined,
    rows: () => (layout ? streamRows(reader, file, layout) : saveAndDrain(reader, file, firstPage.length)),
  };
}

async function* saveAndDrain(reader: ChunkReader, file: DiskFile, start: number): RowBatches {
  let position = start;
  for await (const chunk of reader.remainingChunks()) {
    await file.write([chunk], position);
    position += chunk.length;
  }
  yield* drainDatabase(file);
}

/** Yields the records first, and then the other buckets in order. The file has holes where the records would be. */
async function* streamRows(reader: ChunkReader, file: DiskFile, layout: StreamLayout): RowBatches {
  const formatError = (reason: string): SnapshotError => new SnapshotError(reason, file.path);
  const recordLeaves = new Set<number>();
  let lastKey: Uint8Array | undefined;
  for await (const { id, bytes } of usedPages(reader, layout, formatError)) {
    const records = id < layout.firstRecordPage ? [] : recordsOf(new Page(bytes, formatError));
    for (const { key } of records) {
      if (lastKey && compareBytes(lastKey, key) >= 0) throw formatError("keys are out of order");
      lastKey = key;
    }
    if (records.length > 0) recordLeaves.add(id);
    if (records.length > 0) yield records;
    else await file.write([bytes], id * PAGE_BYTES);
  }
  const database = await BboltReader.open(file);
  for (const bucket of await database.buckets()) {
    for await (const rows of database.rows(bucket, recordLeaves)) {
      // A few records are stored inline in the root. Otherwise, any leaf that remains in their bucket is damaged.
      if (bucket === "key" && recordLeaves.size > 0) throw formatError("a leaf of the bucket key holds no records");
      yield rows.map(([key, value]) => ({ bucket, key, value }));
    }
  }
}

/**
 * Returns the records in a page at or after `firstRecordPage`, or none if it is not a leaf of the bucket `key`. No later
 * bucket has keys that look like revisions.
 */
function recordsOf(page: Page): readonly SnapshotRow[] {
  if (page.flags !== PageFlag.Leaf || page.count === 0 || !decodeRevision(page.row(0)[0])) return [];
  return Array.from({ length: page.count }, (_, i) => {
    const [key, value] = page.row(i);
    return { bucket: "key", key, value };
  });
}

/** Yields the pages after the first one, each with its overflow pages. Skips the unused pages before the root. */
async function* usedPages(
  reader: ChunkReader,
  { root, pages }: StreamLayout,
  formatError: (reason: string) => SnapshotError,
): AsyncGenerator<{ readonly id: number; readonly bytes: Uint8Array }> {
  const read = async (buffer: Uint8Array): Promise<void> => {
    if ((await reader.readInto(buffer)) < buffer.length) throw formatError("the database is truncated");
  };
  const head = new Uint8Array(PAGE_BYTES);
  const view = new DataView(head.buffer, 0, PAGE_HEADER_BYTES);
  let hasUnusedPages = false;
  for (let id = 1; id < pages; id++) {
    await read(head);
    const header = readPageHeader(view, 0);
    if (header.id === 0 && id < root) {
      hasUnusedPages = true;
      continue;
    }
    if (header.id !== id) throw formatError(`page ${id} has ID ${header.id} in its header`);
    if (hasUnusedPages && id < root) throw formatError(`page ${id} follows an unused page`);
    if (id + header.overflow >= pages) throw formatError(`page ${id} extends beyond the end of the database`);
    const bytes = plainBytes(Buffer.allocUnsafeSlow((1 + header.overflow) * PAGE_BYTES));
    bytes.set(head);
    await read(bytes.subarray(PAGE_BYTES));
    yield { id, bytes };
    id += header.overflow;
  }
  if ((await reader.readInto(head)) > 0) throw formatError("more data follows the last page");
}
