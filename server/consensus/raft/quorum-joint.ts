import type { Index, NodeId } from "../../lib/base/ids.ts";
import { majorityCommittedIndex, majorityVoteResult } from "./quorum-majority.ts";
import type { AckedIndex, MajorityConfig, VoteResult } from "./quorum-majority.ts";

/**
 * Two voter sets that must both reach a majority (Raft thesis 4.3). `outgoing` is empty unless a joint change is in
 * progress.
 */
export interface JointConfig {
  readonly incoming: MajorityConfig;
  readonly outgoing: MajorityConfig;
}

/** Returns the highest index that both majorities have acknowledged. */
export function jointCommittedIndex({ incoming, outgoing }: JointConfig, acked: AckedIndex): Index {
  const index = majorityCommittedIndex(incoming, acked);
  return outgoing.size === 0 ? index : Math.min(index, majorityCommittedIndex(outgoing, acked));
}

/** Returns the result of a joint vote. It is won if both voter sets grant it, and lost if either rejects it. */
export function jointVoteResult({ incoming, outgoing }: JointConfig, votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  const first = majorityVoteResult(incoming, votes);
  const second = majorityVoteResult(outgoing, votes);
  if (first === second) return first;
  return first === "lost" || second === "lost" ? "lost" : "pending";
}

/** Returns the union of the incoming and outgoing voters. */
export function jointVoters({ incoming, outgoing }: JointConfig): ReadonlySet<NodeId> {
  return outgoing.size === 0 ? incoming : new Set([...incoming, ...outgoing]);
}
