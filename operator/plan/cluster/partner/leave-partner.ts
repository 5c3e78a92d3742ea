import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import { divergedPod } from "./site-members.ts";

/** How long a deleted standby waits for a quorum that can remove its members. */
const LEAVE_LIMIT_MS = 60_000;

/** Removes a standby's members before its deletion, and holds up the deletion of a primary that has a standby. */
export function leaveBeforeDeletion(observation: Observation): Decision | undefined {
  const { partner, members, cluster, nowMs, recorded } = observation;
  if (!partner || !cluster.deletion || cluster.deletion.isOrphaning === true) return undefined;
  const hasBegun = recorded.operation?.type === "Delete";
  if (hasBegun || recorded.clusterId === undefined || divergedPod(observation)) return undefined;
  if (partner.role === "Standby") {
    const member = members?.find(({ ordinal }) => ordinal !== undefined);
    const message = `leaving the cluster of ${partner.name}`;
    if (member) return act({ kind: "RemoveMember", memberId: member.id, ordinal: member.ordinal }, "Deleting", message);
    const isWaiting = !members && nowMs - cluster.deletion.startedMs < LEAVE_LIMIT_MS;
    return isWaiting ? wait("Deleting", message, RETRY_MS.pod) : undefined;
  }
  if (!partner.isRequested || (members && partner.pods.every(({ memberId }) => memberId === undefined)))
    return undefined;
  const remedy = `switch over to ${partner.name}, delete it, or remove spec.partner`;
  return wait("StandbyBlocked", `the deletion waits, because the standby needs these members: ${remedy}`, RETRY_MS.pod);
}

/** Removes the members of a standby that the spec has lost. The rollout comes first, so that they cannot rejoin. */
export function dropStandby({ partner }: Observation): Decision | undefined {
  const pod = partner?.isRequested === false ? partner.pods.find(({ memberId }) => memberId !== undefined) : undefined;
  if (pod?.memberId === undefined) return undefined;
  const message = `removing ${pod.name}, because spec.partner is not set`;
  return act({ kind: "RemoveMember", memberId: pod.memberId, ordinal: undefined }, "ScalingDown", message);
}
