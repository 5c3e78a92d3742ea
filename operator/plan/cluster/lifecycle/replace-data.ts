import { claimName } from "../../../types/names.ts";
import { RETRY_MS, act, operationFor, wait } from "../make-decision.ts";
import { bootstrapOperation } from "./bootstrap-operation.ts";
import type { Decision } from "../decision.ts";
import { isNodeDown, obstaclesAfterStop, obstaclesBeforeStop } from "./node-obstacles.ts";
import { recover } from "./recover.ts";
import { restoreSeedVolume } from "./restore-seed-volume.ts";
import { claimAt, hasFreshVolume, podAt, seedOrdinal } from "../member-pod.ts";
import type { Observation, Pod } from "../observation.ts";
import { hasQuorum, mayHaveQuorum } from "../quorum.ts";
import { unconfirmedQuorum } from "../unconfirmed-quorum.ts";
import { finishPromotion } from "../partner/promote-volume.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { keptSeedVolume } from "../storage/volume-deletion.ts";

/** How long a rollback waits for the restore Job to be deleted. That never finishes if the Job's node is dead. */
const JOB_DELETION_LIMIT_MS = 60_000;

const ROLLBACKS = {
  Restore: {
    reason: "RestoreFailed",
    message: "the restore was aborted, and the cluster resumes with its previous data",
  },
  Recovery: {
    reason: "Recovering",
    message: "the recovery was canceled, and the cluster resumes with its previous data",
  },
  Failover: { reason: "Recovering", message: "the failover was canceled, and the site resumes as the standby" },
} as const;

/**
 * Plans an in-place restore, which replaces the data of an existing cluster.
 *
 * All pods stop first, so that two clusters never serve under one name. A Job writes the restored data beside the
 * former data of the first member (the seed). The seed then bootstraps a one-member cluster from the restored data. No
 * data is lost until the operator permits the seed to start, so a restore that fails before then rolls back to the
 * former cluster. The restore does not begin while a node would keep it from finishing or from rolling back.
 *
 * `planLifecycle` plans the ordinary lifecycle. While claims of the former cluster remain, it is called with a desired
 * size of one member.
 */
export function replaceData(
  observation: Observation,
  planLifecycle: (observation: Observation) => Decision,
): Decision | undefined {
  const { inPlaceRestore, recorded } = observation;
  if (!inPlaceRestore) return undefined;
  if (shouldBegin(observation)) {
    const obstacles = inPlaceRestore.inProgress ? [] : obstaclesToBegin(observation);
    if (obstacles.length > 0)
      return reportObstacles(recover(observation, planLifecycle(observation)), "the restore stops no pod", obstacles);
    const message = "an EtcdRestore is replacing the cluster's data: stopping the pods first";
    return act({ kind: "BeginReplacement" }, "RestoringVolume", message, bootstrapOperation(observation));
  }
  if (!inPlaceRestore.inProgress) return undefined;
  const { promotion } = inPlaceRestore.inProgress;
  if (recorded.clusterId !== undefined) {
    if (promotion && (hasQuorum(observation) || isRestoredDataLost(observation)))
      return finishPromotion(observation, promotion);
    return hasQuorum(observation)
      ? deleteFormerClaims(observation, planLifecycle)
      : planLifecycle(asSingleMember(observation));
  }
  if (inPlaceRestore.inProgress.isAbandoned && canRollBack(observation)) return rollBack(observation);
  const revocation = inPlaceRestore.inProgress.isAbandoned ? revokePermit(observation) : undefined;
  if (revocation) return revocation;
  const isBootstrapped = observation.pods.some(
    ({ isForFormerData, process }) => isForFormerData !== true && process.kind === "Running",
  );
  if (isBootstrapped) return planLifecycle(asSingleMember(observation));
  const decision =
    restoreSeedVolume(observation) ?? stopFormerPods(observation) ?? planLifecycle(asSingleMember(observation));
  return reportObstacles(decision, "the restore cannot continue", obstaclesAfterStop(observation));
}

/** An operator that is cut off could stop the pods, but could not give the restored member its permit to start. */
function obstaclesToBegin(observation: Observation): readonly string[] {
  if (dependsOnPartner(observation))
    return ["a standby with other data would be a second primary: restore the primary, or fail over first"];
  const others = [...keptSeedVolume(observation), ...obstaclesBeforeStop(observation)];
  const unconfirmed = hasQuorum(observation) ? undefined : unconfirmedQuorum(observation);
  return unconfirmed?.reason === "MembersUnreachable" ? [unconfirmed.message] : others;
}

/**
 * Reports the nodes that hold up the restore, unless `decision` has a step to execute. Such a step may remove the
 * obstacle, for example by replacing a member. The EtcdRestore fails if the reason RestoreBlocked lasts too long.
 */
function reportObstacles(decision: Decision, effect: string, obstacles: readonly string[]): Decision {
  if (obstacles.length === 0 || (decision.step.kind !== "Wait" && decision.step.kind !== "None")) return decision;
  return wait("RestoreBlocked", `${effect}, because ${obstacles.join("; ")}`, RETRY_MS.pod, decision.operation);
}

/**
 * Checks whether a requested restore should begin. A restore that is already in progress is superseded only if it has
 * been abandoned, and it either cannot roll back or has lost its restored data.
 */
function shouldBegin(observation: Observation): boolean {
  const { inPlaceRestore, recorded, cluster } = observation;
  if (inPlaceRestore?.isRequested !== true || cluster.desired === 0) return false;
  if (!inPlaceRestore.inProgress && inPlaceRestore.isFromSurvivor && mayHaveQuorum(observation)) return false;
  if (!inPlaceRestore.inProgress) return recorded.clusterId !== undefined;
  if (!inPlaceRestore.inProgress.isAbandoned) return false;
  return recorded.clusterId === undefined ? !canRollBack(observation) : isRestoredDataLost(observation);
}

/**
 * Checks whether all of the former data is still in place, which holds until the seed is permitted to start with the
 * restored data.
 */
function canRollBack({ inPlaceRestore, recorded }: Observation): boolean {
  return inPlaceRestore?.inProgress?.canRollBack === true && !recorded.seed;
}

/**
 * Takes back the seed's permit in a site with a partner, so that a canceled request can roll back. It would otherwise make
 * a second primary at the next cut of the link. A permit may be on its way, but it is valid for one pod only. So if a new
 * pod still waits on an empty volume, no cluster has started there, or its data is gone.
 */
function revokePermit(observation: Observation): Decision | undefined {
  const { partner, inPlaceRestore, recorded } = observation;
  const pod = podAt(observation, seedOrdinal(observation));
  if (!partner || !inPlaceRestore?.inProgress?.canRollBack || !pod) return undefined;
  if (pod.process.kind !== "Waiting" || pod.process.volume !== "Empty") return undefined;
  const { reason } = ROLLBACKS[inPlaceRestore.inProgress.kind];
  const [message, operation] = [
    `the request has ended: revoking the permit of ${pod.name}`,
    bootstrapOperation(observation),
  ];
  if (pod.uid !== recorded.seed?.podUid) return act({ kind: "ForgetSeed" }, reason, message, operation);
  if (pod.terminating) return wait(reason, message, RETRY_MS.pod, operation);
  return act({ kind: "DeletePod", name: pod.name, uid: pod.uid }, reason, message, operation);
}

/** Checks whether the restored data was lost before any other member could join and copy it. */
function isRestoredDataLost(observation: Observation): boolean {
  const pod = podAt(observation, seedOrdinal(observation));
  const isPromoted = observation.inPlaceRestore?.inProgress?.promotion !== undefined;
  return (!isPromoted && claimAt(observation, 0)?.isRestored !== true) || (pod !== undefined && hasFreshVolume(pod));
}

/**
 * Rolls back to the former data, which the restore left unchanged. The files written beside that data are removed once
 * its member serves again.
 *
 * The rollback does not wait for a terminating pod whose node may be dead. If that pod still runs, it is
 * either a former member, or a seed that has no permit and therefore cannot serve.
 */
function rollBack(observation: Observation): Decision {
  const { seedRestore, inPlaceRestore, pods, statefulSet, cluster } = observation;
  const { reason, message } = ROLLBACKS[inPlaceRestore?.inProgress?.kind ?? "Restore"];
  const resuming = operationFor(observation, "Resume", cluster.name);
  if (seedRestore && seedRestore.job.kind !== "Missing" && seedRestore.job.kind !== "Terminating")
    return act({ kind: "DeleteRestoreJob" }, reason, message, resuming);
  if ((statefulSet?.replicas ?? 0) > 0)
    return act({ kind: "ScaleStatefulSet", replicas: 0 }, reason, message, resuming);
  const isJobStopping =
    seedRestore?.job.kind === "Terminating" && observation.nowMs - resuming.startedMs < JOB_DELETION_LIMIT_MS;
  if (isJobStopping || pods.some((pod) => !isLeftBehind(pod)))
    return wait(reason, `${message} once its last pod has stopped`, RETRY_MS.pod, resuming);
  return act({ kind: "AbandonReplacement" }, reason, message, resuming);
}

function isLeftBehind({ terminating, process, node }: Pod): boolean {
  return terminating && (process.kind === "Unreachable" || isNodeDown(node));
}

/** Stops the pods that were started for the former data, so that they do not serve it under this cluster's name. */
function stopFormerPods(observation: Observation): Decision | undefined {
  const { promotion } = observation.inPlaceRestore?.inProgress ?? {};
  // A promotion needs only its own volume. A pod on a dead node is a learner of the former cluster, and is not ready.
  const isAwaited = (pod: Pod): boolean => !promotion || pod.ordinal === promotion.ordinal || !isLeftBehind(pod);
  const former = observation.pods
    .filter((pod) => pod.isForFormerData === true && isAwaited(pod))
    .map(({ name }) => name);
  if (former.length === 0) return undefined;
  const message = `stopping the pods that run with the previous data: ${former.join(", ")}`;
  return (observation.statefulSet?.replicas ?? 0) > 0
    ? act({ kind: "ScaleStatefulSet", replicas: 0 }, "RestoringVolume", message, bootstrapOperation(observation))
    : wait("RestoringVolume", message, RETRY_MS.pod, bootstrapOperation(observation));
}

/**
 * Deletes the former claims once the restored data is being served, and before any pod exists that could mount them.
 */
function deleteFormerClaims(observation: Observation, planLifecycle: (observation: Observation) => Decision): Decision {
  const formerClaims = observation.claims.filter(({ ordinal, isKept }) => ordinal > 0 && !isKept);
  if (formerClaims.length === 0)
    return act(
      { kind: "EndReplacement" },
      "RestoringVolume",
      "the cluster is serving the restored data",
      bootstrapOperation(observation),
    );
  const decision = planLifecycle({ ...asSingleMember(observation), claims: observation.claims });
  if (decision.step.kind !== "None") return decision;
  const names = formerClaims.map(({ ordinal }) => claimName(observation.cluster.name, ordinal)).join(", ");
  const message = `the cluster is serving the restored data; waiting for the deletion of the old PVCs: ${names}`;
  return wait("RestoringVolume", message, RETRY_MS.pod, bootstrapOperation(observation));
}

/**
 * Returns the observation as if the cluster had only its seed. The pods below the seed's ordinal run too, but none of them
 * joins before the replacement has ended.
 */
function asSingleMember(observation: Observation): Observation {
  const { cluster, claims } = observation;
  const seed = seedOrdinal(observation);
  return {
    ...observation,
    cluster: { ...cluster, desired: seed + 1 },
    claims: claims.filter(({ ordinal }) => ordinal === seed),
  };
}
