import { RETRY_MS, act, operation, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { loginRequired, restartForLogin } from "../login-required.ts";
import { complaint, isHealthy, ordinalsWithoutPod, podAt } from "../member-pod.ts";
import type { Claim, Observation, Pod } from "../observation.ts";
import { healthyVoters, majority, voters } from "../quorum.ts";
import { restartOutdated } from "../lifecycle/restart-outdated.ts";

/** How long a cluster that leaves hibernation is reported as Resuming before it is reported as QuorumLost. */
const RESUMING_MS = 600_000;

/**
 * Plans for a cluster in which the operator sees no quorum. These rules remove no member and delete no claim, because
 * an unreachable member may return and be needed. They only do the following, and otherwise wait:
 * - Scale the StatefulSet up until every member has a pod. This is how a hibernated cluster resumes.
 * - Restart an outdated pod that does not respond, if the operator's own rollout took it down or its container is not
 *   running. Reverting the template or adding memory can thus fix even a cluster in which nothing runs.
 * - Restart outdated pods with TLS, if the members serve but authentication locks the operator out.
 */
export function quorumLost(observation: Observation): Decision {
  return (
    growToMembers(observation) ??
    restartOurs(observation) ??
    restartCrashing(observation) ??
    restartForLogin(observation) ??
    loginRequired(observation) ??
    waitForQuorum(observation)
  );
}

function growToMembers(observation: Observation): Decision | undefined {
  const { statefulSet, cluster, latched } = observation;
  const existing = existingReplicas(observation);
  if ((statefulSet?.replicas ?? 0) >= existing) return undefined;
  const isAsleep = latched.operation === undefined || latched.operation.type === "Hibernate";
  const inFlight = isAsleep ? operation(observation, "Resume", cluster.name) : latched.operation;
  const message = `scaling the StatefulSet to ${String(existing)} replicas, one for each existing member`;
  return act({ kind: "ScaleStatefulSet", replicas: existing }, "Resuming", message, inFlight);
}

function restartOurs(observation: Observation): Decision | undefined {
  const inFlight = observation.latched.operation;
  if (inFlight?.type !== "Rollout" || inFlight.phase !== "DeletePod") return undefined;
  const { target, podUid } = inFlight;
  const ours = observation.pods.filter(({ name, uid, process }) => {
    return name === target && uid !== podUid && process.kind === "Unreachable";
  });
  return restartOutdated(observation, inFlight, ours);
}

/**
 * Restarts an outdated pod whose container is not running. The operation in progress resumes when the quorum returns.
 */
function restartCrashing(observation: Observation): Decision | undefined {
  const inFlight = observation.latched.operation;
  const crashing = observation.pods.filter(({ process, trouble }) => {
    return process.kind === "Unreachable" && trouble !== undefined;
  });
  const decision = restartOutdated(observation, undefined, crashing);
  return decision && inFlight ? { ...decision, operation: inFlight } : decision;
}

function waitForQuorum(observation: Observation): Decision {
  const { nowMs, latched } = observation;
  const inFlight = latched.operation;
  const isResuming = inFlight?.type === "Resume" && nowMs - inFlight.startedMs < RESUMING_MS;
  return wait(isResuming ? "Resuming" : "QuorumLost", describe(observation), RETRY_MS.process, inFlight);
}

/** How many replicas give every member its pod. If the member list is unknown, the claims show which members exist. */
function existingReplicas({ members = [], claims, cluster }: Observation): number {
  // During an adoption, the former EtcdCluster's claims may hold members too, and some of those claims may be gone.
  const isGathering = cluster.adopt !== undefined;
  const isMembers = ({ isOurs, formerUid }: Claim): boolean => isOurs || (isGathering && formerUid === cluster.adopt);
  const kept = claims.filter((claim) => isMembers(claim) && !claim.terminating);
  const ordinals = [...members, ...kept].flatMap(({ ordinal }) => (ordinal === undefined ? [] : [ordinal]));
  if (ordinals.length === 0) return cluster.wanted;
  return Math.max(isGathering ? cluster.wanted : 0, ...ordinals.map((ordinal) => ordinal + 1));
}

function describe(observation: Observation): string {
  const size = voters(observation).length;
  const count =
    size === 0
      ? "the operator cannot reach a member that has a quorum"
      : `${String(healthyVoters(observation).length)} of ${String(size)} voters are healthy, ${String(majority(size))} are needed`;
  const silent =
    size === 0
      ? [
          ...observation.pods.filter((pod) => !pod.ready),
          ...ordinalsWithoutPod(observation).map((ordinal) => ({ ordinal })),
        ]
      : voters(observation).filter((voter) => !isHealthy(observation, voter));
  const complaints = silent.flatMap(({ ordinal }) => {
    return ordinal === undefined ? [] : [complaint(observation, ordinal) + adviceOn(podAt(observation, ordinal))];
  });
  return [`${count}; no member or PVC is removed until the quorum returns`, ...complaints].join("; ");
}

/** Suggests restarting an outdated pod. The quorum may depend on it, but only a person knows if a restart is safe. */
function adviceOn(pod: Pod | undefined): string {
  return pod === undefined || pod.upToDate || pod.ready
    ? ""
    : ` and is outdated (to restart it with the current pod template: kubectl delete pod ${pod.name})`;
}
