import type { JobOutcome } from "../plan/backup/job-outcome.ts";
import { jobOutcome, type StoredJob } from "./backup/backup-job-outcome.ts";
import type { StoredPod } from "./cluster/cluster-objects.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";
import { creationFailure, POD_EXPECTED_MS } from "./cluster/observe/pod-creation-problem.ts";
import { strandedPods } from "./stranded-pods.ts";

/**
 * Observes the outcome of a Job. If the Job cannot create a pod, for example because of a missing ServiceAccount or a
 * quota, only the Job's events report the cause.
 */
export async function observeJob(
  { client, clock }: Pick<ControllerDependencies, "client" | "clock">,
  job: StoredJob | undefined,
  pods: readonly StoredPod[],
  startTimeoutMs?: number,
): Promise<JobOutcome> {
  const nowMs = clock.unixMs();
  const isPodOverdue = job && nowMs - Date.parse(job.metadata.creationTimestamp ?? "") >= POD_EXPECTED_MS;
  const hasPod = pods.some(
    ({ metadata, status }) =>
      status?.phase !== "Failed" && metadata.ownerReferences?.some(({ uid }) => uid === job?.metadata.uid),
  );
  const isFinished = job?.status?.conditions?.some(({ status }) => status === "True") === true;
  const refusal =
    isPodOverdue && !hasPod && !isFinished ? await creationFailure(client, "Job", job.metadata) : undefined;
  const outcome = jobOutcome(job, pods, nowMs, refusal, startTimeoutMs);
  const isUnfinished = outcome.kind === "Running" || (outcome.kind === "Failed" && !outcome.isTerminal);
  const [stranded] = job ? strandedPods(job, pods, nowMs) : [];
  return isUnfinished && stranded ? { ...outcome, strandedOn: stranded.spec?.nodeName ?? "" } : outcome;
}
