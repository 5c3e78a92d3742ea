import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import { ordinalOfPod } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import { claimAt } from "../member-pod.ts";
import type { Observation } from "../observation.ts";
import { hasServingQuorum, mayHaveQuorum } from "../quorum.ts";
import { replacedMessage } from "./fence.ts";
import { dependsOnPartner, partnerPrimary, type PartnerPod } from "./observed-partner.ts";
import { isBehindSuccessor, successorOf } from "./successor.ts";

/**
 * Keeps a site from becoming a second primary. Every decision passes this guard, so it covers the bootstrap, an adoption,
 * a recovery, an in-place restore and the resumption of stopped voters, and also the advice to begin any of them. It stops
 * a replaced site that still serves.
 */
export function unlessSecondPrimary(observation: Observation, decision: Decision): Decision {
  const message = secondPrimaryMessage(observation);
  if (message === undefined) return withBlindSpot(observation, decision);
  const mustStop = isReplacedPrimary(observation) && isBehindSuccessor(observation);
  const reason =
    refusalReason(observation, decision) ?? (mustStop && isRunning(observation) ? "PartnerIsPrimary" : undefined);
  if (reason === undefined) return decision;
  // Voters start on their own volumes without a permit, so a replaced site that has stopped must have no pods.
  const mayStart = isReplacedPrimary(observation) && !mayHaveQuorum(observation);
  if (!isRunning(observation) || !(mustStop || mayStart))
    return wait(reason, message, RETRY_MS.pod, observation.recorded.operation);
  return act({ kind: "ScaleStatefulSet", replicas: 0 }, reason, message);
}

/** Explains why this site must not start a cluster, and how to continue. Returns undefined if nothing forbids that. */
export function secondPrimaryMessage(observation: Observation): string | undefined {
  const successor = successorOf(observation);
  if (successor !== undefined) return replacedMessage(observation, successor);
  const rival = partnerPrimary(observation);
  return rival && rivalMessage(observation, rival);
}

function rivalMessage(observation: Observation, { name: pod, running }: PartnerPod): string {
  const { partner, recorded, replacement, cluster } = observation;
  const other = partner?.name ?? "";
  const remedy = `so there would be two primaries: to continue with this site's data, stop ${other} first`;
  if (!running?.healthy) return `${pod} is a primary that may regain its quorum, ${remedy}`;
  const isFollowing = running.clusterId === recorded.clusterId && partner?.diverged.length === 0;
  const rejoin = `otherwise, rejoin as its standby on empty volumes with "kubectl kvorum rejoin ${cluster.name}"`;
  const atRest = isFollowing ? "to swap the roles, switch over" : rejoin;
  const alternative = replacement ? "otherwise, withdraw the request" : atRest;
  return `${pod} serves clients as the primary, ${remedy}; ${alternative}`;
}

/** Returns a warning for any advice that makes this site a primary, if the operator cannot tell what the partner does. */
export function blindSpot({ partner }: Observation): readonly string[] {
  if (!partner || partner.pods.some(({ running }) => running !== undefined)) return [];
  return [`The operator cannot see ${partner.name}, so first make sure that it is not serving as the primary`];
}

function isRunning({ statefulSet }: Observation): boolean {
  return (statefulSet?.replicas ?? 0) > 0;
}

function isReplacedPrimary(observation: Observation): boolean {
  const { recorded, partner } = observation;
  return recorded.clusterId !== undefined && partner?.role !== "Standby" && successorOf(observation) !== undefined;
}

function refusalReason(observation: Observation, { step, advisesStart }: Decision): ClusterReason | undefined {
  const { recorded, replacement, recovery, cluster, claims } = observation;
  const isReplacing = ["BackUpSurvivor", "BeginReplacement", "PromoteVolume"].includes(step.kind);
  const hasReplaced = replacement !== undefined && recorded.clusterId !== undefined && step.kind === "BackUpSurvivor";
  if ((isReplacing && !hasReplaced) || (step.kind === "GrantSeed" && replacement))
    return recovery?.isCurrent === true ? "RecoveryBlocked" : "RestoreBlocked";
  if (step.kind === "GrantSeed") return "PartnerIsPrimary";
  // A standby's own volumes can be adopted, because their members have no vote.
  if (step.kind === "GrantAdopt") {
    const { isStandby = false } = claimAt(observation, ordinalOfPod(cluster.name, step.pod)) ?? {};
    return isStandby ? undefined : "PartnerIsPrimary";
  }
  const retained = claims.filter(({ formerUid }) => formerUid !== undefined);
  const wasStandby = retained.length > 0 && retained.every(({ isStandby }) => isStandby);
  if (recorded.clusterId === undefined) return advisesStart && !wasStandby ? "PartnerIsPrimary" : undefined;
  // A partner without a quorum is more likely the site that was given up, and must not hold up this one's repairs.
  const isBesidePrimary = !dependsOnPartner(observation) && partnerPrimary(observation)?.running?.healthy === true;
  // Pods serve for some seconds after the StatefulSet has given them up.
  const isStopped = !(isRunning(observation) && hasServingQuorum(observation)) && cluster.desired > 0;
  return isStopped && (isBesidePrimary || isReplacedPrimary(observation)) ? "PartnerIsPrimary" : undefined;
}

function withBlindSpot(observation: Observation, decision: Decision): Decision {
  if (!decision.advisesStart) return decision;
  return { ...decision, message: [decision.message, ...blindSpot(observation)].join(". ") };
}
