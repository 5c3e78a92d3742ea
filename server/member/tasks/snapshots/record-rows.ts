import { readAhead, type ReadAheadOptions } from "../../../storage/backend/read-ahead.ts";
import { decodeRevision, recordRange, rowKey, type RevisionKey } from "../../../storage/backend/revision.ts";
import type { Store, StoreRow, StoreScan } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { Slices } from "../../../lib/base/slices.ts";
import type { KeyRange } from "../../../state/mvcc/key-range.ts";
import type { KeyVersion } from "../../../state/mvcc/key-version.ts";
import type { TreeIndex } from "../../../state/mvcc/tree-index.ts";
import { isUnreadable } from "../../../lib/ports/damage-error.ts";
import type { WorkQueue } from "../../../lib/scheduling/work-queue.ts";
import { indexedRows } from "../store/indexed-history.ts";
import type { RecordSource } from "../store/record-source.ts";

/** The records that are read through the key index before the scan is tried again. */
const INDEXED_RECORDS = 10_000;
/** The number of keys that are examined in one time slice. */
const SLICE_KEYS = 1000;

export interface RecordRowsOptions {
  readonly store: Store;
  readonly index: TreeIndex;
  /** The newest revision in the store. */
  readonly lastRevision: Revision;
  /** Checks whether the key index lists exactly the records that the store held, up to `lastRevision`. */
  readonly isIndexUnchanged: () => boolean;
  readonly records: RecordSource;
  readonly workQueue: WorkQueue;
}

/**
 * The rows of the bucket `key`, as the store held them when this object was created. Where the scan meets an unreadable
 * record, the key index names the next records, and the `RecordSource` reads them.
 */
export class RecordRows {
  readonly #options: RecordRowsOptions;
  readonly #scan: StoreScan;

  constructor(options: RecordRowsOptions) {
    this.#options = options;
    this.#scan = options.store.scan(recordRange(0, options.lastRevision));
  }

  /** Yields all rows in order. Rejects with the store's error if a record is neither readable nor on a peer. */
  async *read(batchBytes: number, readOptions: ReadAheadOptions): AsyncGenerator<readonly StoreRow[]> {
    const { store, index, lastRevision, isIndexUnchanged, records, workQueue } = this.#options;
    let last: RevisionKey | undefined;
    for (;;) {
      this.#scan.rewind(last && Uint8Array.of(...rowKey(last), 0));
      try {
        for await (const rows of readAhead(this.#scan, batchBytes, readOptions)) {
          last = decodeRevision(must(rows.at(-1))[0], 1);
          yield rows;
        }
        return;
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        const versions = await workQueue.run(nextVersions(index, last, lastRevision));
        // A compaction may have dropped a tombstone from the index, although the scan has returned the key's last put.
        if (!isIndexUnchanged()) throw error;
        yield* indexedRows(versions, async (batch) => {
          // The snapshot holds no pin, so a compaction can delete these records at any time.
          const read = await records.readIfStored(store, batch);
          if (!read.every((record) => record !== undefined)) throw error;
          return read;
        });
        if (versions.length < INDEXED_RECORDS) return;
        last = versions.at(-1);
      }
    }
  }

  close(): Promise<void> {
    return this.#scan.close();
  }
}

/** Returns the first `INDEXED_RECORDS` versions after `after`, in the order of their rows. */
function* nextVersions(
  index: TreeIndex,
  after: RevisionKey | undefined,
  lastRevision: Revision,
): Slices<readonly KeyVersion[]> {
  let versions: KeyVersion[] = [];
  let upTo = lastRevision;
  for (let range: KeyRange | undefined = { from: "", to: undefined, isSingle: false }; range;) {
    range = index.scan(range, SLICE_KEYS, (history) => {
      for (const version of history.versionsBetween((after?.main ?? 0) - 1, upTo))
        if (!after || compareRevisions(version, after) > 0) versions.push(version);
    });
    if (!range || versions.length >= 2 * INDEXED_RECORDS) {
      versions = versions.toSorted(compareRevisions).slice(0, INDEXED_RECORDS);
      upTo = versions.at(-1)?.main ?? upTo;
    }
    yield;
  }
  return versions;
}

function compareRevisions(a: RevisionKey, b: RevisionKey): number {
  return a.main - b.main || a.sub - b.sub;
}
