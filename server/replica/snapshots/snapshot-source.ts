import { DomainError } from "../../base/domain-error.ts";
import { ALL_BUCKETS, bucketRange, BUCKETS, splitBucketKey } from "../../backend/buckets.ts";
import { recheckRecords } from "../../backend/damaged-rows.ts";
import { ScanAbortedError } from "../../backend/scan-aborted-error.ts";
import type { StoreRow, StoreScan } from "../../backend/store.ts";
import type { AppliedPosition } from "../../backend/write-buffer.ts";
import { V2Store } from "../../cluster/v2-store.ts";
import type { KnownDamage } from "../../ports/known-damage.ts";
import type { Logger } from "../../ports/logger.ts";
import type { SnapshotBody } from "../../ports/network.ts";
import type { DatabaseLayout } from "../../snapshot/bbolt-writer.ts";
import { databaseBytes, databaseChunks, layOutDatabase, type RowBatches } from "../../snapshot/database-stream.ts";
import { LayoutOverflowError, reservedLayout } from "../../snapshot/reserved-layout.ts";
import type { SnapshotRow } from "../../snapshot/snapshot-file.ts";
import { NodeStats } from "../node-stats.ts";
import type { Pins } from "../../base/pins.ts";
import { readAhead } from "../../backend/read-ahead.ts";
import type { Replica } from "../../data-dir/replica.ts";
import { SnapshotSlots, type SnapshotReader } from "./snapshot-slots.ts";
import type { StoreFlusher } from "../store/store-flusher.ts";
import type { WorkQueue } from "../../scheduling/work-queue.ts";

/** The bytes read from the store in one event-loop iteration. */
const SLICE_BYTES = 256 * 1024;
/** The slice of large rows in a snapshot for a follower. Clients get no such slices, because each costs memory. */
const FOLLOWER_SLICE_BYTES = 1024 * 1024;

/** A snapshot of the state at one log position. */
export interface TakenSnapshot extends SnapshotBody {
  readonly position: AppliedPosition;
  /** The encoded membership at that position, for the Raft message. */
  readonly data: Uint8Array;
  /** Stops holding up compactions. The snapshot fails if they then delete too much. */
  readonly unpin: () => void;
}

export interface SnapshotSourceOptions {
  readonly replica: Replica;
  readonly flusher: StoreFlusher;
  /** Tracks open scans of the store. A snapshot's scan is registered here until the snapshot is released. */
  readonly scanPins: Pins;
  readonly workQueue: WorkQueue;
  readonly logger: Logger;
  readonly knownDamage: KnownDamage;
  readonly stats?: NodeStats | undefined;
}

/**
 * Streams this member's state as a snapshot in etcd's format, a bbolt database, from one consistent view of the store.
 * It writes nothing to disk, and its memory use is bounded for a store of any size.
 *
 * A first pass lays out the pages, and a second pass sends them. Unless the store is small, the first pass skips the
 * records (the rows of the bucket `key`), and reserves pages for them based on their total count and size.
 */
export class SnapshotSource {
  readonly #options: SnapshotSourceOptions;
  readonly #stats: NodeStats;
  readonly #slots = new SnapshotSlots();
  /**
   * Whether the total count and size of the records can be used to reserve pages. It becomes false if the store turns
   * out to hold records that are missing from the key index.
   */
  #areTotalsReliable = true;

  constructor(options: SnapshotSourceOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new NodeStats();
  }

  /**
   * Takes a snapshot for a client, after waiting for a free slot. Fails with `canceled` once `isWanted` returns false.
   */
  async takeForClient(reader: SnapshotReader, isWanted: () => boolean): Promise<TakenSnapshot> {
    const releaseSlot = await this.#slots.acquire(reader);
    try {
      const snapshot = await this.take(isWanted, SLICE_BYTES);
      return { ...snapshot, release: () => snapshot.release().finally(releaseSlot) };
    } catch (error) {
      releaseSlot();
      throw error;
    }
  }

  /**
   * Takes a snapshot of the whole current state. The caller must release it. Known damage fails it here, before a
   * receiver has got anything.
   */
  async take(isWanted = (): boolean => true, largeSliceBytes = FOLLOWER_SLICE_BYTES): Promise<TakenSnapshot> {
    if (!isWanted()) throw new DomainError("canceled");
    const { replica, flusher, scanPins, logger, knownDamage } = this.#options;
    const stop = this.#stats.start(this.#stats.disk.snapshotSeconds);
    // The scan is opened before another flush can begin, so its view is exactly what this flush has written.
    const { position, totals, scan } = await flusher.flushAndRun((written) => ({
      position: written,
      totals: flusher.flushedTotals,
      scan: replica.store.scan(ALL_BUCKETS),
    }));
    const unpin = scanPins.pin();
    const release = async (): Promise<void> => {
      stop();
      unpin();
      await scan.close();
    };
    try {
      if (knownDamage.damage.length > 0) await recheckRecords(replica.store, knownDamage.damage);
      const v2Store = new V2Store();
      const usesTotals = this.#areTotalsReliable && totals.bytes > SLICE_BYTES;
      const rows = usesTotals ? this.#readRowsExceptRecords(scan, isWanted) : this.#readRows(scan, isWanted);
      const countedLayout = await layOutDatabase(BUCKETS, copyIntoV2Store(v2Store, rows));
      const layout = usesTotals ? reservedLayout(countedLayout, totals) : countedLayout;
      const sizeBytes = databaseBytes(layout);
      logger.info("sending database snapshot", { size: sizeBytes, index: position.index });
      return {
        position,
        sizeBytes,
        data: v2Store.encode(),
        read: () => this.#chunks(layout, this.#readRows(scan, isWanted, { largeSliceBytes })),
        release,
        unpin,
      };
    } catch (error) {
      await release();
      throw error;
    }
  }

  async *#chunks(layout: DatabaseLayout, rows: RowBatches): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of databaseChunks(layout, BUCKETS, rows)) {
        yield chunk;
        // Sending the unused pages at the end reads nothing from the store, so without this wait the loop would never
        // yield to the event loop.
        await this.#options.workQueue.next();
      }
    } catch (error) {
      if (!(error instanceof LayoutOverflowError)) throw error;
      this.#areTotalsReliable = false;
      this.#options.logger.warn(
        "the store has more records than the key index; the next snapshot will count them first",
      );
      throw new ScanAbortedError();
    }
  }

  async *#readRowsExceptRecords(scan: StoreScan, isWanted: () => boolean): RowBatches {
    for await (const rows of this.#readRows(scan, isWanted)) {
      const leadingRows = rows.filter(({ bucket }) => bucket < "key");
      yield leadingRows;
      if (leadingRows.length < rows.length) break;
    }
    yield* this.#readRows(scan, isWanted, { from: bucketRange("key").to });
  }

  /**
   * Yields the scan's rows, one slice per event-loop iteration. Throws the fault "canceled" once `isWanted` returns
   * false.
   */
  async *#readRows(
    scan: StoreScan,
    isWanted: () => boolean,
    { from, largeSliceBytes }: { readonly from?: Uint8Array | undefined; readonly largeSliceBytes?: number } = {},
  ): RowBatches {
    scan.rewind(from);
    for await (const rows of readAhead(scan, SLICE_BYTES, { largeBatchBytes: largeSliceBytes })) {
      if (!isWanted()) throw new DomainError("canceled");
      yield rows.map(snapshotRow);
    }
  }
}

function snapshotRow([storeKey, value]: StoreRow): SnapshotRow {
  const { bucket, key } = splitBucketKey(storeKey);
  return { bucket, key, value };
}

async function* copyIntoV2Store(
  v2Store: V2Store,
  slices: AsyncIterable<readonly SnapshotRow[]>,
): AsyncGenerator<readonly SnapshotRow[]> {
  for await (const rows of slices) {
    for (const { bucket, key, value } of rows) v2Store.load(bucket, key, value);
    yield rows;
  }
}
