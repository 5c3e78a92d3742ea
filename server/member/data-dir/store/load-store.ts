import type { Store, StoreRow } from "../../../storage/backend/store.ts";
import type { RecoveredState } from "../../../state/apply/state-loader.ts";
import type { StateMachine } from "../../../state/apply/state-machine.ts";
import { ALL_BUCKETS, bucketKey, bucketRange, META } from "../../../storage/backend/buckets.ts";
import { decodeRevision, firstRowKey } from "../../../storage/backend/revision.ts";
import { must } from "../../../lib/base/assert.ts";
import { runToCompletion, type Slices } from "../../../lib/base/slices.ts";
import { forEachRow } from "../../../storage/backend/read-ahead.ts";
import { discardUnfinishedRevision } from "../../../storage/backend/discard-unfinished-revision.ts";
import { PRIVATE_ROWS, pageRange, usableSavedIndex } from "../../../storage/backend/saved-index.ts";

export interface LoadOptions {
  /** A member that is already running spreads the last step over several event-loop iterations. */
  readonly run?: (work: Slices<RecoveredState>) => RecoveredState | Promise<RecoveredState>;
  readonly usesSavedIndex?: boolean;
}

/**
 * Loads a store's rows into a new state machine: first Kvorum's private rows, then etcd's buckets. If the store holds a
 * usable saved copy of the key index, that copy is loaded instead of the records that it covers. Throws an
 * ExplainedError if the index does not fit in memory. It changes the store only to discard an unfinished revision.
 */
export async function loadStore(
  store: Store,
  machine: StateMachine,
  { run = runToCompletion, usesSavedIndex = true }: LoadOptions = {},
): Promise<RecoveredState> {
  const unfinishedRevision = await discardUnfinishedRevision(store);
  const loader = machine.loader();
  const [finishedCompactionRow] = await store.getMany([bucketKey("meta", META.finishedCompactRevision)]);
  const compactedRevision = (finishedCompactionRow && decodeRevision(finishedCompactionRow)?.main) ?? -1;
  const loadRow = ([key, value]: StoreRow): void => {
    loader.loadRow(key, value);
    loader.checkMemory(compactedRevision);
  };
  await forEachRow(store, PRIVATE_ROWS, loadRow);
  const savedIndex = usesSavedIndex ? await usableSavedIndex(store) : undefined;
  if (savedIndex) {
    await forEachRow(store, pageRange(savedIndex), ([, page]) => {
      loader.loadIndexPage(page);
      loader.checkMemory(compactedRevision);
    });
  }
  const records = bucketRange("key");
  const from = savedIndex ? firstRowKey(savedIndex.revision + 1) : records.from;
  // The scans of a store that only collects its writes still return the discarded records.
  const to = unfinishedRevision === undefined ? records.to : firstRowKey(unfinishedRevision);
  await forEachRow(store, { from: ALL_BUCKETS.from, to: records.from }, loadRow);
  await forEachRow(store, { from, to }, loadRow);
  await forEachRow(store, { from: must(records.to), to: ALL_BUCKETS.to }, loadRow);
  return run(loader.finish(savedIndex));
}
