import { must } from "../../../../server/lib/base/assert.ts";
import { claimName } from "../../../types/names.ts";
import { RETRY_MS, act, wait, adviseStart } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { claimAt, clusterIdOf, unhealthyPodMessage, podAt } from "../member-pod.ts";
import { stalledForMs } from "../member-progress.ts";
import type { Claim, Observation, Pod } from "../observation.ts";
import { hasQuorum } from "../quorum.ts";
import { restartOutdated } from "./restart-outdated.ts";
import type { GrantAdopt, TakeClaim, TakeObjects } from "../step.ts";
import { memberPods } from "../storage/kept-copies.ts";
import { isAdoptionTarget, volumeRole } from "../storage/volume-role.ts";
import { recordClusterId } from "../membership/cluster-identity.ts";
import { seedingOperation } from "../seeding/seed.ts";

/** How long the adoption of the first member waits for the other pods to respond. */
const POD_WAIT_MS = 60_000;
/** How long the members may make no progress toward a quorum before the adoption is reported as blocked. */
const QUORUM_WAIT_MS = 600_000;

/**
 * Plans the adoption of the volumes of a deleted EtcdCluster that had the same name. By default, a deleted cluster
 * leaves its volumes behind.
 *
 * If `spec.bootstrap.adopt` names the former owner of the volumes, each member resumes with its identity and data, and
 * no new cluster is bootstrapped beside them. For that, each pod gets a permit, which is the operator's signed
 * permission to start a member. If the field is unset, the volumes are left untouched, and the status explains how to
 * adopt them.
 */
export function adopt(observation: Observation): Decision {
  if (observation.cluster.adopt === undefined) return must(adviseAdoption(observation));
  const recording = recordClusterId(observation);
  if (!recording)
    return (
      adoptClaim(observation) ??
      awaitAllPods(observation) ??
      adoptVolume(observation) ??
      awaitAdoptedMembers(observation)
    );
  // A cluster that serves records its ID first. The next permit may be refused, and the status must describe that cluster.
  return adoptClaim(observation) ?? (hasQuorum(observation) ? undefined : adoptVolume(observation)) ?? recording;
}

/**
 * Adopts the volumes whose pods were late. Once the cluster has its ID, that continues even if `spec.bootstrap.adopt` is
 * removed. Until then the field is needed, because a cluster with neither gets the defaults of a new one.
 */
export function finishAdoption(observation: Observation): Decision | undefined {
  return adoptClaim(observation) ?? adoptVolume(observation);
}

/**
 * Adopts the objects that the deleted EtcdCluster left behind, before any object is created in their place. Nothing is
 * changed until `spec.bootstrap.adopt` names the former owner of the claims, because the former pods may still be
 * serving.
 */
export function adoptObjects(observation: Observation): Decision | undefined {
  const { orphanedObjects = [], claims, recorded } = observation;
  if (orphanedObjects.length === 0) return undefined;
  if (claims.some((claim) => isAdoptionTarget(observation, claim)))
    return adoptionDecision(observation, { kind: "TakeObjects" }, `adopting ${orphanedObjects.join(", ")}`);
  if (recorded.clusterId !== undefined || formerUids(claims).length === 0) return undefined;
  return observation.cluster.adopt === undefined ? adviseAdoption(observation) : awaitAllPods(observation);
}

/** Labels a claim as belonging to this cluster once its member has resumed. A kept copy follows once the cluster serves. */
function adoptClaim(observation: Observation): Decision | undefined {
  const { cluster, claims, recorded } = observation;
  const claim = claims.find((candidate) => {
    const { formerUid, ordinal } = candidate;
    if (formerUid === undefined) return false;
    const pod = podAt(observation, ordinal);
    if (formerUid === cluster.adopt)
      return volumeRole(observation, candidate) === "Kept" ? observation.members : hasResumed(pod);
    return recorded.clusterId !== undefined && clusterIdOf(pod) === recorded.clusterId;
  });
  if (!claim) return undefined;
  const message = `adopting PVC ${claimName(cluster.name, claim.ordinal)}`;
  return adoptionDecision(observation, { kind: "TakeClaim", ordinal: claim.ordinal, uid: claim.uid }, message);
}

/**
 * Checks whether the pod's member has resumed. Its claim must not be relabeled before then. Otherwise, if the adoption
 * were canceled or the EtcdCluster had different data, the operator could delete the claim or bootstrap a cluster
 * beside it.
 */
function hasResumed(pod: Pod | undefined): boolean {
  if (!pod || pod.isForFormerData === true || pod.process.kind === "Unreachable") return false;
  return pod.process.kind !== "Waiting" || pod.process.volume !== "Foreign";
}

function adoptVolume(observation: Observation): Decision | undefined {
  const step = memberPods(observation).flatMap((pod) => adoptionPermitStep(observation, pod) ?? [])[0];
  return step && adoptionDecision(observation, step, `${step.pod} is resuming with its existing member identity`);
}

/** Reports the retained claims, their former owner and how to adopt them. */
export function adviseAdoption({ cluster, recorded, claims }: Observation): Decision | undefined {
  const retained = claims.filter(({ formerUid, terminating }) => formerUid !== undefined && !terminating);
  if (retained.length === 0) return undefined;
  const names = retained.map(({ ordinal }) => claimName(cluster.name, ordinal)).join(", ");
  const message = `${names}: retained from an earlier EtcdCluster ${cluster.name}, and left unchanged. To reuse the data, set spec.bootstrap.adopt to ${formerUids(retained).join(" or ")}; to start empty, delete the PVCs`;
  return adviseStart("ForeignVolume", message, recorded.operation);
}

function formerUids(claims: readonly Claim[]): readonly string[] {
  return [...new Set(claims.flatMap(({ formerUid }) => formerUid ?? []))];
}

/** Returns the step that permits the member on a pod's volume to resume, if this cluster should adopt that member. */
function adoptionPermitStep(observation: Observation, pod: Pod): GrantAdopt | undefined {
  const { recorded } = observation;
  const { name, uid, terminating, process } = pod;
  if (terminating || process.kind !== "Waiting") return undefined;
  const { memberId, former } = process;
  if (memberId === undefined || !former) return undefined;
  if (recorded.clusterId === undefined && !isAdoptionTarget(observation, claimAt(observation, pod.ordinal)))
    return undefined;
  if (recorded.clusterId !== undefined && recorded.clusterId !== former.clusterId) return undefined;
  const { clusterUid: formerUid, clusterId } = former;
  return { kind: "GrantAdopt", pod: name, podUid: uid, memberId, clusterId, formerUid };
}

/**
 * Creates a pod for every retained volume, and waits up to `POD_WAIT_MS` for all pods to respond before the first
 * member resumes.
 */
function awaitAllPods(observation: Observation): Decision | undefined {
  const { cluster, recorded, claims, statefulSet, nowMs } = observation;
  const adopting = seedingOperation(observation);
  const size = adoptedSize(observation);
  if (size === 0) {
    const others = formerUids(claims);
    const hint = others.length === 0 ? "" : `; PVCs exist for ${others.join(" and ")}`;
    const message = `no PVC of the EtcdCluster ${cluster.adopt ?? ""} (label kvorum.io/cluster-uid) exists to adopt${hint}: correct spec.bootstrap.adopt, or remove it to start empty`;
    return adviseStart("AdoptionBlocked", message, recorded.operation);
  }
  if ((statefulSet?.replicas ?? 0) < size) {
    const message = `scaling the StatefulSet to ${String(size)} replicas, one for each retained volume`;
    return act({ kind: "ScaleStatefulSet", replicas: size }, "Adopting", message, adopting);
  }
  const next =
    restartOutdated(observation, adopting, observation.pods.filter(isSafeToRestart)) ??
    blockOnMixedClusters(observation);
  if (next || haveAllPodsResponded(observation) || nowMs - adopting.startedMs >= POD_WAIT_MS) return next;
  return wait(
    "Adopting",
    `waiting for the pods of all retained volumes: ${describePods(observation)}`,
    RETRY_MS.memberProcess,
    adopting,
  );
}

/**
 * Blocks the adoption if the volumes hold data of different clusters, as after an unfinished in-place restore. Only the
 * user can choose between them.
 */
function blockOnMixedClusters(observation: Observation): Decision | undefined {
  const { recorded } = observation;
  const clusterIds = memberPods(observation).flatMap(({ name, ordinal, process }) => {
    const isCandidate =
      process.kind === "Waiting" && process.former && isAdoptionTarget(observation, claimAt(observation, ordinal));
    return isCandidate && process.former ? [{ name, id: process.former.clusterId }] : [];
  });
  if (new Set(clusterIds.map(({ id }) => id)).size < 2) return undefined;
  const volumes = clusterIds.map(({ name, id }) => `${name} has data from cluster ${id}`).join(", ");
  const message = `${volumes}: delete the PVCs, then the pods, of the members that you do not want to adopt`;
  return adviseStart("AdoptionBlocked", message, recorded.operation);
}

/** Waits for the adopted members to form a quorum, which they do without the operator. */
function awaitAdoptedMembers(observation: Observation): Decision {
  const size = adoptedSize(observation);
  const starting = observation.pods.filter(({ process }) => process.kind === "Starting").length;
  const adopting = seedingOperation(observation);
  const isWithinDeadline = stalledForMs(observation, adopting.startedMs, observation.pods) < QUORUM_WAIT_MS;
  if (isWithinDeadline && (starting > size / 2 || !haveAllPodsResponded(observation))) {
    const message = `waiting for the adopted members to form a quorum: ${describePods(observation)}`;
    return wait("Adopting", message, RETRY_MS.memberProcess, adopting);
  }
  const message = `a majority of the adopted members is not running; if they cannot start, restore a backup: ${describePods(observation)}`;
  return adviseStart("AdoptionBlocked", message, adopting);
}

function adoptedSize(observation: Observation): number {
  return Math.max(
    0,
    ...observation.claims.filter((claim) => isAdoptionTarget(observation, claim)).map(({ ordinal }) => ordinal + 1),
  );
}

/**
 * Checks whether restarting the pod is harmless. A running pod that does not respond may be a member that its peers can
 * reach.
 */
function isSafeToRestart({ process, problem }: Pod): boolean {
  return process.kind === "Waiting" || (process.kind === "Unreachable" && problem !== undefined);
}

function haveAllPodsResponded(observation: Observation): boolean {
  const { pods } = observation;
  return pods.length >= adoptedSize(observation) && pods.every(({ process }) => process.kind !== "Unreachable");
}

function describePods(observation: Observation): string {
  const ordinals = Array.from({ length: adoptedSize(observation) }, (_, ordinal) => ordinal);
  return ordinals.map((ordinal) => unhealthyPodMessage(observation, ordinal)).join("; ");
}

/** Builds the decision for an adoption step. Any other operation in progress continues and keeps its phase. */
function adoptionDecision(
  observation: Observation,
  step: GrantAdopt | TakeClaim | TakeObjects,
  message: string,
): Decision {
  const { recorded } = observation;
  const inFlight = recorded.clusterId === undefined ? seedingOperation(observation) : recorded.operation;
  return { step, reason: "Adopting", message, ...(inFlight && { operation: inFlight }) };
}
