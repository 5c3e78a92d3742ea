import { formatElapsed } from "./observation.ts";
import type { TimedMemberList } from "./member-list-poller.ts";

/** Between lists that are further apart a member may have learned unseen. */
const MAX_GAP_MS = 250;

/**
 * I2: at most one change of members is in flight. No list has two learners, and whoever votes was seen to learn before,
 * except the members that the first list had.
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
    const isClose = previous !== undefined && list.atMs - previous.atMs <= MAX_GAP_MS;
    for (const { id, peerUrl, isLearner } of isClose ? list.members : []) {
      if (!isLearner && !knownIds.has(id))
        violations.push(`${formatElapsed(list, lists[0])}: ${id} (${peerUrl}) votes and was never seen as a learner`);
    }
    for (const { id } of list.members) knownIds.add(id);
    previous = list;
  }
  return violations;
}
