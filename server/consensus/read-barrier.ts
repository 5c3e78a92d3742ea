import { DomainError, type Fault } from "../base/domain-error.ts";
import type { Index } from "../base/ids.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import { ConsensusStats } from "./consensus-stats.ts";

/** How often an unanswered ReadIndex is asked again, with a new id (etcd's readIndexRetryTime). */
const RETRY_MS = 500;
/** Readers that wait at a time; more are turned away, as proposals are. */
export const MAX_READERS = 20_000;

/** Readers that go on in one turn: thousands share a round, and each may have a megabyte to read. */
const MAX_RELEASED_PER_ITERATION = 32;

interface Reader {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** How far the state machine has come. */
export interface AppliedPosition {
  readonly value: Index;
  /** Resolves once everything up to `index` is applied. */
  atLeast(index: Index): Promise<void>;
}

/** What the gate asks raft for; the answer comes back through `onReadState`. */
export type RequestReadIndex = (context: Uint8Array) => void;

/**
 * Lets linearizable reads through: all that wait share one ReadIndex (Raft thesis 6.4), one is under way at a time,
 * and each reader goes on when the state machine has applied up to the index that came back.
 */
export class ReadBarrier {
  readonly #requestReadIndex: RequestReadIndex;
  readonly #applied: AppliedPosition;
  readonly #clock: Clock;
  readonly #nextId: () => bigint;
  readonly #timeoutMs: number;
  readonly #stats: ConsensusStats;
  #waiting: Reader[] = [];
  #inFlight: Reader[] | undefined;
  /** Those who have their answer and wait for the state machine, or for their turn. */
  #confirmedReaders = 0;
  /** Ids asked for the batch under way; an old one may still be answered. */
  #ids = new Set<bigint>();
  #retry: Timer | undefined;
  #startedMs = 0;
  #isScheduled = false;

  constructor(options: {
    readonly requestReadIndex: RequestReadIndex;
    readonly applied: AppliedPosition;
    readonly clock: Clock;
    readonly nextId: () => bigint;
    readonly timeoutMs: number;
    readonly stats?: ConsensusStats | undefined;
  }) {
    this.#requestReadIndex = options.requestReadIndex;
    this.#applied = options.applied;
    this.#clock = options.clock;
    this.#nextId = options.nextId;
    this.#timeoutMs = options.timeoutMs;
    this.#stats = options.stats ?? new ConsensusStats();
  }

  /** Resolves when a read of the state machine is linearizable as of this call. */
  wait(): Promise<void> {
    const readers = this.#waiting.length + (this.#inFlight?.length ?? 0) + this.#confirmedReaders;
    if (readers >= MAX_READERS) return Promise.reject(new DomainError("too-many-requests"));
    return new Promise<void>((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.#schedule();
    });
  }

  /** Raft's answer: everything up to `index` was committed when the context was asked. */
  onReadState(context: Uint8Array, index: Index): void {
    if (!this.#inFlight || context.length !== 8) return;
    const id = new DataView(context.buffer, context.byteOffset, 8).getBigUint64(0);
    if (!this.#ids.has(id)) return;
    const batch = this.#finish();
    this.#confirmedReaders += batch.length;
    if (this.#applied.value >= index) this.#release(batch, 0);
    else {
      this.#applied.atLeast(index).then(
        () => this.#release(batch, 0),
        (error: unknown) => {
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

  /** The leader changed: what it was asked will not be answered. Whoever came later is asked for anew. */
  onLeaderChanged(): void {
    if (!this.#inFlight) return;
    this.#stats.failedReads++;
    this.#failBatch("leader-changed");
  }

  fail(fault: Fault): void {
    if (this.#inFlight) this.#failBatch(fault);
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const reader of waiting) reader.reject(new DomainError(fault));
  }

  #schedule(): void {
    if (this.#isScheduled || this.#inFlight) return;
    this.#isScheduled = true;
    // Everybody who arrives in this turn shares the round.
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
    this.#ids.add(id);
    const context = new Uint8Array(8);
    new DataView(context.buffer).setBigUint64(0, id);
    this.#retry = this.#clock.after(RETRY_MS, () => {
      if (this.#clock.monotonicMs() - this.#startedMs >= this.#timeoutMs) {
        this.#stats.slowReads++;
        this.#failBatch("timeout");
      } else this.#sendRequest();
    });
    this.#requestReadIndex(context);
  }

  #finish(): readonly Reader[] {
    const batch = this.#inFlight ?? [];
    this.#inFlight = undefined;
    this.#ids = new Set();
    this.#retry?.cancel();
    this.#retry = undefined;
    return batch;
  }

  #failBatch(fault: Fault): void {
    for (const reader of this.#finish()) reader.reject(new DomainError(fault));
    if (this.#waiting.length > 0) this.#schedule();
  }
}
