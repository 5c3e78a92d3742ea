import type { PartnerStatus } from "../../../types/cluster-spec/partner-schema.ts";
import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { RunningMember } from "../../../types/cluster/running-member.ts";
import { timestamp, type ConditionUpdate } from "../../../types/condition.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";
import { dependsOnPartner, type Partner } from "./observed-partner.ts";
import { divergedPod, partnerProblem, partnerRunning, switchoverCount } from "./site-members.ts";
import { switchoverObstacle } from "./switch-over.ts";
import { runningProcesses } from "../running-processes.ts";

type Update = ConditionUpdate<"StandbyInSync" | "SwitchoverPossible"> & { readonly reason: ClusterReason };

/** Each refresh of `lastSyncTime` costs a status write, which causes another reconcile. */
const SYNC_REFRESH_MS = 10_000;
/** The reasons of a standby that matches its spec, apart from a requested switchover. */
const SETTLED_REASONS: ReadonlySet<ClusterReason> = new Set(["AsWanted", "SwitchingOver", "SwitchoverBlocked"]);

/** Computes `status.partner`. An in-place restore keeps the previous value, because it may be rolled back. */
export function partnerStatus(
  observation: Observation,
  previous: PartnerStatus | undefined,
  shouldRefreshStats: boolean,
): PartnerStatus | undefined {
  if (!observation.partner) return observation.inPlaceRestore?.inProgress && previous;
  const { name, namespace, role, probedMs, lastSyncTime: recordedTime } = observation.partner;
  const { primary, standby } = membersByRole(observation);
  const isDue = recordedTime === undefined || Math.abs(probedMs - Date.parse(recordedTime)) >= SYNC_REFRESH_MS;
  const isRefreshed = isDue && standby.some(isLevel);
  const lastSyncTime = isRefreshed ? timestamp(probedMs) : recordedTime;
  const previousLag = isRefreshed || shouldRefreshStats ? undefined : previous?.lagRevisions;
  const lagRevisions = previousLag ?? Math.max(0, newestRevision(primary) - newestRevision(standby));
  return {
    name,
    namespace,
    role,
    switchovers: switchoverCount(observation),
    ...(primary.length > 0 && standby.length > 0 && { lagRevisions }),
    ...(lastSyncTime !== undefined && { lastSyncTime }),
  };
}

/** Computes the conditions that only a site with a partner has. */
export function partnerConditions(observation: Observation, decision: Decision): readonly Update[] {
  const { partner } = observation;
  if (!partner) return [];
  const inSync = { type: "StandbyInSync", ...syncState(observation, partner) } as const;
  return partner.role === "Standby" ? [inSync, switchoverPossible(observation, decision)] : [inSync];
}

function syncState(observation: Observation, { pods, lastSyncTime }: Partner): Omit<Update, "type"> {
  const { members } = observation;
  const { standby } = membersByRole(observation);
  if (divergedPod(observation))
    return { status: "False", reason: "PartnerDiverged", message: partnerProblem(observation) };
  const isStandby = dependsOnPartner(observation);
  const size = members && (isStandby ? members : pods.filter(({ memberId }) => memberId !== undefined)).length;
  if (size === 0) return { status: "False", reason: "NoStandby", message: "the standby has no members" };
  const level = standby.filter(isLevel).length;
  const count = `${String(level)} of the standby's ${String(size ?? standby.length)} members are level with the primary`;
  if (level > 0) return { status: "True", reason: "InSync", message: count };
  const age = lastSyncTime === undefined ? "" : `; the standby was last seen level at ${lastSyncTime}`;
  if (isStandby ? members : standby.length > 0)
    return { status: "False", reason: "StandbyBehind", message: count + age };
  // A standby that the primary's operator cannot reach may still receive the log.
  return {
    status: isStandby ? "False" : "Unknown",
    reason: "PartnerUnreachable",
    message: partnerProblem(observation) + age,
  };
}

function switchoverPossible(observation: Observation, { reason, message }: Decision): Update {
  const type = "SwitchoverPossible";
  const obstacle = SETTLED_REASONS.has(reason) ? switchoverObstacle(observation) : message;
  if (obstacle !== undefined) return { type, status: "False", reason: "SwitchoverBlocked", message: obstacle };
  const next = String(switchoverCount(observation) + 1);
  return { type, status: "True", reason: "InSync", message: `to switch over, set spec.partner.switchover to ${next}` };
}

function membersByRole(observation: Observation): Record<"primary" | "standby", readonly RunningMember[]> {
  const [own, other] = [runningProcesses(observation.pods), partnerRunning(observation)];
  return dependsOnPartner(observation) ? { primary: other, standby: own } : { primary: own, standby: other };
}

/** A healthy member has just served a linearizable read. */
function isLevel({ healthy, isLearner }: RunningMember): boolean {
  return healthy && !isLearner;
}

function newestRevision(members: readonly RunningMember[]): number {
  return Math.max(0, ...members.map(({ revision }) => revision));
}
