import { DomainError } from "../../../lib/base/domain-error.ts";
import { resolveDeferred, type Deferred } from "../../../state/mvcc/deferred.ts";
import { SMALL_BYTES, TINY_BYTES } from "../../../lib/memory/client-limits.ts";
import type { Fetching, FetchRequest } from "../../../state/mvcc/fetching.ts";
import type { RevisionKey } from "../../../storage/backend/revision.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { Pins } from "../../../lib/base/pins.ts";
import { failAsDamaged } from "../../../lib/ports/damage-error.ts";
import type { RecordFetcher } from "./record-fetcher.ts";
import type { RequestContext } from "../proposals.ts";
import type { Store } from "../../../storage/backend/store.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { WorkQueue } from "../../../lib/scheduling/work-queue.ts";

/** A read that waits for memory holds compactions and snapshot installations back for this long. */
export const MAX_PINNED_WAIT_MS = 20_000;

/**
 * A group of reads that share one pin, which keeps compactions from deleting rows. The reads see the same data as long
 * as they read at the same revision.
 */
export interface HeldReads {
  run<T>(work: Fetching<T>, context?: RequestContext): Promise<T>;
  /** Whether a compaction or a snapshot installation is waiting for pins to be released. */
  isBlockingOthers(): boolean;
  /** Releases the pin, so that compactions and snapshot installations can continue. */
  release(): void;
}

/** The state that a read needs to continue after it has yielded. */
interface ReadState {
  readonly store: Store;
  readonly context: RequestContext | undefined;
  /**
   * Reserves memory for the response, and waits if necessary. Undefined if the caller has already reserved the memory.
   */
  readonly reserve?: (bytes: number) => Promise<void>;
}

/**
 * Runs reads against the store. A read is a generator that does no I/O itself. It yields a list of revisions to request
 * their records, a number to reserve that many bytes for its response, or undefined to let other work run. This class
 * serves those requests and resumes the generator. A read fails with "damaged" if it cannot get a record.
 */
export class StoreReader {
  readonly #replica: Replica;
  readonly #pins: Pins;
  readonly #workQueue: WorkQueue;
  readonly #clock: Clock;
  readonly #fetcher: RecordFetcher;

  constructor(replica: Replica, pins: Pins, workQueue: WorkQueue, clock: Clock, fetcher: RecordFetcher) {
    this.#replica = replica;
    this.#pins = pins;
    this.#workQueue = workQueue;
    this.#clock = clock;
    this.#fetcher = fetcher;
  }

  /**
   * Runs a read to completion. Returns synchronously if the read is short and its data is in memory. Rejects with
   * "canceled" once the request is canceled, because thousands of abandoned reads would otherwise exhaust the member's
   * memory.
   */
  run<T>(work: Fetching<T>, context?: RequestContext): T | Promise<T> {
    let step = work.next();
    while (!step.done && tryReserveSmall(step.value, context)) step = work.next();
    return step.done ? step.value : this.#continueRead(work, step, context);
  }

  /** Reserves memory for a response. Returns undefined if the memory is available immediately, and a promise otherwise. */
  reserveMemory({ consumer }: RequestContext, bytes: number): Promise<void> | undefined {
    if (bytes <= TINY_BYTES) return undefined;
    const memory = consumer?.memory;
    return memory?.reserveResponse(bytes)?.then(() => {
      if (memory.isClosed) throw new DomainError("canceled");
    });
  }

  /** Builds the response of an applied entry, and fetches the stored values that it needs, such as `prev_kv`. */
  resolve<T>(deferred: Deferred<T>, context?: RequestContext): T | Promise<T> {
    return "value" in deferred ? deferred.value : this.run(resolveDeferred(deferred), context);
  }

  /** Starts a group of reads. The current revisions stay readable until the group is released. */
  hold(): HeldReads {
    const release = this.#pins.pin();
    const { store } = this.#replica;
    return {
      release,
      isBlockingOthers: () => this.#pins.hasWaiters,
      run: async (work, context) => this.#runSteps(work, work.next(), { store, context }),
    };
  }

  /** Fetches stored records. They must exist, because the caller found their revisions in the index. */
  fetch(revisions: readonly RevisionKey[], store = this.#replica.store): Promise<readonly Uint8Array[]> {
    return this.#fetcher.fetch(revisions, store);
  }

  /**
   * Continues a read that has yielded. The read holds a pin, so that no compaction deletes the records that it needs.
   * The read keeps using the same store even if a snapshot replaces that store.
   */
  async #continueRead<T>(
    work: Fetching<T>,
    first: IteratorResult<FetchRequest, T>,
    context: RequestContext | undefined,
  ): Promise<T> {
    const { store, machine } = this.#replica;
    // A compaction that is applied but has not begun may be later than this read's write.
    const { cleanedRevision } = machine.mvcc;
    let unpin = this.#pins.pin();
    const reserve = async (bytes: number): Promise<void> => {
      const wait = context && this.reserveMemory(context, bytes);
      if (!wait) return;
      let isPinned = true;
      const timer = this.#clock.after(MAX_PINNED_WAIT_MS, () => {
        isPinned = false;
        unpin();
      });
      await wait.finally(() => timer.cancel());
      if (isPinned) return;
      unpin = this.#pins.pin();
      // Clients take "too many requests" to mean that a write was not applied.
      if (this.#replica.machine !== machine || machine.mvcc.compactRevision !== cleanedRevision)
        throw new DomainError("timeout");
    };
    try {
      return await this.#runSteps(work, first, { store, context, reserve });
    } finally {
      unpin();
    }
  }

  async #runSteps<T>(
    work: Fetching<T>,
    first: IteratorResult<FetchRequest, T>,
    { store, context, reserve }: ReadState,
  ): Promise<T> {
    let step = first;
    let canSkipYield = false;
    const usage = context?.consumer?.memory?.usage;
    while (!step.done) {
      const fetchRequest = step.value;
      if (tryReserveSmall(fetchRequest, reserve && context)) {
        step = work.next();
        continue;
      }
      usage?.waitFor(typeof fetchRequest === "object" ? "store" : undefined);
      const records =
        typeof fetchRequest === "object" ? await this.fetch(fetchRequest, store).catch(failAsDamaged) : undefined;
      if (records) usage?.waitFor(undefined);
      // A read reserves memory twice in a row: for its records, and then for its response. Both reservations happen in
      // one event-loop iteration. Otherwise the read would hold all its records while it waits in the work queue.
      const isSameIteration: boolean = canSkipYield && typeof fetchRequest === "number";
      canSkipYield = !isSameIteration && typeof fetchRequest === "number";
      if (!records && !isSameIteration) await this.#workQueue.next(context);
      if (typeof fetchRequest === "number") await reserve?.(fetchRequest);
      if (context?.isCancelled) throw new DomainError("canceled");
      step = work.next(records);
    }
    return step.value;
  }
}

/** Grants a request for a few bytes, so that its read continues without a pause. Returns false for any other request. */
function tryReserveSmall(request: FetchRequest, context: RequestContext | undefined): boolean {
  if (typeof request !== "number" || request > SMALL_BYTES) return false;
  return request === 0 || context?.consumer?.memory?.tryReserveResponse(request) !== false;
}
