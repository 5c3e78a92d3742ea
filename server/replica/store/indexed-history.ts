import { rowKey } from "../../backend/revision.ts";
import type { StoreRow } from "../../backend/store.ts";
import { must } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import type { Slices } from "../../base/slices.ts";
import { keyRange, type KeyRange } from "../../mvcc/key-range.ts";
import type { KeyVersion } from "../../mvcc/key-version.ts";
import type { TreeIndex } from "../../mvcc/tree-index.ts";
import type { WatchTarget } from "../../mvcc/watch-target.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { WorkQueue } from "../../scheduling/work-queue.ts";
import type { RecordSource } from "./record-source.ts";

/** The number of keys that are examined in one time slice. */
const SLICE_KEYS = 1000;
/** The soft limits of one batch of rows. */
const BATCH_BYTES = 256 * 1024;
const BATCH_ROWS = 512;

/**
 * Yields the rows of a watcher's events up to `lastRevision`, in batches and in order. It finds them through the key
 * index. That is much slower than a scan of the history, but it reads no record of another key.
 */
export async function* indexedHistory(
  { machine, store }: Replica,
  workQueue: WorkQueue,
  records: RecordSource,
  target: WatchTarget,
  lastRevision: Revision,
): AsyncGenerator<readonly StoreRow[]> {
  const versions = await workQueue.run(findVersions(machine.mvcc.index, target, lastRevision));
  yield* indexedRows(versions, (batch) => records.read(store, batch));
}

/** Yields the rows of these versions in batches. `read` returns the records of one batch. */
export async function* indexedRows(
  versions: readonly KeyVersion[],
  read: (batch: readonly KeyVersion[]) => Promise<readonly Uint8Array[]>,
): AsyncGenerator<readonly StoreRow[]> {
  let [from, bytes] = [0, 0];
  for (const [index, { rowBytes }] of versions.entries()) {
    bytes += rowBytes;
    if (bytes < BATCH_BYTES && index - from < BATCH_ROWS && index < versions.length - 1) continue;
    const batch = versions.slice(from, index + 1);
    yield (await read(batch)).map((record, position) => [rowKey(must(batch[position])), record]);
    [from, bytes] = [index + 1, 0];
  }
}

function* findVersions(index: TreeIndex, target: WatchTarget, lastRevision: Revision): Slices<readonly KeyVersion[]> {
  const { key, rangeEnd, minRevision, noPut, noDelete } = target;
  const versions: KeyVersion[] = [];
  for (let range: KeyRange | undefined = keyRange(key, rangeEnd); range;) {
    range = index.scan(range, SLICE_KEYS, (history) => {
      for (const version of history.versionsBetween(minRevision - 1, lastRevision))
        if (!(version.isTombstone ? noDelete : noPut)) versions.push(version);
    });
    yield;
  }
  return versions.toSorted((a, b) => a.main - b.main || a.sub - b.sub);
}
