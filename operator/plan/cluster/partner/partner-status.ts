import type { PartnerStatus } from "../../../types/cluster-spec/partner-schema.ts";
import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { RunningMember } from "../../../types/cluster/running-member.ts";
import { timestamp, type ConditionUpdate } from "../../../types/condition.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";
import { isOutOfReach, unhealthyPodMessage } from "../member-pod.ts";
import { hasServingQuorum } from "../quorum.ts";
import { missingUsers, usersCondition } from "./missing-users.ts";
import { dependsOnPartner, isPaired, partnerPrimary, type Partner } from "./observed-partner.ts";
import { possibleConditions } from "./possible-conditions.ts";
import { hasDiverged, isLevel, membersByRole, partnerProblem, switchoverCount } from "./site-members.ts";

type Update = ConditionUpdate<"StandbyInSync" | "SwitchoverPossible" | "FailoverPossible" | "UsersMissing"> & {
  readonly reason: ClusterReason;
};

/** Each refresh of `lastSyncTime` costs a status write, which causes another reconcile. */
const SYNC_REFRESH_MS = 10_000;

/** Computes `status.partner`. An in-place restore keeps the previous value, because it may be rolled back. */
export function partnerStatus(
  observation: Observation,
  previous: PartnerStatus | undefined,
  shouldRefreshStats: boolean,
): PartnerStatus | undefined {
  if (!observation.partner || !isPaired(observation)) return observation.replacement && previous;
  const { name, namespace, role, probedMs, lastSyncTime: recordedTime } = observation.partner;
  const { primary, standby } = membersByRole(observation);
  const isDue = recordedTime === undefined || Math.abs(probedMs - Date.parse(recordedTime)) >= SYNC_REFRESH_MS;
  const hasCommonHistory = !hasDiverged(observation) && standby.some(isLevel);
  const isRefreshed = isDue && hasCommonHistory;
  const lastSyncTime = isRefreshed ? timestamp(probedMs) : recordedTime;
  const previousLag = isRefreshed || shouldRefreshStats ? undefined : previous?.lagRevisions;
  const lead = newestRevision(primary) - newestRevision(standby);
  const lagRevisions = previousLag ?? Math.max(0, lead);
  // The sites are probed at different times, so a level standby can seem to be ahead. Any other one has no lag to report.
  const hasLag = primary.length > 0 && standby.length > 0 && (hasCommonHistory || lead > 0);
  const authRevision = Math.max(0, ...standby.filter(isLevel).map(({ site }) => site?.authRevision ?? 0));
  const missing = missingUsers(observation.partner);
  return {
    name,
    namespace,
    role,
    switchovers: switchoverCount(observation),
    ...(role === "Standby" && authRevision > 0 && { authRevision }),
    ...(hasLag && { lagRevisions }),
    ...(missing.length > 0 && { missingUsers: missing }),
    ...(lastSyncTime !== undefined && { lastSyncTime }),
  };
}

/** Computes the conditions that only a site with a partner has. */
export function partnerConditions(observation: Observation, decision: Decision): readonly Update[] {
  const { partner } = observation;
  if (!partner || !isPaired(observation)) return [];
  const inSync = { type: "StandbyInSync", ...syncState(observation, partner) } as const;
  return [inSync, ...possibleConditions(observation, partner, decision), ...usersCondition(observation, partner)];
}

function syncState(observation: Observation, { name, role, pods, lastSyncTime }: Partner): Omit<Update, "type"> {
  const { members } = observation;
  const { standby } = membersByRole(observation);
  if (role === "Primary" && hasServingQuorum(observation) && partnerPrimary(observation)?.running?.healthy) {
    const message = `${observation.cluster.name} and ${name} both accept writes: stop one of them now`;
    return { status: "False", reason: "TwoPrimaries", message };
  }
  if (hasDiverged(observation))
    return { status: "False", reason: "PartnerDiverged", message: partnerProblem(observation) };
  const isStandby = dependsOnPartner(observation);
  const size = members && (isStandby ? members : pods.filter(({ memberId }) => memberId !== undefined)).length;
  if (size === 0) return { status: "False", reason: "NoStandby", message: "the standby has no members" };
  const level = standby.filter(isLevel).length;
  const count = `${String(level)} of the standby's ${String(size ?? standby.length)} members are level with the primary`;
  if (level > 0) return { status: "True", reason: "InSync", message: count };
  const age = lastSyncTime === undefined ? "" : `; the standby was last seen level at ${lastSyncTime}`;
  const silent = isStandby ? observation.pods.find(isOutOfReach) : undefined;
  if (silent) {
    const message = unhealthyPodMessage(observation, silent.ordinal) + age;
    return { status: "Unknown", reason: "MembersUnreachable", message };
  }
  if (isStandby ? members : standby.length > 0)
    return { status: "False", reason: "StandbyBehind", message: count + age };
  // A standby that the primary's operator cannot reach may still receive the log.
  return {
    status: isStandby ? "False" : "Unknown",
    reason: "PartnerUnreachable",
    message: partnerProblem(observation) + age,
  };
}

function newestRevision(members: readonly RunningMember[]): number {
  return Math.max(0, ...members.map(({ revision }) => revision));
}
