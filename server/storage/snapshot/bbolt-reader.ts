import { must } from "../../lib/base/assert.ts";
import { compareBytes } from "../../lib/base/bytes.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import type { DiskFile } from "../../lib/ports/disk.ts";
import {
  BUCKET_FLAG,
  BUCKET_HEADER_BYTES,
  decodeMeta,
  ELEMENT_BYTES,
  getUint64,
  type Meta,
  PAGE_HEADER_BYTES,
  PageFlag,
  readPageHeader,
} from "./bbolt-format.ts";
import { SnapshotError } from "./snapshot-error.ts";

/** A key and its value. Both are views of a page buffer that neighboring rows share. */
export type BboltRow = readonly [key: Uint8Array, value: Uint8Array];

/** Page sizes that a file may have been written with, the most likely one first. */
const PAGE_SIZES = [4096, 8192, 16384, 32768, 65536, 2048, 1024];
/** The depth limit. No valid tree comes close, because four levels already hold two million pages. */
const MAX_DEPTH = 32;
/** The pages of a tree are often consecutive. While reads are sequential, the read-ahead doubles up to this size. */
const MAX_READ_AHEAD_BYTES = 1024 * 1024;
/**
 * Rows are returned in batches of about this size, because a promise per page would cost more than reading the page's
 * rows.
 */
const BATCH_BYTES = 128 * 1024;

/**
 * Reads the buckets of a bbolt file in key order. It visits only pages that are reachable from the root, because the
 * others hold stale data from earlier transactions. Memory use is limited to one page per tree level plus the
 * read-ahead. Any format violation throws a SnapshotError.
 */
export class BboltReader {
  /** The size of the database, excluding any trailer. */
  readonly databaseBytes: number;
  readonly pageBytes: number;
  /** The ID of the last committed transaction. */
  readonly transaction: number;
  readonly #file: DiskFile;
  readonly #meta: Meta;
  #readAhead: { start: number; bytes: Uint8Array } = { start: 0, bytes: new Uint8Array() };
  #wasLastReadNonSequential = false;

  private constructor(file: DiskFile, meta: Meta) {
    this.#file = file;
    this.#meta = meta;
    this.pageBytes = meta.pageBytes;
    this.transaction = meta.transaction;
    this.databaseBytes = meta.pages * meta.pageBytes;
  }

  /** Checks whether a file has a valid meta page. The rest of the file may still be corrupt. */
  static async isDatabase(file: DiskFile): Promise<boolean> {
    return (await readMetas(file)).length > 0;
  }

  static async open(file: DiskFile): Promise<BboltReader> {
    const metas = await readMetas(file);
    const newest = metas.toSorted((a, b) => b.transaction - a.transaction)[0];
    if (newest === undefined) throw new SnapshotError("it is not a bbolt database", file.path);
    const reader = new BboltReader(file, newest);
    const size = await file.size();
    if (size < reader.databaseBytes)
      throw new SnapshotError(`the file is truncated: it has ${size} of ${reader.databaseBytes} bytes`, file.path);
    return reader;
  }

  /** The names of all buckets, in order. */
  async buckets(): Promise<readonly string[]> {
    const names: string[] = [];
    for await (const bucket of this.#buckets()) names.push(bucket.name);
    return names;
  }

  /**
   * Yields the rows of a bucket in batches, except those in `skippedLeaves`. Yields nothing if the bucket does not exist.
   */
  async *rows(name: string, skippedLeaves?: ReadonlySet<number>): AsyncGenerator<readonly BboltRow[]> {
    for await (const bucket of this.#buckets())
      if (bucket.name === name) {
        let rows: BboltRow[] = [];
        let bytes = 0;
        let lastKey: Uint8Array | undefined;
        for await (const leaf of this.#bucketLeaves(bucket.value, skippedLeaves)) {
          lastKey = this.#addRows(leaf, rows, lastKey);
          bytes += leaf.sizeBytes;
          if (bytes < BATCH_BYTES) continue;
          yield rows;
          [rows, bytes] = [[], 0];
        }
        if (bytes > 0) yield rows;
        return;
      }
  }

  /**
   * Yields the page IDs of a bucket's leaves in key order, grouped by their parent branch. Yields nothing for a bucket
   * that is stored inline.
   */
  async *leafIds(name: string): AsyncGenerator<readonly number[]> {
    for await (const bucket of this.#buckets()) {
      const root = getUint64(new DataView(bucket.value.buffer, bucket.value.byteOffset), 0);
      if (bucket.name === name && root !== 0) yield* this.#leafIds([root], 0);
    }
  }

  /**
   * Yields the IDs of the leaves at or below these sibling pages. Reads only the branches and the first leaf of each
   * group of siblings.
   */
  async *#leafIds(siblings: readonly number[], depth: number): AsyncGenerator<readonly number[]> {
    if (depth > MAX_DEPTH) throw this.#formatError("the tree is too deep");
    for (const id of siblings) this.#checkRange(id);
    for (const id of siblings) {
      const page = await this.#readPage(id);
      if (page.flags === PageFlag.Leaf) return yield siblings;
      const children = Array.from({ length: page.count }, (_, i) => page.child(i));
      yield* this.#leafIds(children, depth + 1);
    }
  }

  /** Returns the rows of the given leaves, using a single read. The IDs must be ascending and close together. */
  async leafRows(ids: readonly number[]): Promise<readonly BboltRow[]> {
    const first = must(ids[0]);
    await this.#read(first * this.pageBytes, (must(ids.at(-1)) + 1 - first) * this.pageBytes);
    const rows: BboltRow[] = [];
    let last: Uint8Array | undefined;
    for (const id of ids) {
      const page = await this.#readPage(id);
      if (page.flags !== PageFlag.Leaf) throw this.#formatError(`page ${id} is not a leaf`);
      last = this.#addRows(page, rows, last);
    }
    return rows;
  }

  async *#buckets(): AsyncGenerator<{ readonly name: string; readonly value: Uint8Array }> {
    let lastKey: Uint8Array | undefined;
    for await (const leaf of this.#leaves(this.#meta.root))
      for (let i = 0; i < leaf.count; i++) {
        const [key, value] = leaf.row(i);
        lastKey = this.#checkAscending(lastKey, key);
        if (leaf.rowFlags(i) !== BUCKET_FLAG || value.length < BUCKET_HEADER_BYTES)
          throw this.#formatError("the root contains an entry that is not a bucket");
        yield { name: decodeUtf8(key), value };
      }
  }

  #bucketLeaves(value: Uint8Array, skipped?: ReadonlySet<number>): AsyncGenerator<Page> {
    const view = new DataView(value.buffer, value.byteOffset);
    const root = getUint64(view, 0);
    return root === 0 ? this.#inlineLeaf(value.subarray(BUCKET_HEADER_BYTES)) : this.#leaves(root, skipped);
  }

  /** Yields the only leaf of a small bucket, which is stored inline in the bucket's value. */
  async *#inlineLeaf(bytes: Uint8Array): AsyncGenerator<Page> {
    const page = new Page(bytes, (reason) => this.#formatError(`inline bucket: ${reason}`));
    if (page.flags !== PageFlag.Leaf) throw this.#formatError("an inline bucket is not a leaf");
    yield page;
  }

  /** Appends a leaf's rows, whose keys must ascend from `previousKey`. Returns the last key. */
  #addRows(leaf: Page, rows: BboltRow[], previousKey: Uint8Array | undefined): Uint8Array | undefined {
    let lastKey = previousKey;
    for (let i = 0; i < leaf.count; i++) {
      if (leaf.rowFlags(i) !== 0) throw this.#formatError("nested buckets are not supported");
      const row = leaf.row(i);
      lastKey = this.#checkAscending(lastKey, row[0]);
      rows.push(row);
    }
    return lastKey;
  }

  /** Yields all leaves below a page from left to right. */
  async *#leaves(root: number, skipped?: ReadonlySet<number>): AsyncGenerator<Page> {
    if (skipped?.has(root) === true) return;
    const path: { page: Page; next: number }[] = [{ page: await this.#readPage(root), next: 0 }];
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      if (top.page.flags === PageFlag.Leaf) {
        yield top.page;
        path.pop();
      } else if (top.next === top.page.count) path.pop();
      else if (skipped?.has(top.page.child(top.next)) === true) top.next++;
      else if (path.length === MAX_DEPTH) throw this.#formatError("the tree is too deep");
      else path.push({ page: await this.#readPage(top.page.child(top.next++)), next: 0 });
    }
  }

  #checkAscending(previousKey: Uint8Array | undefined, key: Uint8Array): Uint8Array {
    if (previousKey !== undefined && compareBytes(previousKey, key) >= 0)
      throw this.#formatError("keys are out of order");
    return key;
  }

  async #readPage(id: number): Promise<Page> {
    const { pageBytes, pages } = this.#meta;
    this.#checkRange(id);
    let bytes = await this.#read(id * pageBytes, pageBytes);
    const header = readPageHeader(new DataView(bytes.buffer, bytes.byteOffset), 0);
    if (header.id !== id) throw this.#formatError(`page ${id} has ID ${header.id} in its header`);
    if (header.flags !== PageFlag.Leaf && header.flags !== PageFlag.Branch)
      throw this.#formatError(`page ${id} is neither a leaf nor a branch`);
    if (id + header.overflow >= pages) throw this.#formatError(`page ${id} extends beyond the end of the database`);
    if (header.overflow > 0) bytes = await this.#read(id * pageBytes, (1 + header.overflow) * pageBytes);
    return new Page(bytes, (reason) => this.#formatError(`page ${id}: ${reason}`));
  }

  #checkRange(id: number): void {
    if (id < 2 || id >= this.#meta.pages) throw this.#formatError(`page ${id} is out of range`);
  }

  /**
   * Reads bytes through the read-ahead buffer. An isolated non-sequential read of one page, such as a branch between
   * two runs of leaves, does not replace the buffer.
   */
  async #read(position: number, length: number): Promise<Uint8Array> {
    let { start, bytes } = this.#readAhead;
    if (position < start || position + length > start + bytes.length) {
      const isSequential = position >= start && position <= start + bytes.length + this.pageBytes;
      const aheadBytes = isSequential ? Math.min(2 * bytes.length, MAX_READ_AHEAD_BYTES) : 0;
      const isIsolatedRead = !isSequential && !this.#wasLastReadNonSequential && length === this.pageBytes;
      this.#wasLastReadNonSequential = !isSequential;
      start = position;
      bytes = await this.#file.read(position, Math.max(length, aheadBytes));
      if (bytes.length < length) throw this.#formatError("the file was truncated while it was being read");
      if (!isIsolatedRead) this.#readAhead = { start, bytes };
    } else this.#wasLastReadNonSequential = false;
    return bytes.subarray(position - start, position - start + length);
  }

  #formatError(reason: string): SnapshotError {
    return new SnapshotError(reason, this.#file.path);
  }
}

/** A logical page, including its overflow pages. */
export class Page {
  readonly flags: number;
  readonly count: number;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #formatError: (reason: string) => SnapshotError;

  constructor(bytes: Uint8Array, formatError: (reason: string) => SnapshotError) {
    if (bytes.length < PAGE_HEADER_BYTES) throw formatError("the page is truncated");
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#formatError = formatError;
    const header = readPageHeader(this.#view, 0);
    this.flags = header.flags;
    this.count = header.count;
    if (PAGE_HEADER_BYTES + this.count * ELEMENT_BYTES > bytes.length)
      throw formatError("the page has too many elements");
  }

  get sizeBytes(): number {
    return this.#bytes.length;
  }

  rowFlags(i: number): number {
    return this.#view.getUint32(PAGE_HEADER_BYTES + i * ELEMENT_BYTES, true);
  }

  /** Returns the key and value of a leaf's element `i`. */
  row(i: number): BboltRow {
    const element = PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
    const start = element + this.#view.getUint32(element + 4, true);
    const keyEnd = start + this.#view.getUint32(element + 8, true);
    const end = keyEnd + this.#view.getUint32(element + 12, true);
    if (end > this.#bytes.length) throw this.#formatError("an element points beyond the page");
    return [this.#bytes.subarray(start, keyEnd), this.#bytes.subarray(keyEnd, end)];
  }

  /** Returns the ID of the page that element i of a branch points to. */
  child(i: number): number {
    return getUint64(this.#view, PAGE_HEADER_BYTES + i * ELEMENT_BYTES + 8);
  }
}

/**
 * Reads the valid meta pages. The page size in the first meta page gives the offset of the second. If the first is
 * invalid, all page sizes are tried.
 */
async function readMetas(file: DiskFile): Promise<Meta[]> {
  const first = decodeMeta(await file.read(0, PAGE_HEADER_BYTES + 64));
  const metas = first ? [first] : [];
  for (const size of first ? [first.pageBytes] : PAGE_SIZES) {
    const second = decodeMeta(await file.read(size, PAGE_HEADER_BYTES + 64));
    if (second?.pageBytes === size) metas.push(second);
  }
  return metas;
}
