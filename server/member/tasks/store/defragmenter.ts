import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import { DiskError } from "../../../lib/ports/disk-error.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { NodeStats } from "../node-stats.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { StoreFlusher } from "./store-flusher.ts";

/** How long `hasFailedRecently` stays true after a failure. The Kubernetes operator does not retry during that time. */
const FAILURE_REPORTED_MS = 600_000;

/**
 * Defragments the store by running a full LevelDB compaction. That returns the space of deleted rows to the file
 * system, and lowers the database size that counts against the quota. It also empties the value cache, which
 * returns most of the memory that a burst of reads has taken.
 */
export class Defragmenter {
  readonly #replica: Replica;
  readonly #flusher: StoreFlusher;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #stats: NodeStats;
  readonly #collectDropped: ((bytes: number) => void) | undefined;
  #failedMs = -Infinity;

  constructor(options: {
    readonly replica: Replica;
    readonly flusher: StoreFlusher;
    readonly clock: Clock;
    readonly logger: Logger;
    readonly stats?: NodeStats | undefined;
    readonly collectDropped?: ((bytes: number) => void) | undefined;
  }) {
    this.#collectDropped = options.collectDropped;
    this.#replica = options.replica;
    this.#flusher = options.flusher;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#stats = options.stats ?? new NodeStats();
  }

  get hasFailedRecently(): boolean {
    return this.#clock.monotonicMs() - this.#failedMs < FAILURE_REPORTED_MS;
  }

  async run(): Promise<void> {
    const { disk, catchUp } = this.#stats;
    if (disk.defragsRunning++ === 0) catchUp.begin("Defragmenting");
    try {
      await this.#stats.timed(disk.defragSeconds, () => this.#run());
      this.#failedMs = -Infinity;
    } catch (error) {
      this.#failedMs = this.#clock.monotonicMs();
      throw error;
    } finally {
      if (--disk.defragsRunning === 0) catchUp.end("Defragmenting");
    }
  }

  async #run(): Promise<void> {
    const startMs = this.#clock.monotonicMs();
    const { machine, store } = this.#replica;
    const sizeBefore = machine.sizes.dbSize;
    const droppedBytes = machine.mvcc.clearCache();
    this.#collectDropped?.(droppedBytes);
    await this.#flusher.flush();
    const onMoved = (bytes: number): void => this.#stats.catchUp.add("Defragmenting", bytes);
    await store.compact(onMoved).catch((error: unknown) => {
      // A snapshot has replaced this store with an unfragmented one, and closed it.
      if (this.#replica.store !== store) return;
      if (this.#flusher.isStopped) throw new DomainError("stopped", { cause: error });
      // The store remains usable after it runs out of disk space here, so only this request fails.
      if (!(error instanceof DiskError && error.isFull)) throw error;
      this.#logger.error("failed to defragment", { error: error.message });
      throw new DomainError("no-space", { cause: error });
    });
    machine.defragment();
    await this.#flusher.flushForRequest();
    this.#logger.info("finished defragmenting directory", {
      "current-db-size-bytes-diff": machine.sizes.dbSize - sizeBefore,
      "current-db-size-bytes": machine.sizes.dbSize,
      "current-db-size-in-use-bytes": machine.sizes.dbSizeInUse,
      took: `${(this.#clock.monotonicMs() - startMs).toFixed(1)}ms`,
    });
  }
}
