import { claimName, podName } from "../../../types/names.ts";
import { RETRY_MS, act, operation, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { claimAt, complaint, podAt } from "../member-pod.ts";
import type { Claim, Observation, Pod } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { restartOutdated } from "./restart-outdated.ts";
import type { GrantAdopt, TakeClaim, TakeObjects } from "../step.ts";

/** So long the first member waits for a word of the others. */
const GATHER_MS = 60_000;
/** So long the members may take to find each other before a person is asked to look. */
const QUORUM_MS = 600_000;

/**
 * Plans the adoption of the volumes that a deleted EtcdCluster of the same name left behind, as it does by default.
 *
 * If `spec.bootstrap.adopt` names their former owner, each member gets a permit to resume with its identity and data,
 * and no new cluster is bootstrapped beside them. Otherwise the volumes are left untouched, and the status explains how
 * to adopt them.
 */
export function adopt(observation: Observation): Decision | undefined {
  const { cluster, latched, replacement, pods } = observation;
  if (replacement?.begun) return undefined;
  // A wish that is taken back half-way changes nothing for the members of a cluster that runs.
  if (cluster.adopt === undefined) return leftBehind(observation) ?? takeVolume(observation);
  const isFound = latched.clusterId !== undefined || pods.some((pod) => !pod.isFormer && "clusterId" in pod.process);
  if (isFound) return takeClaim(observation) ?? takeVolume(observation);
  if (cluster.wanted === 0) return undefined;
  return takeClaim(observation) ?? gather(observation) ?? takeVolume(observation) ?? waitForQuorum(observation);
}

/**
 * Takes back the objects that the same EtcdCluster has left, before any is created in their place. Until `spec.bootstrap.adopt`
 * names the claims, nothing is touched: the former pods may still serve.
 */
export function adoptObjects(observation: Observation): Decision | undefined {
  const { orphanedObjects = [], claims, latched } = observation;
  if (orphanedObjects.length === 0) return undefined;
  if (claims.some((claim) => isMeant(observation, claim)))
    return take(observation, { kind: "TakeObjects" }, `adopting ${orphanedObjects.join(", ")}`);
  if (latched.clusterId !== undefined || formerUids(claims).length === 0) return undefined;
  return observation.cluster.adopt === undefined ? adviseAdoption(observation) : gather(observation);
}

/** What has gone on is this cluster's, and says so to whoever looks at its claim. */
function takeClaim(observation: Observation): Decision | undefined {
  const { cluster, claims } = observation;
  const claim = claims.find(({ formerUid, ordinal }) => {
    return formerUid === cluster.adopt && hasGoneOn(podAt(observation, ordinal));
  });
  if (!claim) return undefined;
  const message = `adopting PVC ${claimName(cluster.name, claim.ordinal)}`;
  return take(observation, { kind: "TakeClaim", ordinal: claim.ordinal, uid: claim.uid }, message);
}

/** Not before: an EtcdCluster whose wish is taken back, or that has other data, is not to found beside it or delete it. */
function hasGoneOn(pod: Pod | undefined): boolean {
  if (!pod || pod.isFormer === true || pod.process.kind === "Unreachable") return false;
  return pod.process.kind !== "Waiting" || pod.process.volume !== "Foreign";
}

function takeVolume(observation: Observation): Decision | undefined {
  const member = observation.pods.flatMap((pod) => adoptable(observation, pod) ?? [])[0];
  return member && take(observation, member, `${member.pod} is resuming with its existing member identity`);
}

/** What was left, by whom, and what to write to have it back. */
function leftBehind(observation: Observation): Decision | undefined {
  const { latched, filling } = observation;
  return latched.clusterId !== undefined || latched.seed || filling ? undefined : adviseAdoption(observation);
}

function adviseAdoption({ cluster, latched, claims }: Observation): Decision | undefined {
  const left = claims.filter(({ formerUid, terminating }) => formerUid !== undefined && !terminating);
  if (left.length === 0) return undefined;
  const names = left.map(({ ordinal }) => claimName(cluster.name, ordinal)).join(", ");
  const message = `${names}: retained from an earlier EtcdCluster ${cluster.name}, and left unchanged. To reuse the data, set spec.bootstrap.adopt to ${formerUids(left).join(" or ")}; to start empty, delete the PVCs`;
  return wait("ForeignVolume", message, RETRY_MS.person, latched.operation);
}

function formerUids(claims: readonly Claim[]): readonly string[] {
  return [...new Set(claims.flatMap(({ formerUid }) => formerUid ?? []))];
}

/** The member on a pod's volume, if it is one of those that this cluster is to go on with. */
function adoptable(observation: Observation, pod: Pod): GrantAdopt | undefined {
  const { latched } = observation;
  const { name, uid, terminating, process } = pod;
  if (terminating || process.kind !== "Waiting") return undefined;
  const { memberId, former } = process;
  if (memberId === undefined || !former) return undefined;
  if (latched.clusterId === undefined && !isMeant(observation, claimAt(observation, pod.ordinal))) return undefined;
  if (latched.clusterId !== undefined && latched.clusterId !== former.clusterId) return undefined;
  const { clusterUid: formerUid, clusterId } = former;
  return { kind: "GrantAdopt", pod: name, podUid: uid, memberId, clusterId, formerUid };
}

/** The claim says it, not the owner file: that may be of the EtcdCluster before the last one. */
function isMeant({ cluster }: Observation, claim: Claim | undefined): boolean {
  return claim !== undefined && cluster.adopt !== undefined && (claim.isOurs || claim.formerUid === cluster.adopt);
}

/** Pods for all that was left, and a word of each, before the first of them goes on. */
function gather(observation: Observation): Decision | undefined {
  const { cluster, latched, claims, statefulSet, nowMs } = observation;
  const adopting = founding(observation);
  const size = sizeOf(observation);
  if (size === 0) {
    const others = formerUids(claims);
    const known = others.length === 0 ? "" : `; PVCs exist for ${others.join(" and ")}`;
    const message = `no PVC of the EtcdCluster ${cluster.adopt ?? ""} (label kvorum.io/cluster-uid) exists to adopt${known}: correct spec.bootstrap.adopt, or remove it to start empty`;
    return wait("AdoptionBlocked", message, RETRY_MS.person, latched.operation);
  }
  if ((statefulSet?.replicas ?? 0) < size) {
    const message = `scaling the StatefulSet to ${String(size)} replicas, one for each retained volume`;
    return act({ kind: "ScaleStatefulSet", replicas: size }, "Adopting", message, adopting);
  }
  const next = restartOutdated(observation, adopting, observation.pods.filter(isIdle)) ?? ofTwoClusters(observation);
  if (next || areAllHeard(observation) || nowMs - adopting.startedMs >= GATHER_MS) return next;
  return wait(
    "Adopting",
    `waiting for the pods of all retained volumes: ${complaints(observation)}`,
    RETRY_MS.process,
    adopting,
  );
}

/** As after a restore in place that was never ended: only a person knows which data are meant. */
function ofTwoClusters(observation: Observation): Decision | undefined {
  const { pods, latched } = observation;
  const found = pods.flatMap(({ name, ordinal, process }) => {
    const isOne = process.kind === "Waiting" && process.former && isMeant(observation, claimAt(observation, ordinal));
    return isOne && process.former ? [{ name, id: process.former.clusterId }] : [];
  });
  if (new Set(found.map(({ id }) => id)).size < 2) return undefined;
  const volumes = found.map(({ name, id }) => `${name} has data from cluster ${id}`).join(", ");
  const message = `${volumes}: delete the PVCs, then the pods, of the members that you do not want to adopt`;
  return wait("AdoptionBlocked", message, RETRY_MS.person, latched.operation);
}

/** From here on it is the members' affair to find each other. */
function waitForQuorum(observation: Observation): Decision {
  const size = sizeOf(observation);
  const starting = observation.pods.filter(({ process }) => process.kind === "Starting").length;
  const adopting = founding(observation);
  const isYoung = observation.nowMs - adopting.startedMs < QUORUM_MS;
  if (isYoung && (starting > size / 2 || !areAllHeard(observation))) {
    const message = `waiting for the adopted members to form a quorum: ${complaints(observation)}`;
    return wait("Adopting", message, RETRY_MS.process, adopting);
  }
  const isUnknown = observation.pods.some(({ process }) => {
    return process.kind === "Waiting" && process.volume === "Foreign" && process.former === undefined;
  });
  const advice = isUnknown
    ? "the members' version is too old to adopt a volume: update spec.version"
    : "if they cannot start, restore a backup";
  const message = `a majority of the adopted members is not running; ${advice}: ${complaints(observation)}`;
  return wait("AdoptionBlocked", message, RETRY_MS.person, adopting);
}

function sizeOf(observation: Observation): number {
  return Math.max(
    0,
    ...observation.claims.filter((claim) => isMeant(observation, claim)).map(({ ordinal }) => ordinal + 1),
  );
}

/** Whether a restart disturbs nobody: what does not answer may be a member that the others have found. */
function isIdle({ process, trouble }: Pod): boolean {
  return process.kind === "Waiting" || (process.kind === "Unreachable" && trouble !== undefined);
}

function areAllHeard(observation: Observation): boolean {
  const { pods } = observation;
  return pods.length >= sizeOf(observation) && pods.every(({ process }) => process.kind !== "Unreachable");
}

function complaints(observation: Observation): string {
  const ordinals = Array.from({ length: sizeOf(observation) }, (_, ordinal) => ordinal);
  return ordinals.map((ordinal) => complaint(observation, ordinal)).join("; ");
}

function founding(observation: Observation): Operation {
  return operation(observation, "Bootstrap", podName(observation.cluster.name, 0));
}

/** What else is in flight stays so, in its phase. */
function take(observation: Observation, step: GrantAdopt | TakeClaim | TakeObjects, message: string): Decision {
  const { latched } = observation;
  const inFlight = latched.clusterId === undefined ? founding(observation) : latched.operation;
  return { step, reason: "Adopting", message, ...(inFlight && { operation: inFlight }) };
}
