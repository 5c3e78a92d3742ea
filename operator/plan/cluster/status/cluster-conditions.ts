import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { ConditionUpdate } from "../../../types/condition.ts";
import type { ClusterConditionType } from "../../../types/cluster/cluster-condition-types.ts";
import type { Decision } from "../decision.ts";
import { loginRequired, healthyPodsRequiringLogin } from "../login-required.ts";
import { memberDamage } from "../member-damage.ts";
import {
  unhealthyPodMessage,
  isHealthy,
  isOutOfReach,
  currentLeader,
  unhealthyMemberMessage,
  ordinalsWithoutPod,
} from "../member-pod.ts";
import type { Observation, Process } from "../observation.ts";
import { isResuming, plannedStop } from "../planned-stop.ts";
import { hasQuorum, healthyVoters, voters } from "../quorum.ts";
import { recoveryPossible } from "../lifecycle/recovery-possible.ts";
import { refusalText, seriousRefusals } from "../refusal-backoff.ts";
import { hasNoSpaceAlarm } from "../space/member-space.ts";
import { noSpaceText } from "../space/no-space-text.ts";
import { unconfirmedQuorum } from "../unconfirmed-quorum.ts";
import { damageCondition, damagedMembersText } from "./damage-condition.ts";
import { failureReason } from "./member-reason.ts";
import { failingPods } from "./failing-pods.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { hasDiverged, partnerProblem } from "../partner/site-members.ts";
import { replacedMessage } from "../partner/fence.ts";
import { successorOf } from "../partner/successor.ts";

type Update = ConditionUpdate<ClusterConditionType> & { readonly reason: ClusterReason };

/** The reasons that indicate that the operator has nothing left to do. */
const IDLE_REASONS: ReadonlySet<ClusterReason> = new Set(["AsWanted", "Hibernated", "TakeOverHolding"]);
/** The reasons that indicate that the cluster cannot make progress until a user acts or the cause disappears. */
export const STALLED_REASONS: ReadonlySet<ClusterReason> = new Set([
  "LoginRequired",
  "TlsNeeded",
  "AuthStale",
  "QuorumLost",
  "MembersUnreachable",
  "RecoveryBlocked",
  "BootstrapInterrupted",
  "AdoptionBlocked",
  "TakeOverBlocked",
  "StandbyBlocked",
  "SwitchoverBlocked",
  "PartnerUnreachable",
  "PartnerDiverged",
  "PartnerIsPrimary",
  "RestoreBlocked",
  "RestoreFailed",
  "RolloutStalled",
  "RolloutBlocked",
  "RenewalBlocked",
  "ExpansionStalled",
  "MembershipBlocked",
  "ForeignVolume",
  "ForeignMember",
  "RemovedMember",
  "ClusterIDMismatch",
  "LearnerStuck",
]);
/** The reasons that make a cluster Degraded even if all its voters are healthy. */
export const DEGRADED_REASONS: ReadonlySet<ClusterReason> = new Set([
  "BootstrapInterrupted",
  "AdoptionBlocked",
  "TakeOverBlocked",
  "StandbyBlocked",
  "PartnerDiverged",
  "PartnerIsPrimary",
  "RestoreFailed",
  "RolloutStalled",
  "RenewalBlocked",
  "ExpansionStalled",
  "ForeignVolume",
  "ForeignMember",
  "RemovedMember",
  "ClusterIDMismatch",
  "LearnerStuck",
  "FinalBackupFailed",
]);

/** Computes the EtcdCluster's conditions, except for BackupReady, SpaceLow and those that exist only while they apply. */
export function clusterConditions(observation: Observation, decision: Decision): readonly Update[] {
  return [
    withDamage(observation, ready(observation, decision)),
    available(observation),
    progressing(observation, decision),
    degraded(observation, decision),
    quorumHealthy(observation),
    recoveryPossible(observation, decision),
    hibernated(observation),
    paused(observation),
  ];
}

/**
 * Computes the Ready condition. For a paused cluster, it depends only on whether the cluster is available or
 * hibernated.
 */
function ready(observation: Observation, decision: Decision): Update {
  const type = "Ready";
  const { step, reason } = decision;
  const refusal = refusalSummary(observation, reason);
  if (refusal && step.kind !== "None" && reason !== "ObjectRefused")
    return { type, status: "False", ...refusal, message: `${refusal.message}; meanwhile: ${decision.message}` };
  const isSettled = (IDLE_REASONS.has(reason) && !refusal) || reason === "Paused";
  if (!isSettled) {
    const progress = progressing(observation, decision);
    return { ...progress, type, status: progress.reason === "MembersUnreachable" ? "Unknown" : "False" };
  }
  const serving = available(observation);
  return isHibernated(observation) ? { ...serving, type, status: "True" } : { ...serving, type };
}

/** `kubectl get -o wide` prints only the message of Ready, so that message names the damage first. */
function withDamage(observation: Observation, update: Update): Update {
  const damage = damagedMembersText(observation);
  return damage === undefined ? update : { ...update, message: `${damage}; ${update.message}` };
}

function available(observation: Observation): Update {
  const type = "Available";
  const servingPods = observation.pods.filter(
    ({ process }) => "healthy" in process && process.healthy && !isLearner(process),
  );
  if (isHibernated(observation)) return { type, status: "False", reason: "Hibernated", message: HIBERNATED_MESSAGE };
  if (observation.recorded.clusterId === undefined && servingPods.length === 0)
    return { type, status: "False", reason: "NotFounded", message: notBootstrappedMessage(observation) };
  const alarmedPod = servingPods.find(({ process }) => process.kind === "Running" && hasNoSpaceAlarm(process));
  if (alarmedPod) {
    return { type, status: "False", reason: "NoSpace", message: noSpaceText(observation, alarmedPod) };
  }
  if (servingPods.length > 0) {
    const message = `linearizable reads succeed on ${servingPods.map(({ name }) => name).join(", ")}`;
    return { type, status: "True", reason: "ClusterAvailable", message };
  }
  const quorum = quorumHealthy(observation);
  if (quorum.status === "False" || quorum.reason === "MembersUnreachable") return { ...quorum, type };
  // The primary confirms a standby's quorum, which says nothing about the standby's own members.
  const silent = dependsOnPartner(observation) ? observation.pods.find(isOutOfReach) : undefined;
  if (silent) {
    const message = unhealthyPodMessage(observation, silent.ordinal);
    return { type, status: "Unknown", reason: "MembersUnreachable", message };
  }
  const reason = currentLeader(observation) || dependsOnPartner(observation) ? "MemberUnhealthy" : "NoLeader";
  return { type, status: "False", reason, message: "no member serves linearizable reads" };
}

function isLearner(process: Process): boolean {
  return process.kind === "Running" && process.isLearner;
}

/**
 * Computes the Progressing condition. A step that the API server refused takes precedence, because the cluster cannot
 * match its spec even if other steps continue.
 */
function progressing(observation: Observation, { step, reason, message }: Decision): Update {
  const refusal = refusalSummary(observation, reason);
  if (refusal) return { type: "Progressing", status: "False", ...refusal };
  // Applying an object along the way does not mean that the cluster is making progress.
  const isPassiveStep = ["Wait", "ApplyObject", "MarkClaim", "Defragment", "DisarmNoSpace"].includes(step.kind);
  const isIdle = reason === "Paused" || (step.kind === "None" && reason !== "ExpandingVolumes");
  const isNotProgressing =
    isIdle ||
    IDLE_REASONS.has(reason) ||
    (STALLED_REASONS.has(reason) && isPassiveStep) ||
    reason === "MemberUnhealthy";
  return { type: "Progressing", status: isNotProgressing ? "False" : "True", reason, message };
}

function degraded(observation: Observation, { reason, message }: Decision): Update {
  const type = "Degraded";
  const unhealthy = voters(observation).filter((voter) => !isHealthy(observation, voter));
  const isActive = !isHibernated(observation) && observation.recorded.clusterId !== undefined;
  if (DEGRADED_REASONS.has(reason)) return { type, status: "True", reason, message };
  const successor = successorOf(observation);
  if (successor !== undefined)
    return { type, status: "True", reason: "PartnerIsPrimary", message: replacedMessage(observation, successor) };
  const quorum = quorumHealthy(observation);
  const isQuorumInDoubt =
    ["QuorumLost", "PartnerUnreachable", "Fenced"].includes(quorum.reason) || quorum.status === "Unknown";
  if (isActive && isQuorumInDoubt) return { ...quorum, type, status: "True" };
  const lockedOut = hasQuorum(observation) ? undefined : loginRequired(observation);
  if (lockedOut) return { type, status: "True", reason: lockedOut.reason, message: lockedOut.message };
  const problems = new Set([
    ...(isActive ? unhealthy : []).map((voter) => unhealthyMemberMessage(observation, voter)),
    ...failingPods(observation).map((ordinal) => unhealthyPodMessage(observation, ordinal)),
  ]);
  const ordinals = [...unhealthy.flatMap(({ ordinal }) => ordinal ?? []), ...failingPods(observation)];
  const [damage] = damageCondition(observation);
  // Damage has a condition of its own, so it must not hide the failure of another member.
  if (damage && ordinals.length >= problems.size && ordinals.every((ordinal) => memberDamage(observation, ordinal)))
    return { ...damage, type };
  if (problems.size > 0)
    return { type, status: "True", reason: failureReason(observation, ordinals), message: [...problems].join("; ") };
  const refusal = refusalSummary(observation, reason);
  if (refusal) return { type, status: "True", ...refusal };
  const healthy = isActive && observation.members ? "all members are healthy" : "no pod reports a failure";
  return { type, status: "False", reason: "AllMembersHealthy", message: healthy };
}

function refusalSummary(
  observation: Observation,
  reason: ClusterReason,
): { readonly reason: ClusterReason; readonly message: string } | undefined {
  const refusals = seriousRefusals(observation);
  if (refusals.length === 0 || reason === "Paused") return undefined;
  const isForeign = refusals.some((refusal) => refusal.reason === "ForeignObject");
  return { reason: isForeign ? "ForeignObject" : "ObjectRefused", message: refusalText({ refusals }) };
}

function quorumHealthy(observation: Observation): Update {
  const type = "QuorumHealthy";
  if (isHibernated(observation)) return { type, status: "False", reason: "Hibernated", message: HIBERNATED_MESSAGE };
  if (hasQuorum(observation))
    return { type, status: "True", reason: "QuorumHealthy", message: quorumText(observation) };
  const serving = healthyPodsRequiringLogin(observation);
  if (serving.length > 0) {
    const message = `a quorum confirms reads through ${serving.join(", ")}`;
    return { type, status: "True", reason: "QuorumHealthy", message };
  }
  if (observation.recorded.clusterId === undefined)
    return { type, status: "False", reason: "NotFounded", message: notBootstrappedMessage(observation) };
  const planned = plannedStop(observation);
  if (planned) return { type, status: "False", ...planned };
  const unconfirmed = unconfirmedQuorum(observation);
  if (!unconfirmed) {
    const withoutPrimary = hasDiverged(observation) ? "PartnerDiverged" : "PartnerUnreachable";
    const loss = dependsOnPartner(observation) ? withoutPrimary : "QuorumLost";
    const reason = isResuming(observation) ? "Resuming" : loss;
    return { type, status: "False", reason, message: quorumText(observation) };
  }
  if (!observation.members) return { type, status: "Unknown", ...unconfirmed };
  const message = "a quorum confirms reads, although the operator could not check every voter";
  return { type, status: "True", reason: "QuorumHealthy", message };
}

function notBootstrappedMessage({ replacement }: Observation): string {
  return replacement
    ? "the members are stopped for an in-place restore or a recovery"
    : "the cluster is not bootstrapped yet";
}

function quorumText(observation: Observation): string {
  if (dependsOnPartner(observation))
    return observation.members ? "the primary has a quorum" : partnerProblem(observation);
  const all = voters(observation);
  if (all.length > 0) return `${String(healthyVoters(observation).length)} of ${String(all.length)} voters are healthy`;
  const notRunning = observation.pods.filter(({ process }) => process.kind !== "Running").map(({ ordinal }) => ordinal);
  const problems = [...notRunning, ...ordinalsWithoutPod(observation)].map((ordinal) =>
    unhealthyPodMessage(observation, ordinal),
  );
  return ["the operator cannot reach a member that has a quorum", ...problems].join("; ");
}

const HIBERNATED_MESSAGE = "spec.replicas is 0: no pods are running, and the data is kept";

function isHibernated({ cluster, pods }: Observation): boolean {
  return cluster.desired === 0 && pods.length === 0;
}

function hibernated(observation: Observation): Update {
  const type = "Hibernated";
  if (isHibernated(observation)) return { type, status: "True", reason: "Hibernated", message: HIBERNATED_MESSAGE };
  return { type, status: "False", reason: "Running", message: "spec.replicas is not 0, or pods are still running" };
}

function paused({ cluster }: Observation): Update {
  const type = "Paused";
  return cluster.paused
    ? {
        type,
        status: "True",
        reason: "Paused",
        message: "spec.paused is true: the operator only updates the status",
      }
    : { type, status: "False", reason: "NotPaused", message: "spec.paused is not set" };
}
