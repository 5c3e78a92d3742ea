import { formatElapsed } from "./observation.ts";
import type { TimedMemberList } from "./member-list-poller.ts";

/** If two lists are further apart than this, a member's learner phase may have fallen between them. */
const MAX_GAP_MS = 250;

/**
 * Checks invariant I2: at most one membership change is in progress. No list may contain two learners. A new voter must
 * have been seen as a learner first. That rule is skipped for the first list, and for a list that arrived more than
 * `MAX_GAP_MS` after the previous list. Returns the violations.
 */
export function oneChangeAtATime(lists: readonly TimedMemberList[]): readonly string[] {
  const violations: string[] = [];
  const knownIds = new Set<string>();
  let previous: TimedMemberList | undefined;
  for (const list of lists) {
    const learners = list.members.filter(({ isLearner }) => isLearner);
    if (learners.length > 1)
      violations.push(
        `${formatElapsed(list, lists[0])}: ${learners.map(({ id }) => id).join(" and ")} learn at the same time`,
      );
    const isGapShort = previous !== undefined && list.atMs - previous.atMs <= MAX_GAP_MS;
    for (const { id, peerUrl, isLearner } of isGapShort ? list.members : []) {
      if (!isLearner && !knownIds.has(id))
        violations.push(`${formatElapsed(list, lists[0])}: ${id} (${peerUrl}) votes and was never seen as a learner`);
    }
    for (const { id } of list.members) knownIds.add(id);
    previous = list;
  }
  return violations;
}
