import { NO_NODE, type NodeId } from "../base/ids.ts";
import type { PauseDetector } from "../consensus/pause-detector.ts";
import type { RequestContext } from "./proposals.ts";

/** For tests: nothing was missed. */
const ALWAYS_CURRENT: Pick<PauseDetector, "isCurrent" | "check"> = { isCurrent: true, check: () => undefined };

/** Who leads, as this member sees it, and who wants to know when that changes. */
export class Leadership {
  /** Asks for what is a leader's to do: it is not begun once another member may lead. */
  readonly context: RequestContext;
  readonly #pauseDetector: Pick<PauseDetector, "isCurrent" | "check">;
  #leader: NodeId = NO_NODE;
  #isLeader = false;
  #changes = 0;
  readonly #listeners = new Set<() => void>();
  /** Monotonic ms since when there is no leader; undefined while there is one. */
  #leaderlessSinceMs: number | undefined;

  constructor(pauseDetector = ALWAYS_CURRENT) {
    this.#pauseDetector = pauseDetector;
    const isConfirmedLeader = (): boolean => this.isConfirmedLeader;
    this.context = {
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
   * Whether this member leads and the cluster has confirmed it since it came to office, and since it last stood still. What
   * a leader does because it is due (expiry, compaction, checks) it does only then.
   */
  get isConfirmedLeader(): boolean {
    return this.#isLeader && this.#pauseDetector.isCurrent;
  }

  /** How many leaders this member has seen. */
  get changes(): number {
    return this.#changes;
  }

  get leaderlessSinceMs(): number | undefined {
    this.#pauseDetector.check();
    return this.#leaderlessSinceMs;
  }

  /** Runs at every change of leader or of this member's own role, until it is taken back. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** This member could not have heard of a leader for so long: that time does not count. */
  afterPause(pausedMs: number): void {
    if (this.#leaderlessSinceMs !== undefined) this.#leaderlessSinceMs += pausedMs;
  }

  update(leader: NodeId, isLeader: boolean, nowMs: number): void {
    if (leader === this.#leader && isLeader === this.#isLeader) return;
    if (leader !== NO_NODE && leader !== this.#leader) this.#changes++;
    if (leader === NO_NODE) this.#leaderlessSinceMs ??= nowMs;
    else this.#leaderlessSinceMs = undefined;
    this.#leader = leader;
    this.#isLeader = isLeader;
    for (const listener of this.#listeners) listener();
  }
}
