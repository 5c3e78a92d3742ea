import { NO_NODE, type NodeId } from "../base/ids.ts";
import type { PauseDetector } from "../consensus/pause-detector.ts";
import type { RequestContext } from "./proposals.ts";

/** The default for tests: a pause detector that never detects a pause. */
const ALWAYS_CONFIRMED: Pick<PauseDetector, "isLeaderConfirmed" | "check"> = {
  isLeaderConfirmed: true,
  check: () => undefined,
};

/** Tracks the leader as this member sees it, and notifies listeners of changes. */
export class Leadership {
  /**
   * The request context for work that only the leader may do. The context counts as canceled whenever this member is
   * not the confirmed leader, so that such work does not start.
   */
  readonly context: RequestContext;
  readonly #pauseDetector: Pick<PauseDetector, "isLeaderConfirmed" | "check">;
  #leader: NodeId = NO_NODE;
  #isLeader = false;
  #leaderChanges = 0;
  readonly #listeners = new Set<() => void>();
  /** The monotonic time since which there has been no leader, or undefined while there is one. */
  #leaderlessSinceMs: number | undefined;

  constructor(pauseDetector = ALWAYS_CONFIRMED) {
    this.#pauseDetector = pauseDetector;
    const isConfirmedLeader = (): boolean => this.isConfirmedLeader;
    this.context = {
      isLeaderWork: true,
      get isCancelled() {
        return !isConfirmedLeader();
      },
    };
  }

  get leader(): NodeId {
    return this.#leader;
  }

  get isLeader(): boolean {
    return this.#isLeader;
  }

  /**
   * Whether this member is the leader, and a quorum has confirmed its leadership since its election and since its last
   * process pause. A leader does timed work (lease expiry, compaction, checks) only while this is true.
   */
  get isConfirmedLeader(): boolean {
    return this.#isLeader && this.#pauseDetector.isLeaderConfirmed;
  }

  /** The number of leader changes that this member has seen. */
  get leaderChanges(): number {
    return this.#leaderChanges;
  }

  get leaderlessSinceMs(): number | undefined {
    this.#pauseDetector.check();
    return this.#leaderlessSinceMs;
  }

  /**
   * Registers a listener for every change of the leader or of this member's role. Returns a function that unregisters
   * it.
   */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Excludes a process pause from the time without a leader, because this member could not have detected a new leader
   * during the pause.
   */
  afterPause(pausedMs: number): void {
    if (this.#leaderlessSinceMs !== undefined) this.#leaderlessSinceMs += pausedMs;
  }

  update(leader: NodeId, isLeader: boolean, nowMs: number): void {
    if (leader === this.#leader && isLeader === this.#isLeader) return;
    if (leader !== NO_NODE && leader !== this.#leader) this.#leaderChanges++;
    if (leader === NO_NODE) this.#leaderlessSinceMs ??= nowMs;
    else this.#leaderlessSinceMs = undefined;
    this.#leader = leader;
    this.#isLeader = isLeader;
    for (const listener of this.#listeners) listener();
  }
}
