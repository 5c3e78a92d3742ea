import { needsManualIntervention } from "../../../types/jobs/job-error-code.ts";
import { claimName, podName, restoreJobName } from "../../../types/names.ts";
import { strandedOn } from "../../backup/job-outcome.ts";
import { appendArchiveTail } from "./append-archive-tail.ts";
import { backUpVolumes, useSurvivorVolume } from "./back-up-volumes.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import { bootstrapOperation } from "./bootstrap-operation.ts";
import type { Decision } from "../decision.ts";
import { claimAt, podAt, unboundClaimMessage } from "../member-pod.ts";
import { fenceAdvice } from "../node-problem.ts";
import type { Claim, SeedRestore, Observation } from "../observation.ts";
import { withProgress } from "../../../types/jobs/job-progress.ts";

/** The retry delays after a transient failure, and after a failure that a user has to fix. */
const JOB_RETRY_MS = { transient: 60_000, needsUser: 300_000 } as const;

/**
 * Plans the restore of a backup into the volume of the seed, which is the first member of a new cluster. A Job restores
 * the backup before the cluster has any pod. Completion is recorded on the claim itself, so a re-created claim is
 * restored again, and the cluster never bootstraps on a volume that lacks the backup.
 */
export function restoreSeedVolume(observation: Observation): Decision | undefined {
  const { seedRestore, pods, statefulSet } = observation;
  const claim = claimAt(observation, 0);
  if (!seedRestore || hasSeedStarted(observation)) return undefined;
  const foreignClaims = observation.claims.filter(({ isOwned, terminating }) => !isOwned && !terminating);
  if (foreignClaims.length > 0) return blockOnForeignClaims(observation, foreignClaims);
  const isRestored = claim?.isRestored === true && !claim.terminating;
  if (isRestored) return seedRestore.job.kind === "Missing" ? undefined : removeFinishedJob(observation, seedRestore);
  if ((statefulSet?.replicas ?? 0) > 0) {
    const message = "stopping the pods until the backup is restored to the first volume";
    return act({ kind: "ScaleStatefulSet", replicas: 0 }, "RestoringVolume", message, bootstrapOperation(observation));
  }
  if (pods.length > 0)
    return waitForRestore(
      observation,
      `waiting for ${pods.map(({ name }) => name).join(", ")} to stop${fencingAdvice(observation)}`,
    );
  return (
    backUpVolumes(observation) ??
    useSurvivorVolume(observation) ??
    appendArchiveTail(observation, seedRestore) ??
    prepareRestore(observation, seedRestore)
  );
}

/** Chooses the next step of the restore once all pods have stopped. */
function prepareRestore(observation: Observation, seedRestore: SeedRestore): Decision {
  const claim = claimAt(observation, 0);
  if (claim?.terminating === true && seedRestore.job.kind !== "Missing")
    return removeFinishedJob(observation, seedRestore);
  if (claim?.terminating === true)
    return waitForRestore(observation, `waiting for ${seedClaimName(observation)} to be deleted before re-creating it`);
  if (!seedRestore.hasStore) {
    const message = `EtcdBackupStore ${seedRestore.store} does not exist in this namespace: create it to start the restore`;
    return wait("RestoreFailed", message, RETRY_MS.manualFix, bootstrapOperation(observation));
  }
  if (claim)
    return handleStrandedJob(observation, claim, seedRestore) ?? runRestoreJob(observation, claim, seedRestore);
  // A Job's result for a deleted claim does not apply to the claim that replaces it.
  return seedRestore.job.kind === "Missing" ? createClaim(observation) : removeFinishedJob(observation, seedRestore);
}

/**
 * Returns advice about pods on an unreachable node, which may still be running. Kubernetes removes such a pod only
 * after an administrator confirms that the node is off.
 */
function fencingAdvice({ pods }: Observation): string {
  const unreachable = pods.filter(({ terminating, process }) => terminating && process.kind === "Unreachable");
  if (unreachable.length === 0) return "";
  const nodes = unreachable.map(({ name, node }) => (node ? `${name} (${node.name})` : name));
  return `. If the node of ${nodes.join(" or ")} is down, power it off, then delete the Node or taint it node.kubernetes.io/out-of-service`;
}

/**
 * Checks whether the seed may have used its permit, which is the operator's signed permission to start the member. If
 * so, the data on the seed's volume must be kept. Pods from before an in-place restore do not count as evidence.
 */
function hasSeedStarted(observation: Observation): boolean {
  const { recorded, inPlaceRestore } = observation;
  const pod = podAt(observation, 0);
  if (recorded.seed?.started === true) return true;
  const isRestored = claimAt(observation, 0)?.isRestored === true;
  // The seed may have bootstrapped the cluster while its pod was unreachable, and may still be running.
  if (recorded.seed && isRestored && pod?.unresponsiveSinceMs !== undefined && pod.isForFormerData !== true)
    return true;
  if (inPlaceRestore && !isRestored) return false;
  const process = pod?.process;
  return process?.kind === "Starting" || (process?.kind === "Waiting" && process.volume !== "Empty");
}

/**
 * Handles a Job whose node has died. Its pod may still write, so no other Job may use its volume. A new cluster starts
 * over on another volume. An in-place restore has the former data there, so it waits for the node to be fenced.
 */
function handleStrandedJob(observation: Observation, { uid }: Claim, { job }: SeedRestore): Decision | undefined {
  const node = strandedOn(job);
  if (node === undefined) return undefined;
  const cause = `the pod of the Job ${restoreJobName(observation.cluster.name)} does not stop on the node ${node}`;
  const bootstrapping = bootstrapOperation(observation);
  if (observation.inPlaceRestore?.inProgress) {
    const message = `the restore cannot continue, because ${cause}: ${fenceAdvice(node)}`;
    return wait("RestoreBlocked", message, RETRY_MS.pod, bootstrapping);
  }
  const message = `restoring into a new volume, because ${cause}`;
  return act({ kind: "DeleteClaim", ordinal: 0, uid }, "RestoringVolume", message, bootstrapping);
}

function runRestoreJob(observation: Observation, { uid }: Claim, { job, problem }: SeedRestore): Decision {
  const jobName = restoreJobName(observation.cluster.name);
  switch (job.kind) {
    case "Missing": {
      if (problem !== undefined)
        return wait(
          "RestoreFailed",
          `cannot restore the volume: ${problem}`,
          RETRY_MS.manualFix,
          bootstrapOperation(observation),
        );
      const message = `creating a Job to restore the backup to the volume of ${podName(observation.cluster.name, 0)}`;
      return act({ kind: "CreateRestoreJob" }, "RestoringVolume", message, bootstrapOperation(observation));
    }
    case "Terminating":
      return waitForRestore(observation, `waiting for the Job ${jobName} to be deleted before re-creating it`);
    case "Running": {
      const details = [
        withProgress(`the Job ${jobName} is running`, job.progress),
        job.problem?.message,
        unboundClaimMessage(observation, 0),
      ];
      return waitForRestore(observation, details.filter((detail) => detail !== undefined).join("; "));
    }
    case "Succeeded": {
      const { result } = job;
      if (result?.ok !== true || result.command !== "restore-fetch")
        return deleteJob(observation, `the result of the Job ${jobName} is unknown: running it again`);
      const revision = result.outcome === "Restored" ? result.revision : undefined;
      const message = `${seedClaimName(observation)} is restored${revision === undefined ? "" : ` at revision ${String(revision)}`}`;
      const step = { kind: "MarkFilled", claimUid: uid, ...(revision !== undefined && { revision }) } as const;
      return act(step, "RestoringVolume", message, bootstrapOperation(observation));
    }
    case "Failed": {
      const retryAtMs =
        job.endedMs + (needsManualIntervention(job.reason) ? JOB_RETRY_MS.needsUser : JOB_RETRY_MS.transient);
      if (job.isTerminal && observation.nowMs >= retryAtMs)
        return deleteJob(observation, `retrying the failed Job ${jobName}: ${job.message}`);
      const message = `cannot restore the volume: ${job.message}; retrying every few minutes`;
      return wait("RestoreFailed", message, RETRY_MS.manualFix, bootstrapOperation(observation));
    }
  }
}

/**
 * Deletes the Job. While one of its pods exists, the claim cannot be deleted and its volume cannot move to another
 * node.
 */
function removeFinishedJob(observation: Observation, { job }: SeedRestore): Decision {
  const message = `removing the finished Job ${restoreJobName(observation.cluster.name)}`;
  return job.kind === "Terminating" ? waitForRestore(observation, message) : deleteJob(observation, message);
}

function createClaim(observation: Observation): Decision {
  const message = `creating ${seedClaimName(observation)} to restore the backup into`;
  return act({ kind: "CreateSeedClaim" }, "RestoringVolume", message, bootstrapOperation(observation));
}

function deleteJob(observation: Observation, message: string): Decision {
  return act({ kind: "DeleteRestoreJob" }, "RestoringVolume", message, bootstrapOperation(observation));
}

function blockOnForeignClaims(observation: Observation, foreignClaims: readonly Claim[]): Decision {
  const names = foreignClaims.map(({ ordinal }) => claimName(observation.cluster.name, ordinal)).join(", ");
  const message = `${names}: retained from an earlier cluster, which blocks the restore. Delete these PVCs if you do not need their data, or restore into a cluster with another name. To reuse their data instead, set spec.bootstrap.adopt to ${foreignClaims[0]?.formerUid ?? "their label kvorum.io/cluster-uid"}`;
  return wait("ForeignVolume", message, RETRY_MS.manualFix, observation.recorded.operation);
}

function waitForRestore(observation: Observation, message: string): Decision {
  return wait("RestoringVolume", message, RETRY_MS.pod, bootstrapOperation(observation));
}

function seedClaimName({ cluster }: Observation): string {
  return claimName(cluster.name, 0);
}
