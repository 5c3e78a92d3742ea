import type { Store, StoreRow } from "../../backend/store.ts";
import type { RecoveredState } from "../../apply/state-loader.ts";
import type { StateMachine } from "../../apply/state-machine.ts";
import { ALL_BUCKETS, bucketKey, bucketRange, META } from "../../backend/buckets.ts";
import { decodeRevision, encodeRevision } from "../../backend/revision.ts";
import { runToCompletion, type Slices } from "../../base/slices.ts";
import { forEachRow } from "../../backend/read-ahead.ts";
import { isUnreadable } from "../../ports/damage-error.ts";
import { PRIVATE_ROWS, pageRange, usableSavedIndex } from "./saved-index.ts";

/**
 * Loads a store's rows into a new state machine: first Kvorum's private rows, then etcd's buckets. If the store holds a
 * usable saved copy of the key index, that copy is loaded instead of the records that it covers. Throws an
 * ExplainedError if the index does not fit in memory. A member that is already running passes `run`, which spreads the
 * last step over several event-loop iterations.
 */
export async function loadStore(
  store: Store,
  machine: StateMachine,
  run: (work: Slices<RecoveredState>) => RecoveredState | Promise<RecoveredState> = runToCompletion,
): Promise<RecoveredState> {
  const loader = machine.loader();
  const [finishedCompactionRow] = await store.getMany([bucketKey("meta", META.finishedCompactRevision)]);
  const compactedRevision = (finishedCompactionRow && decodeRevision(finishedCompactionRow)?.main) ?? -1;
  const loadRow = ([key, value]: StoreRow): void => {
    loader.loadRow(key, value);
    loader.checkMemory(compactedRevision);
  };
  await forEachRow(store, PRIVATE_ROWS, loadRow);
  const savedIndex = await usableSavedIndex(store);
  let hasLoadedPage = false;
  const loadPage = ([, page]: StoreRow): void => {
    hasLoadedPage = true;
    loader.loadIndexPage(page);
    loader.checkMemory(compactedRevision);
  };
  // A scan of pages that are known to be damaged fails at once, and the records may be intact.
  const onPageError = (error: unknown): false => {
    if (hasLoadedPage || !isUnreadable(error)) throw error;
    return false;
  };
  if (!savedIndex || !(await forEachRow(store, pageRange(savedIndex), loadPage).then(() => true, onPageError))) {
    await forEachRow(store, ALL_BUCKETS, loadRow);
    return run(loader.finish());
  }
  const laterRecords = bucketRange("key", encodeRevision(savedIndex.revision + 1, 0, false));
  await forEachRow(store, { from: ALL_BUCKETS.from, to: bucketRange("key").from }, loadRow);
  await forEachRow(store, { from: laterRecords.from, to: ALL_BUCKETS.to }, loadRow);
  return run(loader.finish(savedIndex));
}
