import { needsManualIntervention } from "../../../types/jobs/job-error-code.ts";
import { claimName, podName, restoreJobName } from "../../../types/names.ts";
import { strandedOn } from "../../backup/job-outcome.ts";
import { RETRY_MS, act, wait, adviseStart } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { claimAt, unboundClaimMessage } from "../member-pod.ts";
import { fenceAdvice } from "../node-problem.ts";
import type { Claim, SeedRestore, Observation } from "../observation.ts";
import { withProgress } from "../../../types/jobs/job-progress.ts";
import { seedingOperation, seedOrdinal } from "./seed.ts";

/** The retry delays after a transient failure, and after a failure that a user has to fix. */
const JOB_RETRY_MS = { transient: 60_000, needsUser: 300_000 } as const;

/**
 * Plans the restore of a backup into the volume of the seed, which is the first member of a new cluster. A Job restores
 * the backup before the cluster has any pod. Completion is recorded on the claim itself, so a re-created claim is
 * restored again, and the cluster never bootstraps on a volume that lacks the backup.
 */
export function restoreSeedVolume(observation: Observation, seedRestore: SeedRestore): Decision {
  const claim = claimAt(observation, seedOrdinal(observation));
  if ((claim?.isRestored || claim?.terminating) && seedRestore.job.kind !== "Missing")
    return removeFinishedJob(observation, seedRestore);
  if (claim?.terminating === true)
    return waitForRestore(observation, `waiting for ${seedClaimName(observation)} to be deleted before re-creating it`);
  if (!seedRestore.hasStore) {
    const message = `EtcdBackupStore ${seedRestore.store} does not exist in this namespace: create it to start the restore`;
    return wait("RestoreFailed", message, RETRY_MS.manualFix, seedingOperation(observation));
  }
  if (claim)
    return handleStrandedJob(observation, claim, seedRestore) ?? runRestoreJob(observation, claim, seedRestore);
  // A Job's result for a deleted claim does not apply to the claim that replaces it.
  return seedRestore.job.kind === "Missing" ? createClaim(observation) : removeFinishedJob(observation, seedRestore);
}

/**
 * Handles a Job whose node has died. Its pod may still write, so no other Job may use its volume. A new cluster starts
 * over on another volume. An in-place restore has the former data there, so it waits for the node to be fenced.
 */
function handleStrandedJob(
  observation: Observation,
  { ordinal, uid }: Claim,
  { job }: SeedRestore,
): Decision | undefined {
  const node = strandedOn(job);
  if (node === undefined) return undefined;
  const cause = `the pod of the Job ${restoreJobName(observation.cluster.name)} does not stop on the node ${node}`;
  const bootstrapping = seedingOperation(observation);
  if (observation.replacement) {
    const message = `the restore cannot continue, because ${cause}: ${fenceAdvice(node)}`;
    return wait("RestoreBlocked", message, RETRY_MS.pod, bootstrapping);
  }
  const message = `restoring into a new volume, because ${cause}`;
  return act({ kind: "DeleteClaim", ordinal, uid }, "RestoringVolume", message, bootstrapping);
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
          seedingOperation(observation),
        );
      const message = `creating a Job to restore the backup to the volume of ${podName(observation.cluster.name, seedOrdinal(observation))}`;
      return act({ kind: "CreateRestoreJob" }, "RestoringVolume", message, seedingOperation(observation));
    }
    case "Terminating":
      return waitForRestore(observation, `waiting for the Job ${jobName} to be deleted before re-creating it`);
    case "Running": {
      const details = [
        withProgress(`the Job ${jobName} is running`, job.progress),
        job.problem?.message,
        unboundClaimMessage(observation, seedOrdinal(observation)),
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
      return act(step, "RestoringVolume", message, seedingOperation(observation));
    }
    case "Failed": {
      const retryAtMs =
        job.endedMs + (needsManualIntervention(job.reason) ? JOB_RETRY_MS.needsUser : JOB_RETRY_MS.transient);
      if (job.isTerminal && observation.nowMs >= retryAtMs)
        return deleteJob(observation, `retrying the failed Job ${jobName}: ${job.message}`);
      const message = `cannot restore the volume: ${job.message}; retrying every few minutes`;
      return wait("RestoreFailed", message, RETRY_MS.manualFix, seedingOperation(observation));
    }
  }
}

/**
 * Deletes the Job. While one of its pods exists, the claim cannot be deleted and its volume cannot move to another
 * node.
 */
export function removeFinishedJob(observation: Observation, { job }: SeedRestore): Decision {
  const message = `removing the finished Job ${restoreJobName(observation.cluster.name)}`;
  return job.kind === "Terminating" ? waitForRestore(observation, message) : deleteJob(observation, message);
}

function createClaim(observation: Observation): Decision {
  const message = `creating ${seedClaimName(observation)} to restore the backup into`;
  return act({ kind: "CreateSeedClaim" }, "RestoringVolume", message, seedingOperation(observation));
}

function deleteJob(observation: Observation, message: string): Decision {
  return act({ kind: "DeleteRestoreJob" }, "RestoringVolume", message, seedingOperation(observation));
}

/** Keeps a new cluster from being restored beside the volumes of an earlier one. */
export function blockOnForeignClaims(observation: Observation): Decision | undefined {
  const foreign = observation.claims.filter(({ isOwned, terminating }) => !isOwned && !terminating);
  if (observation.replacement || foreign.length === 0) return undefined;
  const names = foreign.map(({ ordinal }) => claimName(observation.cluster.name, ordinal)).join(", ");
  const message = `${names}: retained from an earlier cluster, which blocks the restore. Delete these PVCs if you do not need their data, or restore into a cluster with another name. To reuse their data instead, set spec.bootstrap.adopt to ${foreign[0]?.formerUid ?? "their label kvorum.io/cluster-uid"}`;
  return adviseStart("ForeignVolume", message, observation.recorded.operation);
}

function waitForRestore(observation: Observation, message: string): Decision {
  return wait("RestoringVolume", message, RETRY_MS.pod, seedingOperation(observation));
}

function seedClaimName(observation: Observation): string {
  return claimName(observation.cluster.name, seedOrdinal(observation));
}
