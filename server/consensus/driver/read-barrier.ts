import { DomainError, type Fault } from "../../lib/base/domain-error.ts";
import { goDurationText } from "../../lib/base/go-duration.ts";
import type { Index } from "../../lib/base/ids.ts";
import type { Redirection } from "../../lib/base/redirection.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { ConsensusStats } from "./consensus-stats.ts";

/** The interval at which an unanswered ReadIndex request is repeated with a new ID (etcd's readIndexRetryTime). */
const RETRY_MS = 500;
/** The maximum number of readers that may wait at once. Further reads are rejected, like excess proposals. */
export const MAX_READERS = 20_000;

/**
 * The maximum number of readers that are released in one event-loop iteration. Thousands of readers can share one
 * request, and each of them may read a megabyte.
 */
const MAX_RELEASED_PER_ITERATION = 32;

interface Reader {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  redirection: Redirection | undefined;
}

/** The applied index of the state machine. */
export interface AppliedPosition {
  readonly value: Index;
  /** Resolves once everything up to `index` is applied. */
  waitFor(index: Index): Promise<void>;
}

/** Requests a read index from Raft. The result arrives through `onReadState`. */
export type RequestReadIndex = (context: Uint8Array) => void;

/**
 * Delays reads until they are linearizable. All waiting readers share one ReadIndex request (Raft thesis 6.4), and only
 * one batch is in flight at a time. A reader continues once the state machine has applied the returned index.
 */
export class ReadBarrier {
  readonly #requestReadIndex: RequestReadIndex;
  readonly #applied: AppliedPosition | undefined;
  readonly #clock: Clock;
  readonly #nextId: () => bigint;
  readonly #timeoutMs: number;
  readonly #stats: ConsensusStats;
  readonly #logger: Logger | undefined;
  #waiting: Reader[] = [];
  #inFlight: Reader[] | undefined;
  /** The number of readers that have their read index, and are waiting for the state machine or to be released. */
  #confirmedReaders = 0;
  /** The batches that have their read index, and are waiting for the state machine. */
  readonly #applying = new Set<readonly Reader[]>();
  /** The request IDs of the batch in flight. A response to an earlier attempt is still valid. */
  #requestIds = new Set<bigint>();
  #retryTimer: Timer | undefined;
  #startedMs = 0;
  #isScheduled = false;
  #failure: Fault | undefined;

  constructor(options: {
    readonly requestReadIndex: RequestReadIndex;
    /** Undefined if the callers read no state, and wait only for the quorum. */
    readonly applied: AppliedPosition | undefined;
    readonly clock: Clock;
    readonly nextId: () => bigint;
    readonly timeoutMs: number;
    readonly stats?: ConsensusStats | undefined;
    /** Gets etcd's warnings about requests that have no response in time. */
    readonly logger?: Logger | undefined;
  }) {
    this.#requestReadIndex = options.requestReadIndex;
    this.#applied = options.applied;
    this.#clock = options.clock;
    this.#nextId = options.nextId;
    this.#timeoutMs = options.timeoutMs;
    this.#stats = options.stats ?? new ConsensusStats();
    this.#logger = options.logger;
  }

  /** Resolves when a read of the state machine is linearizable as of this call. */
  wait(redirection?: Redirection): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(new DomainError(this.#failure));
    const readers = this.#waiting.length + (this.#inFlight?.length ?? 0) + this.#confirmedReaders;
    if (readers >= MAX_READERS) return Promise.reject(new DomainError("too-many-requests"));
    return new Promise<void>((resolve, reject) => {
      this.#waiting.push({ resolve, reject, redirection });
      this.#schedule();
    });
  }

  /** Handles Raft's response. `index` covers every entry that was committed when the request was made. */
  onReadState(context: Uint8Array, index: Index): void {
    if (!this.#inFlight || context.length !== 8) return;
    const id = new DataView(context.buffer, context.byteOffset, 8).getBigUint64(0);
    if (!this.#requestIds.has(id)) return;
    const batch = this.#takeInFlightBatch();
    this.#confirmedReaders += batch.length;
    if (!this.#applied || this.#applied.value >= index) this.#release(batch, 0);
    else {
      this.#applying.add(batch);
      this.#applied.waitFor(index).then(
        () => {
          this.#applying.delete(batch);
          this.#release(batch, 0);
        },
        (error: unknown) => {
          this.#applying.delete(batch);
          this.#confirmedReaders -= batch.length;
          for (const reader of batch) reader.reject(error as Error);
        },
      );
    }
    if (this.#waiting.length > 0) this.#schedule();
  }

  #release(batch: readonly Reader[], from: number): void {
    const to = Math.min(from + MAX_RELEASED_PER_ITERATION, batch.length);
    for (let position = from; position < to; position++) batch[position]?.resolve();
    this.#confirmedReaders -= to - from;
    if (to < batch.length) this.#clock.nextIteration(() => this.#release(batch, to));
  }

  /** Repeats the request in flight without waiting for its retry, because the former leader will not respond. */
  onLeaderChanged(): void {
    if (!this.#inFlight) return;
    this.#stats.failedReads++;
    this.#retryAfter(0);
  }

  /** Fails the reads whose clients will try another member. */
  redirect(): void {
    for (const batch of [this.#waiting, this.#inFlight ?? [], ...this.#applying]) {
      for (const reader of batch) {
        if (reader.redirection) reader.reject(reader.redirection.refuse());
        reader.redirection = undefined;
      }
    }
  }

  /** Rejects all waiting and future reads with the fault. */
  fail(fault: Fault): void {
    this.#failure = fault;
    if (this.#inFlight) this.#failBatch(fault);
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const reader of waiting) reader.reject(new DomainError(fault));
  }

  #schedule(): void {
    if (this.#isScheduled || this.#inFlight) return;
    this.#isScheduled = true;
    // All readers that arrive in this event-loop iteration share the request.
    this.#clock.nextIteration(() => {
      this.#isScheduled = false;
      if (this.#inFlight || this.#waiting.length === 0) return;
      this.#inFlight = this.#waiting;
      this.#waiting = [];
      this.#startedMs = this.#clock.monotonicMs();
      this.#sendRequest();
    });
  }

  #sendRequest(): void {
    const id = this.#nextId();
    this.#requestIds.add(id);
    const context = new Uint8Array(8);
    new DataView(context.buffer).setBigUint64(0, id);
    this.#retryAfter(RETRY_MS, id);
    this.#requestReadIndex(context);
  }

  /** `awaitedId` is the request that is late after this delay, if there is one. */
  #retryAfter(delayMs: number, awaitedId?: bigint): void {
    this.#retryTimer?.cancel();
    this.#retryTimer = this.#clock.after(delayMs, () => {
      if (this.#clock.monotonicMs() - this.#startedMs >= this.#timeoutMs) {
        this.#stats.slowReads++;
        this.#logger?.warn("timed out waiting for read index response (local node might have slow network)", {
          timeout: goDurationText(this.#timeoutMs),
        });
        return this.#failBatch("timeout");
      }
      if (awaitedId !== undefined)
        this.#logger?.warn("waiting for ReadIndex response took too long, retrying", {
          "sent-request-id": awaitedId,
          "retry-timeout": goDurationText(delayMs),
        });
      this.#sendRequest();
    });
  }

  #takeInFlightBatch(): readonly Reader[] {
    const batch = this.#inFlight ?? [];
    this.#inFlight = undefined;
    this.#requestIds = new Set();
    this.#retryTimer?.cancel();
    this.#retryTimer = undefined;
    return batch;
  }

  #failBatch(fault: Fault): void {
    for (const reader of this.#takeInFlightBatch()) reader.reject(new DomainError(fault));
    if (this.#waiting.length > 0) this.#schedule();
  }
}
