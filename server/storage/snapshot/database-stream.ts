import { assert } from "../../lib/base/assert.ts";
import { PAGE_BYTES } from "./bbolt-format.ts";
import { BboltWriter, encodeMetas, type DatabaseLayout } from "./bbolt-writer.ts";
import { LayoutOverflowError } from "./reserved-layout.ts";
import type { SnapshotRow } from "./snapshot-file.ts";

/** Pages are yielded once about this many bytes are buffered. A page with a large value can make a chunk larger. */
const CHUNK_BYTES = 256 * 1024;
/** The size to which the reused buffer grows if a batch does not fit into it. */
const MAX_BLOCK_BYTES = 6 * CHUNK_BYTES;

/** Batches of rows, ordered by bucket and then by key. */
export type RowBatches = AsyncIterable<readonly SnapshotRow[]>;

/**
 * Reads the rows once to compute the database's size and the values for its meta pages. The database includes all of
 * `buckets`, even empty ones. Both here and in `databaseChunks`, memory use is limited to one batch and a few pages.
 */
export async function layOutDatabase(
  buckets: readonly string[],
  batches: RowBatches,
  minRecordLeafBytes = 0,
): Promise<DatabaseLayout> {
  const writer = new BboltWriter();
  const rows = new RowSequence(buckets, writer, minRecordLeafBytes);
  for await (const batch of batches) rows.add(batch);
  rows.finish();
  const { firstRecordPage } = rows;
  return { ...writer.finish(), firstRecordPage, ...(minRecordLeafBytes > 0 && { minRecordLeafBytes }) };
}

/** Returns the size of a database. */
export function databaseBytes({ pages }: DatabaseLayout): number {
  return pages * PAGE_BYTES;
}

/**
 * Yields the bytes of the database in chunks. Each chunk is valid until the next one is requested. If the rows do not
 * fit the layout, throws a LayoutOverflowError before the output reaches the layout's size.
 */
export async function* databaseChunks(
  layout: DatabaseLayout,
  buckets: readonly string[],
  batches: RowBatches,
): AsyncGenerator<Uint8Array> {
  yield encodeMetas(layout);
  const buffer = new PageBuffer();
  const writer = new BboltWriter((bytes) => buffer.allocate(bytes));
  const rows = new RowSequence(buckets, writer, layout.minRecordLeafBytes);
  const checkFit = (): void => {
    if (writer.nextPage > layout.root) throw new LayoutOverflowError();
  };
  for await (const batch of batches) {
    rows.add(batch);
    checkFit();
    if (buffer.length >= CHUNK_BYTES) yield* buffer.drain();
  }
  rows.finish();
  writer.endBuckets();
  checkFit();
  for (
    let remainingBytes = (layout.root - writer.nextPage) * PAGE_BYTES;
    remainingBytes > 0;
    remainingBytes -= CHUNK_BYTES
  ) {
    buffer.allocate(Math.min(remainingBytes, CHUNK_BYTES)).fill(0);
    yield* buffer.drain();
  }
  assert(writer.writeRoot(layout.root) === layout.pages, "the root is the last page");
  yield* buffer.drain();
}

/** Feeds rows to a writer. Begins each bucket once, in order, when a row of that bucket or a later one arrives. */
class RowSequence {
  readonly #names: readonly string[];
  readonly #writer: BboltWriter;
  readonly #minRecordLeafBytes: number;
  #startedBucketCount = 0;
  firstRecordPage: number | undefined;

  constructor(names: readonly string[], writer: BboltWriter, minRecordLeafBytes = 0) {
    this.#minRecordLeafBytes = minRecordLeafBytes;
    this.#names = names.toSorted();
    this.#writer = writer;
  }

  add(rows: readonly SnapshotRow[]): void {
    for (const { bucket, key, value } of rows) {
      this.#advanceTo(bucket);
      this.#writer.add(key, value);
    }
  }

  finish(): void {
    const last = this.#names.at(-1);
    if (last !== undefined) this.#advanceTo(last);
  }

  #advanceTo(name: string): void {
    while (this.#names[this.#startedBucketCount - 1] !== name) {
      const next = this.#names[this.#startedBucketCount++];
      assert(next !== undefined, `bucket ${name} is listed and arrives in order`);
      this.#writer.beginBucket(next, next === "key" ? this.#minRecordLeafBytes : 0);
      if (next === "key") this.firstRecordPage = this.#writer.nextPage;
    }
  }
}

/**
 * Buffers outgoing pages. The memory is reused after each chunk, because a new array per page would put too much
 * pressure on the heap.
 */
class PageBuffer {
  #firstBlock = new Uint8Array(3 * CHUNK_BYTES);
  #blocks: { readonly bytes: Uint8Array; used: number }[] = [{ bytes: this.#firstBlock, used: 0 }];
  length = 0;

  /** Returns space for a page. It is not zeroed, so the caller must overwrite all of it. */
  allocate(size: number): Uint8Array {
    let block = this.#blocks.at(-1);
    if (!block || block.used + size > block.bytes.length) {
      block = { bytes: new Uint8Array(Math.max(size, CHUNK_BYTES)), used: 0 };
      this.#blocks.push(block);
    }
    block.used += size;
    this.length += size;
    return block.bytes.subarray(block.used - size, block.used);
  }

  /** Yields all buffered pages, and then resets the buffer to reuse its first block. */
  *drain(): Generator<Uint8Array> {
    for (const { bytes, used } of this.#blocks) if (used > 0) yield bytes.subarray(0, used);
    if (this.#blocks.length > 1 && this.#firstBlock.length < MAX_BLOCK_BYTES)
      this.#firstBlock = new Uint8Array(MAX_BLOCK_BYTES);
    this.#blocks = [{ bytes: this.#firstBlock, used: 0 }];
    this.length = 0;
  }
}
