import { bucketKey, keyAfter, PRIVATE_BUCKET, PRIVATE_ROWS, type StoreRange } from "./buckets.ts";
import { recordRange, rowKey } from "./revision.ts";
import type { RowStore, Store, StoreOperation } from "./store.ts";
import { readUint64 } from "./uint64.ts";
import { must } from "../../lib/base/assert.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { firstRows } from "./read-ahead.ts";

const MARKER_KEY = bucketKey(PRIVATE_BUCKET, PRIVATE_ROWS.unfinishedRevision);

/**
 * Deletes the pieces of a revision whose entry was not applied to its end, and returns that revision. The WAL still has
 * the entry. The row that names the revision goes last, so the next call continues an interrupted one.
 */
export async function discardUnfinishedRevision(store: Store | RowStore): Promise<Revision | undefined> {
  const [marker] = await store.getMany([MARKER_KEY]);
  if (!marker) return undefined;
  const revision = readUint64(marker);
  const { from, to } = recordRange(revision, revision);
  for (let keys = await firstKeys(store, { from, to }); keys.length > 0;) {
    const deletions = keys.map((key): StoreOperation => ({ key, value: undefined, isStored: true }));
    await store.write(deletions, { sync: true });
    keys = await firstKeys(store, { from: keyAfter(must(keys.at(-1))), to });
  }
  await store.write([{ key: MARKER_KEY, value: undefined }], { sync: true });
  return revision;
}

/** Each batch has a cursor of its own, because an open one keeps the deleted pointers in memory. */
async function firstKeys(store: Store | RowStore, range: StoreRange): Promise<readonly Uint8Array[]> {
  if (!("pointers" in store)) return (await firstRows(store, range)).map(([key]) => key);
  for await (const pointers of store.pointers(range))
    return Array.from({ length: pointers.count }, (_, index) => rowKey(pointers.revision(index)));
  return [];
}
