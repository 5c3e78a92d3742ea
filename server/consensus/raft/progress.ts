import { assert, unreachable } from "../../lib/base/assert.ts";
import type { Index } from "../../lib/base/ids.ts";
import type { Inflights } from "./inflights.ts";

/**
 * How the leader replicates to a follower. "probe" searches for the index at which the logs match, with one message per
 * heartbeat. "replicate" streams entries optimistically. "snapshot" waits until a snapshot has arrived.
 */
export type ProgressState = "probe" | "replicate" | "snapshot";

/** The initial values of a Progress. */
export interface ProgressInit {
  readonly match: Index;
  readonly next: Index;
  readonly isLearner: boolean;
  readonly isRecentlyActive: boolean;
  readonly inflights: Inflights;
}

/** The leader's view of a follower. Invariant: match < next. */
export class Progress {
  /** The highest index at which the follower's log is known to match the leader's. */
  match: Index;
  /** The next entry to send; those between match and next are in flight. */
  next: Index;
  state: ProgressState = "probe";
  /** Index of the snapshot that was sent; 0 unless the state is "snapshot". */
  pendingSnapshot: Index = 0;
  /** Whether the follower has responded since the last quorum check. Always true for the leader itself. */
  isRecentlyActive: boolean;
  /**
   * Whether appends are paused until the next heartbeat response, because a probe is in flight or the window is full.
   */
  isFlowPaused = false;
  isLearner: boolean;
  /** The highest index that was announced since the state last changed. */
  announced: Index = 0;
  readonly inflights: Inflights;
  /** Highest commit index that was sent. */
  #sentCommit: Index = 0;

  constructor(initial: ProgressInit) {
    this.match = initial.match;
    this.next = initial.next;
    this.isLearner = initial.isLearner;
    this.isRecentlyActive = initial.isRecentlyActive;
    this.inflights = initial.inflights;
  }

  /**
   * Returns a copy for a configuration change that may be rejected. It shares `inflights`, which a rejected copy never
   * uses.
   */
  clone(): Progress {
    const copy = new Progress(this);
    copy.state = this.state;
    copy.pendingSnapshot = this.pendingSnapshot;
    copy.isFlowPaused = this.isFlowPaused;
    copy.announced = this.announced;
    copy.#sentCommit = this.#sentCommit;
    return copy;
  }

  /** Whether appends to this follower are paused. */
  get isPaused(): boolean {
    return this.state === "snapshot" || this.isFlowPaused;
  }

  /** Probes from after the last match or, if larger, after the snapshot that the follower has received. */
  becomeProbe(): void {
    const afterSnapshot = this.state === "snapshot" ? this.pendingSnapshot + 1 : 0;
    this.#reset("probe");
    this.next = Math.max(this.match + 1, afterSnapshot);
    this.#regressCommit();
  }

  /** Discards all knowledge of the follower's log and returns to probing. */
  resetToUnknown(): void {
    this.match = 0;
    this.#reset("probe");
    this.next = 1;
    this.#sentCommit = 0;
  }

  /** Streams from after the last match. */
  becomeReplicate(): void {
    this.#reset("replicate");
    this.next = this.match + 1;
  }

  /** Waits for the snapshot at the given index. */
  becomeSnapshot(index: Index): void {
    this.#reset("snapshot");
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.#sentCommit = index;
  }

  /** Records a sent append message with `count` entries and `bytes` of payload. */
  sentEntries(count: number, bytes: number): void {
    switch (this.state) {
      case "replicate":
        if (count > 0) {
          this.next += count;
          this.inflights.add(this.next - 1, bytes);
        }
        this.isFlowPaused = this.inflights.isFull;
        break;
      case "probe":
        if (count > 0) this.isFlowPaused = true;
        break;
      case "snapshot":
        assert(false, "no append is sent to a follower that waits for a snapshot");
        break;
      default:
        unreachable(this.state);
    }
  }

  /** Whether sending this commit index could advance the follower's. */
  canBumpCommit(index: Index): boolean {
    return index > this.#sentCommit && this.#sentCommit < this.next - 1;
  }

  /** Records a commit index that was sent. */
  sentCommit(index: Index): void {
    this.#sentCommit = index;
  }

  /** Handles an acknowledgment. Returns false if it is stale. */
  maybeUpdate(acked: Index): boolean {
    if (acked <= this.match) return false;
    this.match = acked;
    this.next = Math.max(this.next, acked + 1);
    this.isFlowPaused = false;
    return true;
  }

  /**
   * Handles the rejection of the append that follows index `rejected`, using the follower's hint. Returns false if the
   * rejection is stale.
   */
  maybeDecreaseTo(rejected: Index, matchHint: Index): boolean {
    if (this.state === "replicate") {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
      this.#regressCommit();
      return true;
    }
    // Outside the "replicate" state only one append is in flight, so any other rejection is late or a duplicate.
    if (this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, matchHint + 1), this.match + 1);
    this.#regressCommit();
    this.isFlowPaused = false;
    return true;
  }

  #reset(state: ProgressState): void {
    this.isFlowPaused = false;
    this.pendingSnapshot = 0;
    this.announced = 0;
    this.state = state;
    this.inflights.reset();
  }

  #regressCommit(): void {
    this.#sentCommit = Math.min(this.#sentCommit, this.next - 1);
  }
}
