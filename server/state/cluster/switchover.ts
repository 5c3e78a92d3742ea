import { DomainError } from "../../lib/base/domain-error.ts";
import { hexId, type NodeId } from "../../lib/base/ids.ts";
import { ConfChangeType, type ConfChangeSingle } from "../../lib/proto/raft-message.ts";
import type { Member } from "./member.ts";

/** A constant, because members with different limits would disagree about a change. */
export const MAX_STANDBY_MEMBERS = 7;

/** The role of a member's site. Both sites have voters while they are Switching. */
export type SiteRole = "Primary" | "Standby" | "Switching";

/** Returns the role of a member's site. A cluster without a standby is a primary. */
export function siteRole(members: readonly Member[], id: NodeId): SiteRole {
  if (members.some(({ isStandby, isLeaving }) => isStandby && isLeaving)) return "Switching";
  return members.some((member) => member.id === id && member.isStandby) ? "Standby" : "Primary";
}

/** Returns the parts of the joint change that promotes the standby's members and demotes the voters. */
export function switchoverChanges(members: readonly Member[]): readonly ConfChangeSingle[] {
  return members.map(({ id, isLearner }) => ({
    type: isLearner ? ConfChangeType.AddNode : ConfChangeType.AddLearnerNode,
    nodeId: id,
  }));
}

/**
 * Throws unless the switchover has a new number, and it swaps exactly the current members. A request that is delayed or
 * repeated therefore has no effect.
 */
export function checkSwitchover(
  { members, switchovers }: { readonly members: readonly Member[]; readonly switchovers: number },
  number: number,
  changes: readonly ConfChangeSingle[],
): void {
  if (number <= switchovers) throw standbyRefusal(`the switchover's number must be above ${String(switchovers)}`);
  if (!members.some(({ isStandby }) => isStandby)) throw standbyRefusal("the standby has no members: add them first");
  const changing = members.find(({ isLearner, isStandby, isLeaving }) => isLeaving ?? (isLearner && !isStandby));
  if (changing) throw standbyRefusal(`member ${hexId(changing.id)} is joining or leaving: wait until it has finished`);
  const isCurrent = switchoverChanges(members).every(
    ({ type, nodeId }, index) => changes[index]?.type === type && changes[index].nodeId === nodeId,
  );
  if (!isCurrent || changes.length !== members.length) throw standbyRefusal("the members have changed: try again");
}

/** Returns the error for a change to the standby that has had no effect. */
export function standbyRefusal(detail: string): DomainError {
  return new DomainError("standby-refused", { detail });
}
