import type { JobOutcome } from "../plan/backup/job-outcome.ts";
import { jobOutcome, type StoredJob } from "./backup/backup-job-outcome.ts";
import type { StoredPod } from "./cluster/cluster-objects.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";
import { creationFailure } from "./cluster/observe/pod-creation-problem.ts";

/** A Job that has no pod after this time is asked why. */
const POD_EXPECTED_MS = 10_000;

/** How a Job stands. One without a pod, for want of its ServiceAccount or by a quota, says so in events alone. */
export async function observeJob(
  { client, clock }: Pick<ControllerDependencies, "client" | "clock">,
  job: StoredJob | undefined,
  pods: readonly StoredPod[],
  startTimeoutMs?: number,
): Promise<JobOutcome> {
  const nowMs = clock.unixMs();
  const isLate = job && nowMs - Date.parse(job.metadata.creationTimestamp ?? "") >= POD_EXPECTED_MS;
  const hasPod = pods.some(
    ({ metadata, status }) =>
      status?.phase !== "Failed" && metadata.ownerReferences?.some(({ uid }) => uid === job?.metadata.uid),
  );
  const isFinished = job?.status?.conditions?.some(({ status }) => status === "True") === true;
  const refusal = isLate && !hasPod && !isFinished ? await creationFailure(client, "Job", job.metadata) : undefined;
  return jobOutcome(job, pods, nowMs, refusal, startTimeoutMs);
}
