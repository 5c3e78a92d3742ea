import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import { hasDiverged } from "./site-members.ts";

/** How long a deleted standby waits for a quorum that can remove its members. */
const LEAVE_LIMIT_MS = 60_000;

/**
 * Removes a standby's members before its deletion, and holds up the deletion of a primary that has a standby. Such a
 * primary still serves, so `planLiving` keeps repairing it.
 */
export function leaveBeforeDeletion(
  observation: Observation,
  planLiving: (observation: Observation) => Decision,
): Decision | undefined {
  const { partner, members, nowMs, recorded, statefulSet } = observation;
  const { deletion, ...cluster } = observation.cluster;
  if (!partner || !deletion || deletion.isOrphaning === true) return undefined;
  const hasBegun = recorded.operation?.type === "Delete";
  if (hasBegun || recorded.clusterId === undefined || hasDiverged(observation)) return undefined;
  if (partner.role === "Standby") {
    const [member] = members ?? [];
    const message = `leaving the cluster of ${partner.name}`;
    if (member) return act({ kind: "RemoveMember", memberId: member.id, ordinal: member.ordinal }, "Deleting", message);
    const isWaiting = !members && nowMs - deletion.startedMs < LEAVE_LIMIT_MS;
    return isWaiting ? wait("Deleting", message, RETRY_MS.pod) : undefined;
  }
  const hasStandby = partner.pods.some(({ memberId, running }) => memberId !== undefined || running !== undefined);
  // Kubernetes stops the pods anyway in a foreground deletion, and with the namespace.
  if (!hasStandby || !partner.isRequested || !statefulSet || deletion.isForeground) return undefined;
  const decision = planLiving({ ...observation, cluster });
  if (decision.step.kind !== "None" && decision.step.kind !== "Wait") return decision;
  const remedy = `switch over to ${partner.name}, or remove spec.partner`;
  const message = `the deletion waits, because the standby needs these members: ${remedy}; ${decision.message}`;
  return { ...decision, reason: "StandbyBlocked", message };
}

/** Removes the members of a standby that the spec has lost. The rollout comes first, so that they cannot rejoin. */
export function dropStandby({ partner }: Observation): Decision | undefined {
  const pod = partner?.isRequested === false ? partner.pods.find(({ memberId }) => memberId !== undefined) : undefined;
  if (pod?.memberId === undefined) return undefined;
  const message = `removing ${pod.name}, because spec.partner is not set`;
  return act({ kind: "RemoveMember", memberId: pod.memberId, ordinal: undefined }, "ScalingDown", message);
}
