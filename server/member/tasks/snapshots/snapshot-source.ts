import { must } from "../../../lib/base/assert.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { formatByteSize } from "../../../lib/base/format-byte-size.ts";
import { goDurationText } from "../../../lib/base/go-duration.ts";
import { ALL_BUCKETS, bucketRange, BUCKETS, splitBucketKey } from "../../../storage/backend/buckets.ts";
import { namedRecords } from "../../../storage/backend/damaged-rows.ts";
import { ScanAbortedError } from "../../../storage/backend/scan-aborted-error.ts";
import type { StoreRow, StoreScan } from "../../../storage/backend/store.ts";
import { VALUE_FILE_SUFFIX } from "../../../storage/backend/value-pointer.ts";
import type { AppliedPosition } from "../../../storage/backend/write-buffer.ts";
import { V2Store } from "../../../state/cluster/v2-store.ts";
import type { Clock, Timer } from "../../../lib/ports/clock.ts";
import type { KnownDamage } from "../../../lib/ports/known-damage.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { SnapshotBody } from "../../../lib/ports/network.ts";
import type { DatabaseLayout } from "../../../storage/snapshot/bbolt-writer.ts";
import {
  databaseBytes,
  databaseChunks,
  layOutDatabase,
  type RowBatches,
} from "../../../storage/snapshot/database-stream.ts";
import { LayoutOverflowError, reservedLayout } from "../../../storage/snapshot/reserved-layout.ts";
import type { SnapshotRow } from "../../../storage/snapshot/snapshot-file.ts";
import { NodeStats } from "../node-stats.ts";
import type { Pins } from "../../../lib/base/pins.ts";
import { readAhead } from "../../../storage/backend/read-ahead.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { RecordSource } from "../store/record-source.ts";
import { RecordRows } from "./record-rows.ts";
import { SnapshotSlots, type SnapshotReader } from "./snapshot-slots.ts";
import type { StoreFlusher } from "../store/store-flusher.ts";
import type { WorkQueue } from "../../../lib/scheduling/work-queue.ts";

/** The bytes read from the store in one event-loop iteration. */
const SLICE_BYTES = 256 * 1024;
/** The slice of records in a snapshot for a follower. Clients get no such slices, because each costs memory. */
const FOLLOWER_SLICE_BYTES = 1024 * 1024;
/** As in etcd, a transfer is slow if it takes longer than this, and longer than it would at `EXPECTED_BYTES_PER_MS`. */
const MIN_SLOW_TRANSFER_MS = 30_000;
const EXPECTED_BYTES_PER_MS = (100 * 1024 * 1024) / 1000;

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
  readonly clock: Clock;
  readonly logger: Logger;
  readonly knownDamage: KnownDamage;
  readonly records: RecordSource;
  readonly stats?: NodeStats | undefined;
}

/** One view of the store. The records have a scan of their own, because peers can replace only those. */
interface StoreView {
  readonly before: StoreScan;
  readonly records: RecordRows;
  readonly after: StoreScan;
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
   * Takes a snapshot of the whole current state. The caller must release it. A known damaged value that no peer has
   * fails it here, before a receiver has got anything.
   */
  async take(isWanted = (): boolean => true, sliceBytes = FOLLOWER_SLICE_BYTES): Promise<TakenSnapshot> {
    if (!isWanted()) throw new DomainError("canceled");
    const { flusher, scanPins, logger } = this.#options;
    const stop = this.#stats.start(this.#stats.disk.snapshotSeconds);
    const isUncompacted = this.#watchCompactions();
    // The view is opened before another flush can begin, so it is exactly what this flush has written.
    const { position, totals, view } = await flusher.flushAndRun((written) => ({
      position: written,
      totals: flusher.flushedTotals,
      view: this.#openView(isUncompacted),
    }));
    const unpin = scanPins.pin();
    let warnings: Timer | undefined;
    const release = async (): Promise<void> => {
      stop();
      warnings?.cancel();
      unpin();
      await Promise.all([view.before.close(), view.records.close(), view.after.close()]);
    };
    try {
      await this.#checkDamagedValues();
      const v2Store = new V2Store();
      const usesTotals = this.#areTotalsReliable && totals.bytes > SLICE_BYTES;
      const rows = readRows(view, isWanted, { skipsRecords: usesTotals });
      const countedLayout = await layOutDatabase(BUCKETS, copyIntoV2Store(v2Store, rows));
      const layout = usesTotals ? reservedLayout(countedLayout, totals) : countedLayout;
      const sizeBytes = databaseBytes(layout);
      logger.info("sending database snapshot", { size: sizeBytes, index: position.index });
      warnings = this.#warnWhileSlow(sizeBytes);
      return {
        position,
        sizeBytes,
        data: v2Store.encode(),
        read: () => this.#chunks(layout, readRows(view, isWanted, { sliceBytes })),
        release,
        unpin,
      };
    } catch (error) {
      await release();
      throw error;
    }
  }

  #warnWhileSlow(bytes: number): Timer {
    const { clock, logger } = this.#options;
    const startMs = clock.monotonicMs();
    return clock.every(Math.max(MIN_SLOW_TRANSFER_MS, bytes / EXPECTED_BYTES_PER_MS), () => {
      const taking = goDurationText(clock.monotonicMs() - startMs);
      logger.warn("snapshotting taking too long to transfer", { taking, bytes, size: formatByteSize(bytes) });
    });
  }

  /** Returns a function that checks that no compaction has changed the key index from now on. */
  #watchCompactions(): () => boolean {
    const { replica } = this.#options;
    const { machine } = replica;
    const { cleanedRevision, compactionJobs } = machine.mvcc;
    const isUnderWay = compactionJobs.some((job) => job.isResumed || job.revision === cleanedRevision);
    return () => !isUnderWay && replica.machine === machine && machine.mvcc.cleanedRevision === cleanedRevision;
  }

  #openView(isIndexUnchanged: () => boolean): StoreView {
    const { replica, flusher, records, workQueue } = this.#options;
    const { store, machine } = replica;
    const { index } = machine.mvcc;
    const lastRevision = flusher.flushedRevision;
    return {
      before: store.scan({ from: ALL_BUCKETS.from, to: bucketRange("key").from }),
      records: new RecordRows({ store, index, lastRevision, isIndexUnchanged, records, workQueue }),
      after: store.scan({ from: must(bucketRange("key").to), to: ALL_BUCKETS.to }),
    };
  }

  /** Reads the records that the findings in value files name, unless a compaction has deleted them. */
  async #checkDamagedValues(): Promise<void> {
    const { replica, records, knownDamage } = this.#options;
    const revisions = namedRecords(knownDamage.damage.filter(({ file }) => file.endsWith(VALUE_FILE_SUFFIX)));
    if (revisions.length > 0) await records.readIfStored(replica.store, revisions);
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
}

/**
 * Yields the view's rows, one slice per event-loop iteration. Throws the fault "canceled" once `isWanted` returns false.
 */
async function* readRows(
  { before, records, after }: StoreView,
  isWanted: () => boolean,
  { skipsRecords = false, sliceBytes = SLICE_BYTES }: { readonly skipsRecords?: boolean; readonly sliceBytes?: number },
): RowBatches {
  before.rewind();
  after.rewind();
  const recordRows = skipsRecords ? [] : records.read(sliceBytes);
  for (const part of [readAhead(before, SLICE_BYTES), recordRows, readAhead(after, SLICE_BYTES)]) {
    for await (const rows of part) {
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
