import { bucketKey, bucketRange } from "../../../server/storage/backend/buckets.ts";
import type { Store } from "../../../server/storage/backend/store.ts";
import { encodeRevision } from "../../../server/storage/backend/revision.ts";

/**
 * Returns the newest revision in a member's store. It uses a binary search, because the rows are sorted by revision and
 * a store may have many millions of them.
 */
export async function findLastRevision(store: Store): Promise<number> {
  let [low, high] = [0, Number.MAX_SAFE_INTEGER];
  while (high - low > 1) {
    const middle = low + Math.floor((high - low) / 2);
    if (await hasRowAtOrAfter(store, middle)) low = middle;
    else high = middle;
  }
  return low;
}

async function hasRowAtOrAfter(store: Store, revision: number): Promise<boolean> {
  const { to } = bucketRange("key");
  const scan = store.scan({ from: bucketKey("key", encodeRevision(revision, 0, false)), to });
  try {
    return (await scan.next(1)).length > 0;
  } finally {
    await scan.close();
  }
}
