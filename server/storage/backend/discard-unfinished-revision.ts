import { bucketKey, keyAfter, PRIVATE_BUCKET, PRIVATE_ROWS, type StoreRange } from "./buckets.ts";
import { firstRows } from "./read-ahead.ts";
import { recordRange } from "./revision.ts";
import type { RowStore, StoreOperation, StoreRow } from "./store.ts";
import { readUint64 } from "./uint64.ts";
import { must } from "../../lib/base/assert.ts";
import type { Revision } from "../../lib/base/ids.ts";

const MARKER_KEY = bucketKey(PRIVATE_BUCKET, PRIVATE_ROWS.unfinishedRevision);
/** The limits of one batch of deletions. */
const BATCH_BYTES = 1024 * 1024;
const BATCH_ROWS = 5000;

/**
 * Deletes the pieces of a revision whose entry was not applied to its end, and returns that revision. The WAL still has
 * the entry. The row that names the revision goes last, so the next call continues an interrupted one.
 */
export async function discardUnfinishedRevision(store: RowStore): Promise<Revision | undefined> {
  const [marker] = await store.getMany([MARKER_KEY]);
  if (!marker) return undefined;
  const revision = readUint64(marker);
  const { from, to } = recordRange(revision, revision);
  for (let rows = await firstPointers(store, { from, to }); rows.length > 0;) {
    const deletions = rows.map(([key]): StoreOperation => ({ key, value: undefined, isStored: true }));
    await store.write(deletions, { sync: true });
    rows = await firstPointers(store, { from: keyAfter(must(rows.at(-1))[0]), to });
  }
  await store.write([{ key: MARKER_KEY, value: undefined }], { sync: true });
  return revision;
}

/** Each batch has a scan of its own, because an open scan keeps the deleted rows in memory. */
function firstPointers(store: RowStore, range: StoreRange): Promise<readonly StoreRow[]> {
  return firstRows(store, range, BATCH_BYTES, BATCH_ROWS, { keepsPointers: true });
}
