import { DomainError } from "../../base/domain-error.ts";
import { ALL_BUCKETS, BUCKETS, splitBucketKey } from "../../backend/buckets.ts";
import type { StoreScan } from "../../backend/store.ts";
import type { AppliedPosition } from "../../backend/write-buffer.ts";
import { V2Store } from "../../cluster/v2-store.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Logger } from "../../ports/logger.ts";
import type { SnapshotBody } from "../../ports/network.ts";
import { databaseBytes, databasePieces, layOutDatabase } from "../../snapshot/database-stream.ts";
import type { SnapshotRow } from "../../snapshot/snapshot-file.ts";
import { NodeTallies } from "../node-tallies.ts";
import type { Pins } from "../store/pins.ts";
import type { Replica } from "../../volume/replica.ts";
import { SnapshotSlots, type SnapshotReader } from "./snapshot-slots.ts";
import type { StoreFlusher } from "../store/store-flusher.ts";
import type { WorkQueue } from "../../scheduling/work-queue.ts";

/** Rows read from the store in one turn of the event loop. */
const SLICE_BYTES = 256 * 1024;
/**
 * A view may be as old as this, and older by the time that its bytes take at the least speed: while it is read LevelDB
 * keeps every row that it shows, and the folder of a store that a newer one has replaced stays.
 */
const MAX_VIEW_AGE_MS = 10 * 60 * 1000;
const MIN_BYTES_PER_SECOND = 256 * 1024;

/** The database as it was at a position. */
export interface TakenSnapshot extends SnapshotBody {
  readonly position: AppliedPosition;
  /** The members at that position, for a raft message. */
  readonly data: Uint8Array;
}

export interface SnapshotSourceOptions {
  readonly replica: Replica;
  readonly flusher: StoreFlusher;
  /** Held while a view of the store is read. */
  readonly views: Pins;
  readonly workQueue: WorkQueue;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tallies?: NodeTallies | undefined;
}

/**
 * Streams this member's state as a snapshot in etcd's format, a bbolt database, from one consistent view of the store.
 * A first pass over the rows lays out the pages, and a second pass sends them. It writes nothing to disk, and its
 * memory use is bounded for a store of any size.
 */
export class SnapshotSource {
  readonly #options: SnapshotSourceOptions;
  readonly #tallies: NodeTallies;
  readonly #slots = new SnapshotSlots();

  constructor(options: SnapshotSourceOptions) {
    this.#options = options;
    this.#tallies = options.tallies ?? new NodeTallies();
  }

  /** For a client, which waits for its turn. Fault: canceled, once it is not wanted any more. */
  async takeForClient(reader: SnapshotReader, isWanted: () => boolean): Promise<TakenSnapshot> {
    const leave = await this.#slots.take(reader);
    try {
      const taken = await this.take(isWanted);
      return { ...taken, release: () => taken.release().finally(leave) };
    } catch (error) {
      leave();
      throw error;
    }
  }

  /** The whole state as of now. The caller releases it. */
  async take(isWanted = (): boolean => true): Promise<TakenSnapshot> {
    if (!isWanted()) throw new DomainError("canceled");
    const { replica, flusher, views, clock, logger } = this.#options;
    const stop = this.#tallies.start(this.#tallies.disk.snapshotSeconds);
    // Opened before another flush can begin: the view is exactly what this one has written.
    const { position, scan } = await flusher.flushAnd((written) => ({
      position: written,
      scan: replica.store.scan(ALL_BUCKETS),
    }));
    const unpin = views.pin();
    const release = async (): Promise<void> => {
      stop();
      unpin();
      await scan.close();
    };
    const startMs = clock.monotonicMs();
    try {
      const v2Store = new V2Store();
      const layout = await layOutDatabase(BUCKETS, loadedInto(v2Store, this.#rowsOf(scan, isWanted)));
      const sizeBytes = databaseBytes(layout);
      const untilMs = startMs + MAX_VIEW_AGE_MS + (sizeBytes / MIN_BYTES_PER_SECOND) * 1000;
      const isInTime = (): boolean => clock.monotonicMs() < untilMs && isWanted();
      logger.info("sending database snapshot", { size: sizeBytes, index: position.index });
      return {
        position,
        sizeBytes,
        data: v2Store.encode(),
        read: () => databasePieces(layout, BUCKETS, this.#rowsOf(scan, isInTime)),
        release,
      };
    } catch (error) {
      await release();
      throw error;
    }
  }

  /** All rows of the view from its start, one slice a turn of the event loop, as long as somebody wants them. */
  async *#rowsOf(scan: StoreScan, isWanted: () => boolean): AsyncGenerator<readonly SnapshotRow[]> {
    scan.rewind();
    for (;;) {
      if (!isWanted()) throw new DomainError("canceled");
      const rows = await scan.next(SLICE_BYTES);
      if (rows.length === 0) return;
      yield rows.map(([storeKey, value]) => ({ ...splitBucketKey(storeKey), value }));
      await this.#options.workQueue.next();
    }
  }
}

async function* loadedInto(
  v2Store: V2Store,
  slices: AsyncIterable<readonly SnapshotRow[]>,
): AsyncGenerator<readonly SnapshotRow[]> {
  for await (const rows of slices) {
    for (const { bucket, key, value } of rows) v2Store.load(bucket, key, value);
    yield rows;
  }
}
