import type { NodeId, Term } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Entry, Message } from "../../lib/proto/raft-message.ts";
import type { StepResult } from "../raft/raw-node.ts";

/** The interval at which queued proposals are submitted to Raft again. */
const RETRY_MS = 10;
/**
 * The size limit of the queue. The proposal that exceeds the limit is the last one accepted. Later proposals are
 * dropped, as in etcd.
 */
const MAX_QUEUED_BYTES = 128 * 1024 * 1024;

export interface ForwardedProposalsOptions {
  readonly clock: Clock;
  /** Checks whether a proposal would enter the leader's log now, or be sent to the leader immediately. */
  readonly canPropose: (entries: readonly Entry[]) => boolean;
  /** Passes a message to Raft. */
  readonly step: (message: Message) => StepResult | undefined;
  /** Returns the current term if this member is the leader, and otherwise undefined. */
  readonly leaderTerm: () => Term | undefined;
  /**
   * Checks whether this process was paused long enough for another leader to be elected, and no quorum has confirmed
   * the leader since.
   */
  readonly mayHaveStaleLeader: () => boolean;
  /**
   * The longest time that a proposal stays queued. It is longer than a leadership transfer takes to complete or abort.
   */
  readonly maxWaitMs: number;
}

interface QueuedProposal {
  readonly message: Message;
  readonly sizeBytes: number;
  readonly deadlineMs: number;
  /** If set, the proposal may be submitted only while this member is the leader of this term. */
  readonly requiredTerm: Term | undefined;
}

/**
 * Queues proposals that followers have forwarded and that Raft cannot accept yet. A follower is not notified when its
 * leader drops a proposal, so without the queue the follower would wait for its whole timeout.
 *
 * A proposal stays queued during a leadership transfer, during another membership change, or while the log is full.
 * Raft then accepts it or forwards it to the new leader. If the proposal is bound to a term that has ended, Raft ignores
 * it, and the follower proposes it again.
 */
export class ForwardedProposals {
  readonly #options: ForwardedProposalsOptions;
  #queue: QueuedProposal[] = [];
  #queuedBytes = 0;
  #isRetryScheduled = false;

  constructor(options: ForwardedProposalsOptions) {
    this.#options = options;
  }

  submit(message: Message): void {
    if (!this.#trySubmit(message)) this.#enqueue(message, undefined);
  }

  /**
   * Queues a proposal that arrived while this leader's process was paused. The proposal is submitted once a quorum has
   * confirmed that this member is still the leader of the same term. It is dropped if the follower disconnects, which
   * is how a follower withdraws abandoned proposals.
   */
  submitAfterPause(message: Message): void {
    this.#enqueue(message, this.#options.leaderTerm());
  }

  onPeerDisconnected(from: NodeId): void {
    this.#retain(({ message, requiredTerm }) => requiredTerm === undefined || message.from !== from);
  }

  #enqueue(message: Message, requiredTerm: Term | undefined): void {
    if (this.#queuedBytes >= MAX_QUEUED_BYTES) return;
    const deadlineMs = this.#options.clock.monotonicMs() + this.#options.maxWaitMs;
    const sizeBytes = sizeOf(message.entries);
    this.#queue.push({ message, sizeBytes, deadlineMs, requiredTerm });
    this.#queuedBytes += sizeBytes;
    this.#scheduleRetry();
  }

  #scheduleRetry(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    this.#options.clock.after(RETRY_MS, () => {
      this.#isRetryScheduled = false;
      const { clock, leaderTerm, mayHaveStaleLeader } = this.#options;
      const nowMs = clock.monotonicMs();
      const term = leaderTerm();
      // Drop proposals that have expired or may predate a leader change, because their clients may have abandoned them.
      const isStillValid = ({ deadlineMs, requiredTerm }: QueuedProposal): boolean =>
        deadlineMs > nowMs && (requiredTerm === undefined ? !mayHaveStaleLeader() : requiredTerm === term);
      this.#retain((proposal) => isStillValid(proposal) && !this.#trySubmit(proposal.message));
      if (this.#queue.length > 0) this.#scheduleRetry();
    });
  }

  #retain(shouldKeep: (proposal: QueuedProposal) => boolean): void {
    if (this.#queue.length === 0) return;
    this.#queue = this.#queue.filter(shouldKeep);
    this.#queuedBytes = this.#queue.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  #trySubmit(message: Message): boolean {
    const { canPropose, step } = this.#options;
    return canPropose(message.entries) && step(message) !== "dropped";
  }
}

function sizeOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, { data }) => sum + (data?.length ?? 0), 0);
}
