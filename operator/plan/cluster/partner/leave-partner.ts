import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait, isPassive } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import { hasDiverged } from "./site-members.ts";

/** How long a deleted standby waits for a quorum that can remove its members. */
const LEAVE_LIMIT_MS = 60_000;

/** Checks whether the cluster's deletion proceeds. A primary keeps serving, and being repaired, while its standby needs it. */
export function isDeleting(observation: Observation): boolean {
  const { cluster, partner, statefulSet } = observation;
  if (!cluster.deletion) return false;
  if (!partner || partner.role === "Standby" || !isStillPaired(observation)) return true;
  const hasStandby = partner.pods.some(({ memberId, running }) => memberId !== undefined || running !== undefined);
  // Kubernetes stops the pods anyway in a foreground deletion, and with the namespace.
  return !hasStandby || !partner.isRequested || !statefulSet || cluster.deletion.isForeground === true;
}

/** Says why a primary's deletion waits, unless `decision` has a step to execute. */
export function reportHeldDeletion(observation: Observation, decision: Decision): Decision {
  const { cluster, partner } = observation;
  if (!cluster.deletion || !partner || isDeleting(observation) || !isPassive(decision)) return decision;
  const remedy = `switch over to ${partner.name}, or remove spec.partner`;
  const message = `the deletion waits, because the standby needs these members: ${remedy}; ${decision.message}`;
  return { ...decision, reason: "StandbyBlocked", message };
}

/** Removes a standby's members before its deletion. */
export function leaveBeforeDeletion(observation: Observation): Decision | undefined {
  const {
    cluster: { deletion },
    partner,
    members,
    nowMs,
  } = observation;
  if (!deletion || partner?.role !== "Standby" || !isStillPaired(observation)) return undefined;
  const [member] = members ?? [];
  const message = `leaving the cluster of ${partner.name}`;
  if (member) return act({ kind: "RemoveMember", memberId: member.id, ordinal: member.ordinal }, "Deleting", message);
  const isWaiting = !members && nowMs - deletion.startedMs < LEAVE_LIMIT_MS;
  return isWaiting ? wait("Deleting", message, RETRY_MS.pod) : undefined;
}

/** Checks whether a deleted site shares its cluster with the partner, and has not begun to remove its pods or volumes. */
function isStillPaired(observation: Observation): boolean {
  const { cluster, recorded } = observation;
  if (cluster.deletion?.isOrphaning === true || recorded.operation?.type === "Delete") return false;
  return recorded.clusterId !== undefined && !hasDiverged(observation);
}

/** Removes the members of a standby that the spec has lost. The rollout comes first, so that they cannot rejoin. */
export function dropStandby({ partner }: Observation): Decision | undefined {
  const pod = partner?.isRequested === false ? partner.pods.find(({ memberId }) => memberId !== undefined) : undefined;
  if (pod?.memberId === undefined) return undefined;
  const message = `removing ${pod.name}, because spec.partner is not set`;
  return act({ kind: "RemoveMember", memberId: pod.memberId, ordinal: undefined }, "ScalingDown", message);
}
