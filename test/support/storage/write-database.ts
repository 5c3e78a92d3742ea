import type { Disk } from "#/server/lib/ports/disk.ts";
import { databaseChunks, layOutDatabase, type RowBatches } from "#/server/storage/snapshot/database-stream.ts";
import { reservedLayout } from "#/server/storage/snapshot/reserved-layout.ts";
import { gather, slicesOf } from "./snapshot-rows.ts";
import { hashFilePrefix } from "#/server/storage/snapshot/snapshot-file.ts";

/**
 * Writes a bbolt database to a new file, with the same bytes that a client would receive as a snapshot. `slices` must
 * return the same rows on each call.
 */
export async function writeDatabase(
  disk: Disk,
  path: string,
  buckets: readonly string[],
  slices: () => RowBatches,
  layOut = layOutDatabase,
): Promise<{ readonly databaseBytes: number }> {
  const layout = await layOut(buckets, slices());
  const file = await disk.open(path, "create");
  try {
    let position = 0;
    for await (const chunk of databaseChunks(layout, buckets, slices())) {
      await file.write([chunk.slice()], position);
      position += chunk.length;
    }
    return { databaseBytes: position };
  } finally {
    await file.close();
  }
}

/**
 * Computes a database's page layout as a member does for a large store, from only the number and total size of the
 * records in the `key` bucket.
 */
export const layOutByTotals: typeof layOutDatabase = async (buckets, slices) => {
  const { records = [], others = [] } = Object.groupBy(await gather(slices), ({ bucket }) =>
    bucket === "key" ? "records" : "others",
  );
  const bytes = records.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  return reservedLayout(await layOutDatabase(buckets, slicesOf(others)), { rows: records.length, bytes });
};

/** Appends the SHA-256 trailer that `etcdctl snapshot save` writes. */
export async function appendTrailer(disk: Disk, path: string): Promise<void> {
  const file = await disk.open(path, "existing");
  try {
    const size = await file.size();
    await file.write([await hashFilePrefix(file, size)], size);
  } finally {
    await file.close();
  }
}
