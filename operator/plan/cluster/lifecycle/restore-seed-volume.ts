import { needsPerson } from "../../../types/job-error-code.ts";
import { claimName, podName, restoreJobName } from "../../../types/names.ts";
import { backUpVolumes } from "./back-up-volumes.ts";
import { RETRY_MS, act, operation, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { claimAt, podAt, unboundClaim } from "../member-pod.ts";
import type { Claim, Filling, Observation } from "../observation.ts";

/** After a failure that may pass, and after one that a person has to do something about. */
const AGAIN_MS = { soon: 60_000, late: 300_000 } as const;

/**
 * Plans the restore of a backup into the first member's volume, for a cluster that bootstraps from a backup. A Job does
 * this before the cluster has any pod. Completion is recorded on the claim, so a claim that replaces it is restored
 * too, and the cluster never bootstraps on a volume that lacks the backup.
 */
export function restoreSeedVolume(observation: Observation): Decision | undefined {
  const { filling, pods, statefulSet } = observation;
  const claim = claimAt(observation, 0);
  if (!filling || hasBegun(observation)) return undefined;
  const left = observation.claims.filter(({ isOurs, terminating }) => !isOurs && !terminating);
  if (left.length > 0) return notOurs(observation, left);
  const isFilled = claim?.isFilled === true && !claim.terminating;
  if (isFilled) return filling.job.kind === "Missing" ? undefined : clearAway(observation, filling);
  if ((statefulSet?.replicas ?? 0) > 0) {
    const message = "stopping the pods until the backup is restored to the first volume";
    return act({ kind: "ScaleStatefulSet", replicas: 0 }, "RestoringVolume", message, founding(observation));
  }
  if (pods.length > 0)
    return pending(
      observation,
      `waiting for ${pods.map(({ name }) => name).join(", ")} to stop${fencingAdvice(observation)}`,
    );
  return backUpVolumes(observation) ?? fill(observation, filling);
}

/** With no pod left. */
function fill(observation: Observation, filling: Filling): Decision {
  const claim = claimAt(observation, 0);
  if (claim?.terminating === true && filling.job.kind !== "Missing") return clearAway(observation, filling);
  if (claim?.terminating === true)
    return pending(observation, `waiting for ${nameOf(observation)} to be deleted before re-creating it`);
  if (!filling.hasStore) {
    const message = `EtcdBackupStore ${filling.store} does not exist in this namespace: create it to start the restore`;
    return wait("RestoreFailed", message, RETRY_MS.person, founding(observation));
  }
  if (claim) return work(observation, claim, filling);
  // What a Job did to a claim that is gone says nothing of the next one.
  return filling.job.kind === "Missing" ? makeClaim(observation) : clearAway(observation, filling);
}

/** A pod on a silent node may still run. Kubernetes removes it only once somebody vouches that the node is off. */
function fencingAdvice({ pods }: Observation): string {
  const silent = pods.filter(({ terminating, process }) => terminating && process.kind === "Unreachable");
  if (silent.length === 0) return "";
  return `. If the node of ${silent.map(({ name }) => name).join(" or ")} is down, power it off, then delete the Node or taint it node.kubernetes.io/out-of-service`;
}

/** The seed has leave, or has had it: what is in its volume counts. Pods of before a restore in place say nothing of that. */
function hasBegun(observation: Observation): boolean {
  const { latched, replacement } = observation;
  const pod = podAt(observation, 0);
  if (latched.seed?.started === true) return true;
  const isFilled = claimAt(observation, 0)?.isFilled === true;
  // The cluster may have been founded while nobody could ask, and run in this pod.
  if (latched.seed && isFilled && pod?.silentSinceMs !== undefined && pod.isFormer !== true) return true;
  if (replacement && !isFilled) return false;
  const process = pod?.process;
  return process?.kind === "Starting" || (process?.kind === "Waiting" && process.volume !== "Empty");
}

function work(observation: Observation, { uid }: Claim, { job }: Filling): Decision {
  const jobName = restoreJobName(observation.cluster.name);
  switch (job.kind) {
    case "Missing": {
      const message = `creating a Job to restore the backup to the volume of ${podName(observation.cluster.name, 0)}`;
      return act({ kind: "CreateRestoreJob" }, "RestoringVolume", message, founding(observation));
    }
    case "Terminating":
      return pending(observation, `waiting for the Job ${jobName} to be deleted before re-creating it`);
    case "Running": {
      const facts = [`the Job ${jobName} is running`, job.trouble?.message, unboundClaim(observation, 0)];
      return pending(observation, facts.filter((fact) => fact !== undefined).join("; "));
    }
    case "Succeeded": {
      const { result } = job;
      if (result?.ok !== true || result.command !== "restore-fetch")
        return deleteJob(observation, `the result of the Job ${jobName} is unknown: running it again`);
      const revision = result.outcome === "Restored" ? result.revision : undefined;
      const message = `${nameOf(observation)} is restored${revision === undefined ? "" : ` at revision ${String(revision)}`}`;
      const step = { kind: "MarkFilled", claimUid: uid, ...(revision !== undefined && { revision }) } as const;
      return act(step, "RestoringVolume", message, founding(observation));
    }
    case "Failed": {
      const againMs = job.endedMs + (needsPerson(job.reason) ? AGAIN_MS.late : AGAIN_MS.soon);
      if (job.isOver && observation.nowMs >= againMs)
        return deleteJob(observation, `retrying the failed Job ${jobName}: ${job.message}`);
      const message = `cannot restore the volume: ${job.message}; retrying every few minutes`;
      return wait("RestoreFailed", message, RETRY_MS.person, founding(observation));
    }
  }
}

/** A claim cannot go, nor its volume to another node, while there is a pod of the Job. */
function clearAway(observation: Observation, { job }: Filling): Decision {
  const message = `removing the finished Job ${restoreJobName(observation.cluster.name)}`;
  return job.kind === "Terminating" ? pending(observation, message) : deleteJob(observation, message);
}

function makeClaim(observation: Observation): Decision {
  const message = `creating ${nameOf(observation)} to restore the backup into`;
  return act({ kind: "CreateSeedClaim" }, "RestoringVolume", message, founding(observation));
}

function deleteJob(observation: Observation, message: string): Decision {
  return act({ kind: "DeleteRestoreJob" }, "RestoringVolume", message, founding(observation));
}

function notOurs(observation: Observation, left: readonly Claim[]): Decision {
  const names = left.map(({ ordinal }) => claimName(observation.cluster.name, ordinal)).join(", ");
  const message = `${names}: retained from an earlier cluster, which blocks the restore. Delete these PVCs if you do not need their data, or restore into a cluster with another name. To reuse their data instead, set spec.bootstrap.adopt to ${left[0]?.formerUid ?? "their label kvorum.io/cluster-uid"}`;
  return wait("ForeignVolume", message, RETRY_MS.person, observation.latched.operation);
}

function pending(observation: Observation, message: string): Decision {
  return wait("RestoringVolume", message, RETRY_MS.pod, founding(observation));
}

function nameOf({ cluster }: Observation): string {
  return claimName(cluster.name, 0);
}

function founding(observation: Observation): ReturnType<typeof operation> {
  return operation(observation, "Bootstrap", podName(observation.cluster.name, 0));
}
