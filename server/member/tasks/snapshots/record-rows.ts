import { readAhead } from "../../../storage/backend/read-ahead.ts";
import { firstRecordFrom, recordRange, rowKey } from "../../../storage/backend/revision.ts";
import type { Store, StoreRow, StoreScan } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { TreeIndex } from "../../../state/mvcc/tree-index.ts";
import { isUnreadable } from "../../../lib/ports/damage-error.ts";
import type { WorkQueue } from "../../../lib/scheduling/work-queue.ts";
import { indexedRows } from "../store/indexed-history.ts";
import type { RecordSource } from "../store/record-source.ts";
import { LISTED_VERSIONS, versionsFrom } from "../../../state/mvcc/versions-from.ts";
import { keyAfter, RECORDS } from "../../../storage/backend/buckets.ts";

/** A small record takes about as long on the event loop as a large one. */
const BATCH_RECORDS = 1000;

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
  async *read(batchBytes: number): AsyncGenerator<readonly StoreRow[]> {
    const { store, index, lastRevision, isIndexUnchanged, records, workQueue } = this.#options;
    for (let { from } = RECORDS; ;) {
      this.#scan.rewind(from);
      try {
        for await (const rows of readAhead(this.#scan, batchBytes, BATCH_RECORDS)) {
          from = keyAfter(must(rows.at(-1))[0]);
          yield rows;
        }
        return;
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        const versions = await workQueue.run(versionsFrom(index, firstRecordFrom(from), lastRevision));
        // A compaction may have dropped a tombstone from the index, although the scan has returned the key's last put.
        if (!isIndexUnchanged()) throw error;
        yield* indexedRows(versions, async (batch) => {
          // The snapshot holds no pin, so a compaction can delete these records at any time.
          const read = await records.readIfStored(store, batch);
          if (!read.every((record) => record !== undefined)) throw error;
          return read;
        });
        if (versions.length < LISTED_VERSIONS) return;
        from = keyAfter(rowKey(must(versions.at(-1))));
      }
    }
  }

  close(): Promise<void> {
    return this.#scan.close();
  }
}
