import { BUCKETS, bucketRange, splitBucketKey } from "../../../storage/backend/buckets.ts";
import { retryAbortedScan } from "../../../storage/backend/scan-aborted-error.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { BackendHash, HashKv, type HashKvResult, type HashPoint } from "../../../state/mvcc/hash.ts";
import { unlessUnreadable } from "../../../lib/ports/damage-error.ts";
import { recordRange } from "../../../storage/backend/revision.ts";
import { NodeStats } from "../node-stats.ts";
import type { Pins } from "../../../lib/base/pins.ts";
import { INTERNAL_CONTEXT, type RequestContext } from "../proposals.ts";
import { readAhead } from "../../../storage/backend/read-ahead.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { StoreFlusher } from "../store/store-flusher.ts";
import type { BackgroundPace } from "../../../lib/scheduling/background-pace.ts";
import type { WorkQueue } from "../../../lib/scheduling/work-queue.ts";

/** The bytes hashed in one event-loop iteration. */
const SLICE_BYTES = 256 * 1024;

export interface HashingOptions {
  readonly replica: Replica;
  readonly flusher: StoreFlusher;
  /** Tracks reads in progress. While a read holds a pin, a later compaction does not delete rows. */
  readonly pins: Pins;
  /** Tracks open scans of the store. The scan that computes a hash is registered here while it runs. */
  readonly scanPins: Pins;
  readonly workQueue: WorkQueue;
  readonly stats?: NodeStats | undefined;
}

/**
 * Computes the Hash and HashKV checksums by which members' data is compared. It works in time slices, so that other
 * requests are not blocked.
 */
export class Hashing {
  readonly #options: HashingOptions;
  readonly #stats: NodeStats;
  readonly #compactionHashWaiters: (() => void)[] = [];

  constructor(options: HashingOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new NodeStats();
  }

  /**
   * Computes HashKV at a revision, where 0 means the current one. Fails with `compacted` or `future-revision`.
   *
   * Every member computes and stores a hash for each compaction. If a compaction to this revision has just begun, this
   * method waits for that hash. Otherwise the result would depend on timing, and members would return different hashes.
   */
  async hashKv(revision: Revision, context: RequestContext = INTERNAL_CONTEXT): Promise<HashKvResult> {
    const { replica, pins } = this.#options;
    while (this.#isCompactionHashPending(revision)) await this.#waitForCompactionHash();
    const { mvcc } = replica.machine;
    const cached = revision === 0 ? undefined : mvcc.cachedHash(revision);
    if (cached) return cached;
    const unpin = pins.pin();
    try {
      const point = mvcc.hashPoint(revision);
      const hash = await this.#stats.timed(this.#stats.hash.revisionSeconds, () => this.#hashAt(point, context));
      if (hash) return hash;
    } finally {
      unpin();
    }
    return this.hashKv(revision, context);
  }

  /**
   * Wakes the waiting `hashKv` calls, so that they check again. Call it when a compaction's hash has been stored, or
   * when it is clear that no hash will be stored.
   */
  onCompactionHashed(): void {
    for (const wake of this.#compactionHashWaiters.splice(0)) wake();
  }

  /** Whether a `hashKv` call waits for the hash of a compaction. */
  get hasWaiters(): boolean {
    return this.#compactionHashWaiters.length > 0;
  }

  #isCompactionHashPending(revision: Revision): boolean {
    const { mvcc } = this.#options.replica.machine;
    const isPending = mvcc.compactionJobs.some((job) => job.revision === revision && !job.isResumed);
    return isPending && mvcc.cachedHash(revision) === undefined;
  }

  #waitForCompactionHash(): Promise<void> {
    return new Promise((resolve) => {
      this.#compactionHashWaiters.push(resolve);
    });
  }

  /**
   * Computes the hash of a compaction like `hashKv`.
   * Returns undefined if a row is unreadable, because the compaction must run all the same.
   */
  compactionHash(point: HashPoint, pace?: BackgroundPace): Promise<HashKvResult | undefined> {
    return this.#hashAt(point, INTERNAL_CONTEXT, pace).catch(unlessUnreadable);
  }

  /**
   * Computes HashKV for the revision and compaction revision in `point`. The caller must prevent the hashed rows from
   * being deleted. Returns undefined if a snapshot has replaced the store. Fails with `compacted`.
   *
   * It takes each record's checksum from its pointer, so its cost depends on the number of records. It finds members
   * that have diverged, but not damaged value files.
   */
  async #hashAt(point: HashPoint, context: RequestContext, pace?: BackgroundPace): Promise<HashKvResult | undefined> {
    const { replica, flusher, workQueue } = this.#options;
    const { machine } = replica;
    const keep = await workQueue.run(machine.mvcc.buildKeepSet(point), pace);
    await flusher.flush();
    if (replica.machine !== machine) return undefined;
    const hash = new HashKv({ ...point, keep });
    const unpin = this.#options.scanPins.pin();
    try {
      for await (const pointers of replica.store.pointers(recordRange(0, point.revision), pace?.nextRowLimit)) {
        if (context.isCancelled) throw new DomainError("canceled");
        hash.pointers(pointers);
        await (pace ? workQueue.nextAtPace(pace) : workQueue.next());
      }
      return hash.result();
    } finally {
      unpin();
    }
  }

  /** Computes the hash of all buckets. */
  hash(context: RequestContext = INTERNAL_CONTEXT): Promise<number> {
    return this.#stats.timed(this.#stats.hash.fullHashSeconds, () => retryAbortedScan(() => this.#hash(context)));
  }

  async #hash(context: RequestContext): Promise<number> {
    const { replica, flusher, scanPins } = this.#options;
    // The scans are opened before another flush can begin, so they see one state.
    const scans = await flusher.flushAndRun(() =>
      BUCKETS.map((bucket) => {
        const range = bucket === "key" ? recordRange(0, flusher.flushedRevision) : bucketRange(bucket);
        return { bucket, scan: replica.store.scan(range) };
      }),
    );
    const unpin = scanPins.pin();
    try {
      const hash = new BackendHash();
      for (const { bucket, scan } of scans) {
        hash.bucket(bucket);
        for await (const rows of readAhead(scan, SLICE_BYTES)) {
          if (context.isCancelled) throw new DomainError("canceled");
          for (const [storeKey, value] of rows) hash.row(splitBucketKey(storeKey).key, value);
        }
      }
      return hash.result();
    } finally {
      await Promise.all(scans.map(({ scan }) => scan.close()));
      unpin();
    }
  }
}
