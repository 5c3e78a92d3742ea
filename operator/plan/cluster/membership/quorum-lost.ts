import { RETRY_MS, act, operationFor, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { loginRequired, restartForLogin } from "../login-required.ts";
import { faultsOf, hasFreshVolume, unhealthyPodMessage, isHealthy, ordinalsWithoutPod, podAt } from "../member-pod.ts";
import { stalledForMs } from "../member-progress.ts";
import type { Claim, Observation, Pod } from "../observation.ts";
import { plannedStop } from "../planned-stop.ts";
import { healthyVoters, majority, voters } from "../quorum.ts";
import { unconfirmedQuorum } from "../unconfirmed-quorum.ts";
import { restartOutdated } from "../lifecycle/restart-outdated.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { hasDiverged, partnerProblem } from "../partner/site-members.ts";
import { claimsWithRole, firstFormerOrdinal } from "../storage/volume-role.ts";
import { memberPods, memberReplicas } from "../storage/kept-copies.ts";
import { seedOrdinal } from "../seeding/seed.ts";

/** How long a cluster that leaves hibernation may make no progress before it is reported as QuorumLost. */
const RESUMING_MS = 600_000;

/**
 * Plans for a cluster in which the operator sees no quorum. These rules remove no member and delete no claim, because
 * an unreachable member may return and be needed. They only do the following:
 * - Scale the StatefulSet up until every member has a pod. This is how a hibernated cluster resumes.
 * - Restart an outdated pod that does not respond, if the operator's own rollout took it down or its container is not
 *   running. Reverting the template or adding memory can thus fix even a cluster in which nothing runs.
 * - Restart an outdated pod whose member refuses to start.
 * - Restart outdated pods with TLS, if the members serve but authentication locks the operator out.
 */
export function regainQuorum(observation: Observation): Decision | undefined {
  return (
    scaleUpToMembers(observation) ??
    restartRolloutTarget(observation) ??
    restartCrashing(observation) ??
    restartForLogin(observation) ??
    loginRequired(observation)
  );
}

function scaleUpToMembers(observation: Observation): Decision | undefined {
  const { statefulSet, cluster, recorded } = observation;
  const existing = existingReplicas(observation);
  if ((statefulSet?.replicas ?? 0) >= existing) return undefined;
  const isHibernated = recorded.operation === undefined || recorded.operation.type === "Hibernate";
  const inFlight = isHibernated ? operationFor(observation, "Resume", cluster.name) : recorded.operation;
  const message = `scaling the StatefulSet to ${String(existing)} replicas, one for each existing member`;
  return act({ kind: "ScaleStatefulSet", replicas: existing }, "Resuming", message, inFlight);
}

function restartRolloutTarget(observation: Observation): Decision | undefined {
  const inFlight = observation.recorded.operation;
  if (inFlight?.type !== "Rollout" || inFlight.phase !== "DeletePod") return undefined;
  const { target, podUid } = inFlight;
  const targets = observation.pods.filter(({ name, uid, process }) => {
    return name === target && uid !== podUid && process.kind === "Unreachable";
  });
  return restartOutdated(observation, inFlight, targets);
}

/**
 * Restarts an outdated pod whose container is not running, or whose member refuses to start. The operation in progress
 * resumes when the quorum returns.
 */
function restartCrashing(observation: Observation): Decision | undefined {
  const inFlight = observation.recorded.operation;
  const crashing = observation.pods.filter((pod) => {
    return (pod.process.kind === "Unreachable" && pod.problem !== undefined) || faultsOf(pod).refusesToStart === true;
  });
  const decision = restartOutdated(observation, undefined, crashing);
  return decision && inFlight ? { ...decision, operation: inFlight } : decision;
}

/** Reports why the operator sees no quorum. */
export function waitForQuorum(observation: Observation): Decision {
  const inFlight = observation.recorded.operation;
  if (dependsOnPartner(observation) && hasDiverged(observation))
    return wait("PartnerDiverged", partnerProblem(observation), RETRY_MS.pod, inFlight);
  const explained = plannedStop(observation) ?? unconfirmedQuorum(observation);
  if (explained) return wait(explained.reason, explained.message, RETRY_MS.memberProcess, inFlight);
  if (areMembersResuming(observation))
    return wait("Resuming", quorumLostMessage(observation), RETRY_MS.memberProcess, inFlight);
  return dependsOnPartner(observation)
    ? wait("PartnerUnreachable", partnerProblem(observation), RETRY_MS.pod, inFlight)
    : wait("QuorumLost", quorumLostMessage(observation), RETRY_MS.memberProcess, inFlight);
}

/** Checks whether the quorum is missing only because the operator is about to start the members, or has just done so. */
export function areMembersResuming(observation: Observation): boolean {
  const {
    cluster,
    statefulSet,
    pods,
    recorded: { operation },
  } = observation;
  if (cluster.paused) return false;
  if ((statefulSet?.replicas ?? 0) < existingReplicas(observation)) return true;
  if (operation?.type !== "Resume" || stalledForMs(observation, operation.startedMs, pods) >= RESUMING_MS) return false;
  return dependsOnPartner(observation)
    ? pods.every(({ process }) => process.kind !== "Running")
    : !hasLostMajority(observation);
}

/** Checks whether so many volumes are empty or gone that the other members cannot form a quorum. */
function hasLostMajority(observation: Observation): boolean {
  const lost = memberPods(observation).filter(hasFreshVolume).length;
  const remaining = (memberReplicas(observation) ?? 0) - lost;
  return remaining < majority(observation.recorded.voters ?? 1);
}

/**
 * Returns the number of replicas that gives every member a pod. If the member list is unknown, the claims show which
 * members exist.
 */
function existingReplicas(observation: Observation): number {
  const { members = [], claims, cluster, replacement } = observation;
  if (replacement) {
    const joined = claimsWithRole(observation, "Member").filter(
      ({ ordinal }) => ordinal < firstFormerOrdinal(observation),
    );
    return Math.max(seedOrdinal(observation), ...joined.map(({ ordinal }) => ordinal)) + 1;
  }
  // During an adoption, the former EtcdCluster's claims may hold members too, and some of those claims may be gone.
  const isAdopting = cluster.adopt !== undefined;
  const isMemberClaim = ({ isOwned, formerUid }: Claim): boolean =>
    isOwned || (isAdopting && formerUid === cluster.adopt);
  const memberClaims = claims.filter((claim) => isMemberClaim(claim) && !claim.terminating);
  const ordinals = [...members, ...memberClaims].flatMap(({ ordinal }) => (ordinal === undefined ? [] : [ordinal]));
  if (ordinals.length === 0) return cluster.desired;
  return Math.max(isAdopting ? cluster.desired : 0, ...ordinals.map((ordinal) => ordinal + 1));
}

function quorumLostMessage(observation: Observation): string {
  const size = voters(observation).length;
  const count =
    size === 0
      ? "the operator cannot reach a member that has a quorum"
      : `${String(healthyVoters(observation).length)} of ${String(size)} voters are healthy, ${String(majority(size))} are needed`;
  const unhealthy =
    size === 0
      ? [
          ...memberPods(observation).filter((pod) => !pod.ready),
          ...ordinalsWithoutPod(observation).map((ordinal) => ({ ordinal })),
        ]
      : voters(observation).filter((voter) => !isHealthy(observation, voter));
  const problems = unhealthy.flatMap(({ ordinal }) => {
    return ordinal === undefined
      ? []
      : [unhealthyPodMessage(observation, ordinal) + restartAdvice(podAt(observation, ordinal))];
  });
  return [`${count}; no member or PVC is removed until the quorum returns`, ...problems].join("; ");
}

/**
 * Suggests restarting an outdated pod. The quorum may depend on that restart, but only the user can tell whether it is
 * safe.
 */
function restartAdvice(pod: Pod | undefined): string {
  return pod === undefined || pod.upToDate || pod.ready
    ? ""
    : ` and is outdated (to restart it with the current pod template: kubectl delete pod ${pod.name})`;
}
