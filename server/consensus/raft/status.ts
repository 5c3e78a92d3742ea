import type { Index, NodeId, Term } from "../../lib/base/ids.ts";
import type { Configuration } from "./configuration.ts";
import type { Progress, ProgressState } from "./progress.ts";

/** A member's role in its current term. */
export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

/** A member's status without the configuration and progress. It is cheap to create. */
export interface BasicStatus {
  readonly id: NodeId;
  readonly term: Term;
  readonly vote: NodeId;
  readonly leader: NodeId;
  readonly role: Role;
  readonly commit: Index;
  /** On the leader, the highest index that any member may have committed. Its entry may also never commit. */
  readonly possibleCommit: Index;
  readonly applied: Index;
  /** The target of the leadership transfer in progress, or 0 if there is none. */
  readonly leadTransferee: NodeId;
}

/** The leader's view of a follower. */
export interface ProgressStatus {
  readonly match: Index;
  readonly next: Index;
  readonly state: ProgressState;
  readonly isLearner: boolean;
  readonly isPaused: boolean;
  readonly isRecentlyActive: boolean;
  readonly pendingSnapshot: Index;
  readonly inflightMessages: number;
  readonly isInflightFull: boolean;
}

/** A member's full status. `progress` is empty except on the leader. */
export interface Status extends BasicStatus {
  readonly configuration: Configuration;
  readonly progress: ReadonlyMap<NodeId, ProgressStatus>;
}

/** Returns a copy of a follower's progress. */
export function progressStatus(progress: Progress): ProgressStatus {
  const { match, next, state, isLearner, isPaused, isRecentlyActive, pendingSnapshot, inflights } = progress;
  return {
    match,
    next,
    state,
    isLearner,
    isPaused,
    isRecentlyActive,
    pendingSnapshot,
    inflightMessages: inflights.count,
    isInflightFull: inflights.isFull,
  };
}
