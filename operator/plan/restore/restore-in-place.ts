import { incarnationAfterRestore, incarnationOf } from "../../types/cluster/incarnation.ts";
import { findCondition, isTrue } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { MemberStatus } from "../../types/cluster/etcd-cluster-status.ts";
import { claimName, podName } from "../../types/names.ts";
import { restoreSpaceBytes } from "../../types/restore/restore-space.ts";
import { type JobProblem, strandedOn } from "../backup/job-outcome.ts";
import { sizeText } from "../cluster/space/member-space.ts";
import { followRestore } from "./follow-restore.ts";
import { type RestoreObservation, type RestoreStep, sourceStep } from "./restore-progress.ts";
import type { RestoreSnapshot } from "./restore-source.ts";
import { databaseBytes, type SnapshotSizes } from "../../types/backup/snapshot-sizes.ts";
import { checkImage, checkJobFits } from "./restore-fit.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import { pendingSnapshotText, replacedDataResult, snapshotFailure } from "./replaced-data.ts";
import { replacementOf } from "../../types/cluster/seeding-schema.ts";

/** How long the cluster may keep a restore from beginning. The restore must not replace data long after its request. */
const OBSTACLE_LIMIT_MS = 3_600_000;
/** The same limit for every other delay, such as a slow Job or an operator that is down. */
const BEGIN_LIMIT_MS = 24 * OBSTACLE_LIMIT_MS;

/**
 * Chooses the next step for an EtcdRestore into an existing EtcdCluster. A Job first reads the whole snapshot, so that
 * the cluster never stops for a missing or damaged backup. The restore then asks the cluster to replace its data, and
 * the cluster's controller does the rest.
 */
export function restoreInPlace(observation: RestoreObservation): RestoreStep {
  const { restore, cluster, nowMs } = observation;
  const { spec, status, metadata } = restore;
  const name = spec.clusterName;
  const recordedUid = status?.clusterUID;
  const isTerminating = cluster?.metadata.deletionTimestamp !== undefined;
  const hasBegun =
    cluster !== undefined && incarnationOf(cluster) === incarnationAfterRestore(cluster.metadata.uid, metadata.uid);
  // Check this first, because a namespace restore may create this object before the EtcdCluster.
  if (!hasBegun && observation.completedRestores.includes(metadata.name)) return { kind: "Skip" };
  if (!cluster || isTerminating || (recordedUid ?? cluster.metadata.uid) !== cluster.metadata.uid)
    return failForMissingCluster(name, recordedUid);
  if (hasBegun) return completeOnceRecorded(observation, followRestore(observation, cluster));
  if (isExpired(restore, nowMs))
    return {
      kind: "Fail",
      reason: "RequestExpired",
      message: "the restore has not begun within a day: create another EtcdRestore. Nothing was changed",
    };
  if (!status?.snapshot) return sourceStep(observation);
  const { snapshot } = status;
  if (isFromSurvivor(restore, cluster) && isTrue(cluster.status?.conditions, "QuorumHealthy")) {
    const message = `${snapshot.key} was taken from ${snapshot.member ?? ""} alone, and EtcdCluster ${name} has a quorum, so nothing was changed. To restore this snapshot anyway, create an EtcdRestore with source.snapshot`;
    return { kind: "Fail", reason: "QuorumReturned", message };
  }
  const refusal = checkImage(observation);
  if (refusal) return refusal;
  if (recordedUid === undefined) {
    const verificationStep = verifySnapshot(observation, snapshot);
    if (verificationStep) return verificationStep;
  }
  const obstacle = restoreObstacle(cluster);
  const failure = snapshotFailure(observation, cluster) ?? overdueFailure(observation, cluster, obstacle);
  if (failure) return { kind: "Fail", reason: failure.reason, message: `${failure.message}. Nothing was changed` };
  const saving = obstacle === undefined ? pendingSnapshotText(observation, cluster) : undefined;
  if (saving !== undefined)
    return {
      kind: "Wait",
      phase: "Validating",
      reason: "SavingData",
      message: saving,
      clusterUid: cluster.metadata.uid,
    };
  const message = `waiting for EtcdCluster ${name} to stop and restart from ${snapshot.key}`;
  return {
    kind: "Wait",
    phase: "Fetching",
    reason: obstacle === undefined ? "Stopping" : "ClusterNotReady",
    message: obstacle === undefined ? message : `${message}: ${obstacle}`,
    clusterUid: cluster.metadata.uid,
  };
}

/** Checks whether a restore in place is too old to begin. The cluster checks that too, because it may act first. */
export function isExpired({ metadata }: EtcdRestore, nowMs: number): boolean {
  return nowMs - Date.parse(metadata.creationTimestamp ?? "") >= BEGIN_LIMIT_MS;
}

function overdueFailure(
  { restore, nowMs }: RestoreObservation,
  { status }: EtcdCluster,
  obstacle: string | undefined,
): JobProblem | undefined {
  if (obstacle === undefined || !(nowMs - Date.parse(restore.status?.startedAt ?? "") >= OBSTACLE_LIMIT_MS))
    return undefined;
  return findCondition(status?.conditions, "Ready")?.reason === "RestoreBlocked"
    ? { reason: "NodeUnavailable", message: obstacle }
    : {
        reason: "RequestExpired",
        message: `the restore has waited for an hour: ${obstacle}, and create another EtcdRestore`,
      };
}

/**
 * Checks whether a restore returns to the snapshot of one member of the current cluster. The other members may have later
 * writes. The snapshot of a cluster that has been replaced is all that is left of it.
 */
export function isFromSurvivor({ status }: EtcdRestore, cluster: EtcdCluster): boolean {
  const { member, clusterID = cluster.status?.clusterID } = status?.snapshot ?? {};
  return member !== undefined && clusterID === cluster.status?.clusterID;
}

/**
 * Delays completion until the restore is recorded on the claims. Without that record, a re-created EtcdRestore would
 * run again.
 */
function completeOnceRecorded(observation: RestoreObservation, step: RestoreStep): RestoreStep {
  if (step.kind !== "Complete") return step;
  if (observation.completedRestores.includes(observation.restore.metadata.name))
    return { ...step, ...replacedDataResult(observation) };
  const message = "waiting until the cluster has recorded this restore on its PVCs";
  return { ...step, kind: "Wait", phase: "Joining", reason: "Joining", message };
}

function verifySnapshot(observation: RestoreObservation, snapshot: RestoreSnapshot): RestoreStep | undefined {
  const { verifyJob } = observation;
  const checking = `a Job is verifying ${snapshot.key} before the cluster stops`;
  if (strandedOn(verifyJob) !== undefined) return { kind: "CheckAgain" };
  switch (verifyJob.kind) {
    case "Missing":
      return (
        checkFits(observation, snapshot) ?? checkJobFits(observation, "check", snapshot) ?? { kind: "Check", snapshot }
      );
    case "Terminating":
      return { kind: "Wait", phase: "Validating", reason: "CheckingBackup", message: checking };
    case "Running": {
      const { reason = "CheckingBackup", message = "" } = verifyJob.problem ?? {};
      const detail =
        reason === "Unschedulable" ? `but ${message}. ${placementAdvice(observation)}` : `and is retrying: ${message}`;
      const fullMessage = verifyJob.problem ? `${checking}, ${detail}` : checking;
      return { kind: "Wait", phase: "Validating", reason, message: fullMessage, progress: verifyJob.progress };
    }
    case "Succeeded":
      return verifyJob.result?.ok && verifyJob.result.command === "backup-verify"
        ? checkFits(observation, verifyJob.result)
        : undefined;
    case "Failed":
      return { kind: "Fail", reason: verifyJob.reason, message: `${verifyJob.message}. Nothing was changed` };
  }
}

function checkFits(observation: RestoreObservation, sizes: SnapshotSizes): RestoreStep | undefined {
  if (sizes.sizeBytes === undefined) return undefined;
  return checkFreeSpace(observation, databaseBytes(sizes)) ?? checkJobFits(observation, "restore", sizes);
}

/**
 * Fails the restore if the first member's volume has too little free space. The restore Job would detect this too, but
 * only after every member has stopped.
 */
function checkFreeSpace(observation: RestoreObservation, snapshotBytes: number): RestoreStep | undefined {
  const { claim, volumeFreeBytes = Infinity } = seedOf(observation);
  const needed = restoreSpaceBytes(snapshotBytes);
  if (!(needed > volumeFreeBytes)) return undefined;
  const sizes = `the restore needs ${sizeText(needed)} next to the current data, and ${claim} has ${sizeText(volumeFreeBytes)} free`;
  const advice =
    "increase spec.storage.size, wait until status.members shows the new volumeFreeBytes, and create another EtcdRestore";
  return { kind: "Fail", reason: "NoSpace", message: `${sizes}: ${advice}. Nothing was changed` };
}

/** The advice quotes the problem of the first member, which names its node if that is why the Job cannot run. */
function placementAdvice(observation: RestoreObservation): string {
  const { claim, message } = seedOf(observation);
  const advice = `The restore needs a node with free resources that can use both the PVC ${claim} and the store: make one available, or use another store`;
  return message === undefined ? advice : `${advice}. ${message}`;
}

function seedOf({ restore, cluster, seedOrdinal }: RestoreObservation): Partial<MemberStatus> & { claim: string } {
  const { clusterName } = restore.spec;
  const row = cluster?.status?.members?.find(({ name }) => name === podName(clusterName, seedOrdinal));
  return { ...row, claim: claimName(clusterName, seedOrdinal) };
}

function failForMissingCluster(name: string, clusterUid: string | undefined): RestoreStep {
  if (clusterUid !== undefined)
    return {
      kind: "Fail",
      reason: "ClusterDeleted",
      message: `EtcdCluster ${name} was deleted before the restore completed`,
    };
  const message = `EtcdCluster ${name} does not exist: to create it, use an EtcdRestore without spec.inPlace`;
  return { kind: "Fail", reason: "ClusterNotFound", message };
}

/** Describes what prevents the cluster from beginning the restore, if anything. */
function restoreObstacle({ spec, status }: EtcdCluster): string | undefined {
  if (spec.paused) return "the cluster is paused; set spec.paused to false";
  if (spec.replicas === 0) return "the cluster is hibernated; set spec.replicas above 0";
  const { cause } = replacementOf(status) ?? {};
  if (cause === "Restore") return "another restore into the cluster is in progress";
  if (cause) return "a recovery is in progress; if it is blocked, remove spec.recovery";
  const ready = findCondition(status?.conditions, "Ready");
  if (ready?.reason === "RolloutBlocked" || ready?.reason === "RestoreBlocked") return ready.message;
  return status?.clusterID === undefined ? "the cluster is not bootstrapped yet" : undefined;
}
