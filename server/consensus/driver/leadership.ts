import { NO_NODE, type NodeId, type Term } from "../../lib/base/ids.ts";
import type { LeaderConfirmation } from "./leader-confirmation.ts";
import type { PauseDetector } from "./pause-detector.ts";

/** The request context of work that only a leader may do. */
export interface LeaderWorkContext {
  readonly isLeaderWork: true;
  readonly isCancelled: boolean;
}

/**
 * The owner of this member's view of the leader. The Ready loop updates it, and other components read it or
 * listen to it. Status reports, and code that acts on Raft directly, read Raft's own status instead.
 */
export class Leadership {
  readonly pauses: PauseDetector;
  readonly confirmation: LeaderConfirmation;
  #leader: NodeId = NO_NODE;
  #isLeader = false;
  #lastKnown: { readonly leader: NodeId; readonly term: Term } | undefined;
  #appliedTerm: Term = 0;
  #leaderChanges = 0;
  /** The monotonic time since which there has been no leader, or undefined while there is one. */
  #leaderlessSinceMs: number | undefined;
  readonly #changeListeners = new Set<(previous: NodeId) => void>();
  readonly #confirmedListeners: ((pausedSinceMs: number | undefined) => void)[] = [];

  constructor(pauses: PauseDetector, confirmation: LeaderConfirmation) {
    this.pauses = pauses;
    this.confirmation = confirmation;
    // This member could not have detected a new leader during a pause.
    pauses.onPause(({ monotonicMs }) => {
      if (this.#leaderlessSinceMs !== undefined) this.#leaderlessSinceMs += monotonicMs;
    });
    confirmation.onRecovered((sinceMs) => this.#notifyIfConfirmed(sinceMs));
  }

  get leader(): NodeId {
    return this.#leader;
  }

  get isLeader(): boolean {
    return this.#isLeader;
  }

  /** The current or the last leader, and its term. Undefined until this process has had a leader. */
  get lastKnown(): { readonly leader: NodeId; readonly term: Term } | undefined {
    return this.#lastKnown;
  }

  /**
   * Whether this member is the leader, and may do timed work such as lease expiry. It has applied the first entry of its
   * term, and with it every entry of its predecessors that will ever commit. No confirmation is overdue.
   */
  get isConfirmedLeader(): boolean {
    return this.#isLeader && this.#appliedTerm === this.#lastKnown?.term && !this.confirmation.isOverdue;
  }

  /**
   * Returns the context for a decision that this member makes now as the leader. It counts as canceled unless this
   * member is the confirmed leader of the same term, so that such work does not start.
   */
  get context(): LeaderWorkContext {
    const term = this.#lastKnown?.term;
    const isValid = (): boolean => this.isConfirmedLeader && this.#lastKnown?.term === term;
    return {
      isLeaderWork: true,
      get isCancelled() {
        return !isValid();
      },
    };
  }

  /** The number of leader changes that this member has seen. */
  get leaderChanges(): number {
    return this.#leaderChanges;
  }

  get leaderlessSinceMs(): number | undefined {
    this.pauses.check();
    return this.#leaderlessSinceMs;
  }

  /** Registers a listener for every change or loss of the leader. Returns a function that unregisters it. */
  onChange(listener: (previous: NodeId) => void): () => void {
    this.#changeListeners.add(listener);
    return () => this.#changeListeners.delete(listener);
  }

  /** Registers a listener for `isConfirmedLeader` becoming true. After a pause, it receives the start of that pause. */
  onConfirmed(listener: (pausedSinceMs: number | undefined) => void): void {
    this.#confirmedListeners.push(listener);
  }

  update(leader: NodeId, isLeader: boolean, nowMs: number, term: Term): void {
    if (leader !== NO_NODE) this.#lastKnown = { leader, term };
    if (leader === this.#leader && isLeader === this.#isLeader) return;
    const previous = this.#leader;
    this.#leader = leader;
    this.#isLeader = isLeader;
    if (leader === NO_NODE) this.#leaderlessSinceMs ??= nowMs;
    else {
      this.#leaderlessSinceMs = undefined;
      this.#leaderChanges++;
      this.confirmation.onLeaderChanged();
    }
    for (const listener of this.#changeListeners) listener(previous);
  }

  /** Call it when the first entry of a term has been applied. */
  onTermApplied(term: Term): void {
    this.#appliedTerm = term;
    this.#notifyIfConfirmed(undefined);
  }

  #notifyIfConfirmed(pausedSinceMs: number | undefined): void {
    if (this.isConfirmedLeader) for (const listener of this.#confirmedListeners) listener(pausedSinceMs);
  }
}
