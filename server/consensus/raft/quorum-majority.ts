import type { Index, NodeId } from "../../lib/base/ids.ts";
import { must } from "../../lib/base/assert.ts";

/** Members that decide by majority. */
export type MajorityConfig = ReadonlySet<NodeId>;

/** The result of a vote. It is pending as long as the missing votes can still change the outcome. */
export type VoteResult = "pending" | "lost" | "won";

/** Returns the last index that a voter has acknowledged, or undefined if there is none. */
export type AckedIndex = (id: NodeId) => Index | undefined;

/**
 * Returns the highest index that a majority of voters has acknowledged. An empty voter set returns infinity, so that
 * one half of a joint configuration may be empty.
 */
export function majorityCommittedIndex(voters: MajorityConfig, acked: AckedIndex): Index {
  if (voters.size === 0) return Infinity;
  const descending: Index[] = [];
  for (const id of voters) insertDescending(descending, acked(id) ?? 0);
  return must(descending[Math.floor(voters.size / 2)]);
}

/** Inserts an index in descending order. Insertion sort is faster than a general sort for a cluster's few voters. */
function insertDescending(indexes: Index[], index: Index): void {
  let position = indexes.length;
  indexes.push(index);
  for (; position > 0; position--) {
    const previousValue = must(indexes[position - 1]);
    if (previousValue >= index) break;
    indexes[position] = previousValue;
  }
  indexes[position] = index;
}

/** Counts the votes. An empty voter set always wins. */
export function majorityVoteResult(voters: MajorityConfig, votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  if (voters.size === 0) return "won";
  let granted = 0;
  let missing = 0;
  for (const id of voters) {
    const vote = votes.get(id);
    if (vote === undefined) missing++;
    else if (vote) granted++;
  }
  const quorum = Math.floor(voters.size / 2) + 1;
  if (granted >= quorum) return "won";
  return granted + missing >= quorum ? "pending" : "lost";
}
