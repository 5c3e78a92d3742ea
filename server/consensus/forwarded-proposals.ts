import type { NodeId, Term } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import type { Entry, Message } from "../proto/raft-message.ts";
import type { StepResult } from "../raft/raw-node.ts";

/** How often those that wait are offered to raft again. */
const RETRY_MS = 10;
/** Bytes that may wait. The proposal that exceeds them is the last one taken; those that follow are lost, as with etcd. */
const MAX_WAITING_BYTES = 128 * 1024 * 1024;

export interface ForwardedProposalsOptions {
  readonly clock: Clock;
  /** Whether what raft takes now goes into the leader's log, or at once on its way there. */
  readonly canPropose: (entries: readonly Entry[]) => boolean;
  /** Gives a message to raft. */
  readonly step: (message: Message) => StepResult | undefined;
  /** The term in which this member leads; undefined: it does not. */
  readonly leaderTerm: () => Term | undefined;
  /** Whether this member has stood still for so long that another one may lead, and has not heard from the cluster since. */
  readonly mayBeReplaced: () => boolean;
  /** How long one may wait: longer than it takes to hand leadership over, or to give that up. */
  readonly maxWaitMs: number;
}

interface QueuedProposal {
  readonly message: Message;
  readonly sizeBytes: number;
  readonly deadlineMs: number;
  /** It must not go to another leader than this member in this term. */
  readonly requiredTerm: Term | undefined;
}

/**
 * What followers propose here. Nobody tells a follower that its leader did not take a proposal, so it would wait for its
 * whole timeout. Here it waits instead, while leadership is handed over, another membership change is under way, or the log
 * has no room: then raft takes it, or passes it on to the new leader.
 */
export class ForwardedProposals {
  readonly #options: ForwardedProposalsOptions;
  #waiting: QueuedProposal[] = [];
  #waitingBytes = 0;
  #willRetry = false;

  constructor(options: ForwardedProposalsOptions) {
    this.#options = options;
  }

  submit(message: Message): void {
    if (!this.#offer(message)) this.#enqueue(message, undefined);
  }

  /**
   * Takes what came while this leader stood still. It is proposed once the cluster has confirmed that nobody has led since, and
   * unless the follower hangs up: that is how it takes back what was given up.
   */
  submitAfterPause(message: Message): void {
    this.#enqueue(message, this.#options.leaderTerm());
  }

  onPeerDisconnected(from: NodeId): void {
    this.#retain(({ message, requiredTerm }) => requiredTerm === undefined || message.from !== from);
  }

  #enqueue(message: Message, requiredTerm: Term | undefined): void {
    if (this.#waitingBytes >= MAX_WAITING_BYTES) return;
    const deadlineMs = this.#options.clock.monotonicMs() + this.#options.maxWaitMs;
    const sizeBytes = sizeOf(message.entries);
    this.#waiting.push({ message, sizeBytes, deadlineMs, requiredTerm });
    this.#waitingBytes += sizeBytes;
    this.#scheduleRetry();
  }

  #scheduleRetry(): void {
    if (this.#willRetry) return;
    this.#willRetry = true;
    this.#options.clock.after(RETRY_MS, () => {
      this.#willRetry = false;
      const { clock, leaderTerm, mayBeReplaced } = this.#options;
      const nowMs = clock.monotonicMs();
      const term = leaderTerm();
      // Whoever asked for an older one may have given it up.
      const isWanted = ({ deadlineMs, requiredTerm }: QueuedProposal): boolean =>
        deadlineMs > nowMs && (requiredTerm === undefined ? !mayBeReplaced() : requiredTerm === term);
      this.#retain((waiting) => isWanted(waiting) && !this.#offer(waiting.message));
      if (this.#waiting.length > 0) this.#scheduleRetry();
    });
  }

  #retain(shouldKeep: (waiting: QueuedProposal) => boolean): void {
    if (this.#waiting.length === 0) return;
    this.#waiting = this.#waiting.filter(shouldKeep);
    this.#waitingBytes = this.#waiting.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  #offer(message: Message): boolean {
    const { canPropose, step } = this.#options;
    return canPropose(message.entries) && step(message) !== "dropped";
  }
}

function sizeOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, { data }) => sum + (data?.length ?? 0), 0);
}
