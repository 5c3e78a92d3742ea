import type { ResponseConsumer } from "../../lib/memory/response-consumer.ts";
import { must } from "../../lib/base/assert.ts";
import { ChurnMap } from "../../lib/base/churn-map.ts";
import { DomainError, type Fault } from "../../lib/base/domain-error.ts";
import type { Term } from "../../lib/base/ids.ts";
import type { Redirection } from "../../lib/base/redirection.ts";
import { ConsensusStats } from "../../consensus/driver/consensus-stats.ts";
import { ROUGHLY, type Clock, type Timer } from "../../lib/ports/clock.ts";
import type { ProposalBatch, ProposalSource } from "../../lib/ports/log.ts";
import type { OperationDurations } from "./operation-durations.ts";

/**
 * New proposals are rejected while more committed entries than this are unapplied (etcd's
 * maxGapBetweenApplyAndCommitIndex).
 */
const MAX_APPLY_LAG = 5000;
/** How often waiting proposals are checked for timeouts and cancellation. */
const SWEEP_MS = 250;
/** The maximum number of proposals that may be queued while there is no leader or Raft's log is full. */
export const MAX_QUEUED_PROPOSALS = 20_000;
/** The limit on the total size of the queued proposals. The proposal that crosses the limit is still accepted. */
export const MAX_QUEUED_BYTES = 128 * 1024 * 1024;
/**
 * The limit on the size of one batch that is offered to Raft. The proposal that crosses the limit is the last in the
 * batch.
 */
const MAX_BATCH_BYTES = 16 * 1024 * 1024;

/**
 * The context of a request. Once the request is canceled, its caller has seen a failure, so no new work may start for
 * it.
 */
export interface RequestContext {
  readonly isCancelled: boolean;
  /** The consumer of the response, if the request came from a client. */
  readonly consumer?: ResponseConsumer | undefined;
  /** Whether the request is a leader's own work. Its grounds lapse with the term, so it is never proposed again. */
  readonly isLeaderWork?: boolean;
  /** Defined if the request proposes at most once, and its client tries another member when it is told to. */
  readonly redirection?: Redirection | undefined;
}

/** The context of the member's own work, which is never canceled. */
export const INTERNAL_CONTEXT: RequestContext = { isCancelled: false };
/** Like `INTERNAL_CONTEXT`, for a decision that this member has made as the leader. */
export const LEADER_WORK_CONTEXT: RequestContext = { isCancelled: false, isLeaderWork: true };

interface Waiter<Outcome> {
  readonly id: bigint;
  readonly operation: string;
  /** The encoded request, as the log entry will carry it. */
  readonly data: Uint8Array;
  readonly context: RequestContext;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: Error) => void;
  readonly deadlineMs: number;
  /**
   * The only term that the proposal's entry can have. `QUEUED` while it has no entry, and `UNKNOWN_TERM` if a snapshot
   * may hold its effect.
   */
  term: Term;
}

const QUEUED: Term = 0;
const UNKNOWN_TERM: Term = Number.MAX_SAFE_INTEGER;

export interface ProposalsOptions {
  readonly clock: Clock;
  readonly nextId: () => bigint;
  readonly maxRequestBytes: number;
  readonly timeoutMs: number;
  /** The commit index minus the applied index. */
  readonly applyLag: () => number;
  /**
   * Called when the queue becomes non-empty. Raft is offered the queue as one batch when the event-loop iteration ends.
   */
  readonly onQueued: () => void;
  /**
   * Called when a proposal that Raft has already accepted times out or is canceled, and no other accepted proposal is
   * awaited. Withdrawing it would also discard the others.
   */
  readonly onAbandoned: () => void;
  /** The fault for a proposal that timed out. It depends on whether the member has a leader. */
  readonly timeoutFault: () => Fault;
  /** Whether lease revocations are still accepted at up to twice the usual apply lag. */
  readonly prefersRevocations?: boolean;
  readonly durations?: OperationDurations | undefined;
  readonly stats?: ConsensusStats | undefined;
}

/**
 * Tracks this member's proposals. A proposal is queued until Raft accepts it, and then waits until its entry is
 * applied.
 *
 * This queue is the only place where a proposal waits before it is submitted to Raft, and a proposal is removed from
 * the queue at its deadline. A write that was reported as failed must not be submitted later, when it could overwrite
 * newer writes.
 *
 * A proposal returns to the queue only with proof that no log will ever commit it (see `onTermApplied`).
 */
export class Proposals<Outcome> implements ProposalSource {
  readonly #options: ProposalsOptions;
  #waiters = new ChurnMap<bigint, Waiter<Outcome>>();
  readonly #stats: ConsensusStats;
  #queue: Waiter<Outcome>[] = [];
  #queuedBytes = 0;
  #sweepTimer: Timer | undefined;
  /** The fault with which all proposals are rejected after `fail`. */
  #failure: Fault | undefined;

  constructor(options: ProposalsOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new ConsensusStats();
    this.#stats.pendingProposals = () => this.#waiters.size;
  }

  get pending(): number {
    return this.#waiters.size;
  }

  /**
   * Proposes the bytes that `encode` produces for a new request ID. Resolves with the outcome of applying the entry,
   * and rejects on a timeout. If the request is canceled while the proposal is queued, it is never submitted.
   */
  propose(
    encode: (id: bigint) => Uint8Array,
    context: RequestContext = INTERNAL_CONTEXT,
    operation = "unknown",
  ): Promise<Outcome> {
    const fault = this.#rejectionFault(operation);
    if (fault !== undefined) return Promise.reject(new DomainError(fault));
    const id = this.#options.nextId();
    const bytes = encode(id);
    if (bytes.length > this.#options.maxRequestBytes) return Promise.reject(new DomainError("request-too-large"));
    return new Promise<Outcome>((resolve, reject) => {
      const deadlineMs = this.#options.clock.monotonicMs() + this.#options.timeoutMs;
      const waiter = { id, operation, data: bytes, context, resolve, reject, deadlineMs, term: QUEUED };
      this.#waiters.set(id, waiter);
      this.#queue.push(waiter);
      this.#queuedBytes += bytes.length;
      // `#armSweep` checks for the timer too, but merely calling it allocates the context of its closure.
      if (!this.#sweepTimer) this.#armSweep();
      if (this.#queue.length === 1) this.#options.onQueued();
    });
  }

  get hasQueued(): boolean {
    return this.#queue.length > 0;
  }

  /**
   * Takes the next batch from the queue, in order and without expired or canceled proposals. If Raft drops the batch,
   * its proposals return to the front of the queue.
   */
  nextBatch(): ProposalBatch | undefined {
    this.#rejectStaleQueued();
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
      settle: (result, term) => {
        if (result === "accepted") {
          this.#queuedBytes -= bytes;
          for (const waiter of offered) waiter.term = term;
        } else this.#queue = [...offered, ...this.#queue];
      },
    };
  }

  /**
   * Queues the proposals of earlier terms again, with their IDs and deadlines. Call it when the first entry of a term
   * is applied. Terms never decrease along a log, so every committed entry of an earlier term has been applied and has
   * settled its proposal. Nothing else proves a loss: not a timeout, a new leader or a truncated log.
   */
  onTermApplied(term: Term): void {
    const lost: Waiter<Outcome>[] = [];
    for (const waiter of this.#waiters.values()) {
      if (waiter.term === QUEUED || waiter.term >= term || waiter.context.isLeaderWork === true) continue;
      waiter.term = QUEUED;
      this.#queuedBytes += waiter.data.length;
      lost.push(waiter);
    }
    if (lost.length === 0) return;
    this.#stats.repeatedProposals += lost.length;
    this.#queue = [...lost, ...this.#queue];
    this.#options.onQueued();
  }

  /** Records that a snapshot has replaced the state. It may hold the effect of any proposal that has left the queue. */
  onSnapshotInstalled(): void {
    for (const waiter of this.#waiters.values()) if (waiter.term !== QUEUED) waiter.term = UNKNOWN_TERM;
  }

  /** Whether a request on this member is waiting for the outcome of the entry with this ID. */
  hasWaiter(id: bigint): boolean {
    return this.#waiters.has(id);
  }

  settle(id: bigint, outcome: Outcome): void {
    const waiter = this.#waiters.get(id);
    if (!waiter) return;
    this.#waiters.delete(id);
    this.#recordDuration(waiter, true);
    waiter.resolve(outcome);
  }

  /**
   * Rejects the queued proposals whose clients will try another member. A proposal that has left the queue may be
   * committed, so it stays until it is applied, is proven lost or times out.
   */
  redirect(): void {
    this.#queue = this.#queue.filter((waiter) => {
      const { redirection } = waiter.context;
      if (!redirection) return true;
      this.#queuedBytes -= waiter.data.length;
      this.#waiters.delete(waiter.id);
      waiter.reject(redirection.refuse());
      return false;
    });
  }

  /** Rejects all pending and future proposals with the fault. */
  fail(fault: Fault): void {
    this.#failure = fault;
    for (const waiter of this.#waiters.values()) waiter.reject(new DomainError(fault));
    this.#waiters = new ChurnMap();
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#sweepTimer?.cancel();
    this.#sweepTimer = undefined;
  }

  #recordDuration({ operation, deadlineMs }: Waiter<Outcome>, isApplied: boolean): void {
    const { durations, clock, timeoutMs } = this.#options;
    durations?.observe(operation, isApplied, clock.monotonicMs() - (deadlineMs - timeoutMs));
  }

  #rejectionFault(operation: string): Fault | undefined {
    if (this.#failure !== undefined) return this.#failure;
    const isFull = this.#queue.length >= MAX_QUEUED_PROPOSALS || this.#queuedBytes >= MAX_QUEUED_BYTES;
    const { applyLag, prefersRevocations = false } = this.#options;
    const maxLag = prefersRevocations && operation === "LeaseRevoke" ? 2 * MAX_APPLY_LAG : MAX_APPLY_LAG;
    return isFull || applyLag() > maxLag ? "too-many-requests" : undefined;
  }

  /** Removes the proposals that are canceled or past their deadline from the queue, and rejects them. */
  #rejectStaleQueued(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isLive = (waiter: Waiter<Outcome>): boolean => waiter.deadlineMs > nowMs && !waiter.context.isCancelled;
    if (this.#queue.every(isLive)) return;
    for (const waiter of this.#queue) {
      if (isLive(waiter)) continue;
      this.#queuedBytes -= waiter.data.length;
      this.#reject(waiter, waiter.context.isCancelled ? "canceled" : this.#options.timeoutFault());
    }
    this.#queue = this.#queue.filter(isLive);
  }

  /** Rejects expired and canceled proposals that Raft has already accepted. Their entries may still commit. */
  #rejectStaleAccepted(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const waiter of this.#waiters.values()) {
      if (waiter.deadlineMs <= nowMs) this.#reject(waiter, this.#options.timeoutFault());
      else if (waiter.context.isCancelled) this.#reject(waiter, "canceled");
    }
  }

  #reject(waiter: Waiter<Outcome>, fault: Fault): void {
    if (!this.#waiters.delete(waiter.id)) return;
    this.#stats.failedProposals++;
    this.#recordDuration(waiter, false);
    waiter.reject(new DomainError(fault));
  }

  /**
   * Starts the timer that rejects expired and canceled proposals. One timer serves all waiters. They have the same
   * timeout, so the map is ordered by deadline.
   */
  #armSweep(): void {
    this.#sweepTimer ??= this.#options.clock.after(SWEEP_MS, this.#sweep, ROUGHLY);
  }

  readonly #sweep = (): void => {
    this.#sweepTimer = undefined;
    this.#rejectStaleQueued();
    const countBefore = this.#waiters.size;
    this.#rejectStaleAccepted();
    const isAnyAwaited = this.#waiters.size > this.#queue.length;
    if (this.#waiters.size < countBefore && !isAnyAwaited) this.#options.onAbandoned();
    if (this.#waiters.size > 0) this.#armSweep();
  };
}
