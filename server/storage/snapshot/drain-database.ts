import type { DiskFile } from "../../lib/ports/disk.ts";
import { BboltReader } from "./bbolt-reader.ts";
import { readDatabase, type SnapshotRow } from "./snapshot-file.ts";

/** The file is read and truncated in steps of this size. */
const STEP_BYTES = 512 * 1024;

/** The leaves of a bucket lie in the pages [first, end). A bucket that is stored inline has none. */
interface BucketSpan {
  readonly bucket: string;
  readonly first: number;
  readonly end: number;
}

interface LeafMap {
  readonly spans: readonly BucketSpan[];
  readonly isLeaf: (id: number) => boolean;
}

/**
 * Reads all rows of a database, starting at the end of the file, and truncates the file after each step. An import
 * therefore needs little more disk space than the file did. This requires the leaves to be stored in key order, as
 * Kvorum writes them. Any other file, such as one from etcd, is read in key order and is not truncated.
 */
export async function* drainDatabase(file: DiskFile): AsyncGenerator<readonly SnapshotRow[]> {
  const reader = await BboltReader.open(file);
  const map = await mapLeaves(reader);
  if (!map) return yield* readDatabase(file);
  for (const { bucket } of map.spans.filter(({ first, end }) => first === end))
    for await (const rows of reader.rows(bucket)) yield rows.map(([key, value]) => ({ bucket, key, value }));
  const stepPages = Math.ceil(STEP_BYTES / reader.pageBytes);
  for (const { bucket, first, end } of map.spans.toReversed()) {
    for (let to = end; to > first; to -= stepPages) {
      const from = Math.max(first, to - stepPages);
      const ids = Array.from({ length: to - from }, (_, i) => from + i).filter(map.isLeaf);
      if (ids[0] === undefined) continue;
      const rows = await reader.leafRows(ids);
      await file.truncate(ids[0] * reader.pageBytes);
      yield rows.map(([key, value]) => ({ bucket, key, value }));
    }
  }
}

/**
 * Builds a bitmap of the leaf pages, with one bit per page. Returns undefined if the file does not store its leaves in
 * key order.
 */
async function mapLeaves(reader: BboltReader): Promise<LeafMap | undefined> {
  const bits = new Uint8Array(Math.ceil(reader.databaseBytes / reader.pageBytes / 8));
  const spans: BucketSpan[] = [];
  let end = 0;
  for (const bucket of await reader.buckets()) {
    const first = end;
    for await (const ids of reader.leafIds(bucket)) {
      for (const id of ids) {
        if (id < end) return undefined;
        bits[id >>> 3] = (bits[id >>> 3] ?? 0) | (1 << (id & 7));
        end = id + 1;
      }
    }
    spans.push({ bucket, first, end });
  }
  return { spans, isLeaf: (id) => ((bits[id >>> 3] ?? 0) & (1 << (id & 7))) !== 0 };
}
