import type { ResponseConsumer } from "../memory/response-consumer.ts";
import { must } from "../base/assert.ts";
import { ChurnMap } from "../base/churn-map.ts";
import { DomainError, type Fault } from "../base/domain-error.ts";
import { ConsensusTallies } from "../consensus/consensus-tallies.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { ProposalBatch, ProposalSource } from "../ports/log.ts";
import type { OperationDurations } from "./operation-durations.ts";

/** Log entries that may be committed and not applied before new proposals are turned away (etcd's maxGapBetweenApplyAndCommitIndex). */
const MAX_APPLY_LAG = 5000;
/** How often the waiters are looked through for ones that have waited too long. */
const SWEEP_MS = 250;
/** Proposals that wait for a leader, or for room in raft's log: so many, */
export const MAX_QUEUED_PROPOSALS = 20_000;
/** and so many bytes of them. The one that exceeds it is the last one taken. */
export const MAX_QUEUED_BYTES = 128 * 1024 * 1024;
/** Raft is offered so many bytes in one batch; the proposal that exceeds it is the last one in it. */
const MAX_BATCH_BYTES = 16 * 1024 * 1024;

/** Whoever has asked for something. Work for one that has been told that it failed is not begun any more. */
export interface Asker {
  readonly isCancelled: boolean;
  /** Whoever its answer is for, if that is a client. */
  readonly consumer?: ResponseConsumer | undefined;
  /** What it has asked for is done, and the answer waits for nothing. */
  readonly isDone?: boolean;
}

/** A member's own work: nobody hangs up on it. */
export const MEMBER_ITSELF: Asker = { isCancelled: false };

interface Waiter<Outcome> {
  readonly id: bigint;
  readonly operation: string;
  /** As the entry will carry it. */
  readonly data: Uint8Array;
  readonly asker: Asker;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: Error) => void;
  readonly deadlineMs: number;
}

export interface ProposalsOptions {
  readonly clock: Clock;
  readonly nextId: () => bigint;
  readonly maxRequestBytes: number;
  readonly timeoutMs: number;
  /** Committed minus applied index. */
  readonly applyLag: () => number;
  /** Told that the queue is no longer empty: raft is offered all of it in one batch at the end of the turn. */
  readonly onQueued: () => void;
  /** Told that something is wanted no more that raft has taken. */
  readonly onGivenUp: () => void;
  /** Which fault a proposal that timed out ends with; depends on what the member has seen of its leader. */
  readonly timeoutFault: () => Fault;
  /** Leases may still be revoked while up to twice as many entries wait to be applied. */
  readonly prefersRevocations?: boolean;
  readonly durations?: OperationDurations | undefined;
  readonly tallies?: ConsensusTallies | undefined;
}

/**
 * Requests on their way through the log: queued until raft takes them, then waiting for their outcome. This is the only
 * place where a proposal waits to be begun, and it leaves with its deadline: whoever was told that a write has failed must
 * not find it done later, over what was written since.
 */
export class Proposals<Outcome> implements ProposalSource {
  readonly #options: ProposalsOptions;
  #waiters = new ChurnMap<bigint, Waiter<Outcome>>();
  readonly #tallies: ConsensusTallies;
  #queue: Waiter<Outcome>[] = [];
  #queuedBytes = 0;
  #sweep: Timer | undefined;
  /** Why nothing is taken any more. */
  #end: Fault | undefined;

  constructor(options: ProposalsOptions) {
    this.#options = options;
    this.#tallies = options.tallies ?? new ConsensusTallies();
    this.#tallies.pendingProposals = () => this.#waiters.size;
  }

  get pending(): number {
    return this.#waiters.size;
  }

  /**
   * Proposes what `encode` makes of a fresh id; resolves with what applying it gave, rejects if that did not happen in time.
   * It is not begun once its asker has been cancelled.
   */
  propose(encode: (id: bigint) => Uint8Array, asker: Asker = MEMBER_ITSELF, operation = "unknown"): Promise<Outcome> {
    const refusal = this.#refusal(operation);
    if (refusal !== undefined) return Promise.reject(new DomainError(refusal));
    const id = this.#options.nextId();
    const bytes = encode(id);
    if (bytes.length > this.#options.maxRequestBytes) return Promise.reject(new DomainError("request-too-large"));
    return new Promise<Outcome>((resolve, reject) => {
      const deadlineMs = this.#options.clock.monotonicMs() + this.#options.timeoutMs;
      const waiter = { id, operation, data: bytes, asker, resolve, reject, deadlineMs };
      this.#waiters.set(id, waiter);
      this.#queue.push(waiter);
      this.#queuedBytes += bytes.length;
      // Asked here: to enter `armSweep` makes the context of its closure.
      if (!this.#sweep) this.#armSweep();
      if (this.#queue.length === 1) this.#options.onQueued();
    });
  }

  get hasQueued(): boolean {
    return this.#queue.length > 0;
  }

  /** What is queued and still wanted, as entry data in order. It goes back to the front of the queue if it is dropped. */
  nextBatch(): ProposalBatch | undefined {
    this.#giveUpUnwanted();
    let count = 0;
    let bytes = 0;
    for (; count < this.#queue.length && bytes < MAX_BATCH_BYTES; count++)
      bytes += must(this.#queue[count]).data.length;
    if (count === 0) return undefined;
    const offered = this.#queue;
    this.#queue = count === offered.length ? [] : offered.slice(count);
    if (count < offered.length) offered.length = count;
    return {
      data: offered.map(({ data }) => data),
      settle: (result) => {
        if (result === "accepted") this.#queuedBytes -= bytes;
        else this.#queue = [...offered, ...this.#queue];
      },
    };
  }

  /** Whether somebody on this member waits for the outcome of the request with this id. */
  isWaiting(id: bigint): boolean {
    return this.#waiters.has(id);
  }

  settle(id: bigint, outcome: Outcome): void {
    const waiter = this.#waiters.get(id);
    if (!waiter) return;
    this.#waiters.delete(id);
    this.#observe(waiter, true);
    waiter.resolve(outcome);
  }

  /** Nobody is served any more. */
  fail(fault: Fault): void {
    this.#end = fault;
    for (const waiter of this.#waiters.values()) waiter.reject(new DomainError(fault));
    this.#waiters = new ChurnMap();
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  #observe({ operation, deadlineMs }: Waiter<Outcome>, isApplied: boolean): void {
    const { durations, clock, timeoutMs } = this.#options;
    durations?.observe(operation, isApplied, clock.monotonicMs() - (deadlineMs - timeoutMs));
  }

  #refusal(operation: string): Fault | undefined {
    if (this.#end !== undefined) return this.#end;
    const isFull = this.#queue.length >= MAX_QUEUED_PROPOSALS || this.#queuedBytes >= MAX_QUEUED_BYTES;
    const { applyLag, prefersRevocations = false } = this.#options;
    const maxLag = prefersRevocations && operation === "LeaseRevoke" ? 2 * MAX_APPLY_LAG : MAX_APPLY_LAG;
    return isFull || applyLag() > maxLag ? "too-many-requests" : undefined;
  }

  /** Takes out of the queue what its asker has given up, or was or will be told to have timed out. */
  #giveUpUnwanted(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isWanted = (waiter: Waiter<Outcome>): boolean => waiter.deadlineMs > nowMs && !waiter.asker.isCancelled;
    if (this.#queue.every(isWanted)) return;
    for (const waiter of this.#queue) {
      if (isWanted(waiter)) continue;
      this.#queuedBytes -= waiter.data.length;
      this.#giveUp(waiter, waiter.asker.isCancelled ? "canceled" : this.#options.timeoutFault());
    }
    this.#queue = this.#queue.filter(isWanted);
  }

  /** Of what raft has taken the log may still decide; nobody waits for it. */
  #giveUpLate(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const waiter of this.#waiters.values()) {
      if (waiter.deadlineMs <= nowMs) this.#giveUp(waiter, this.#options.timeoutFault());
      else if (waiter.asker.isCancelled) this.#giveUp(waiter, "canceled");
    }
  }

  #giveUp(waiter: Waiter<Outcome>, fault: Fault): void {
    if (!this.#waiters.delete(waiter.id)) return;
    this.#tallies.failedProposals++;
    this.#observe(waiter, false);
    waiter.reject(new DomainError(fault));
  }

  /** One timer for all waiters: they all wait equally long, so the oldest come first in the map. */
  #armSweep(): void {
    this.#sweep ??= this.#options.clock.after(SWEEP_MS, () => {
      this.#sweep = undefined;
      this.#giveUpUnwanted();
      const before = this.#waiters.size;
      this.#giveUpLate();
      if (this.#waiters.size < before) this.#options.onGivenUp();
      if (this.#waiters.size > 0) this.#armSweep();
    });
  }
}
