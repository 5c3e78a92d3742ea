import type { StoredJob } from "./backup/backup-job-outcome.ts";
import type { StoredPod } from "./cluster/cluster-objects.ts";

/** How long a deleted pod may outlive its grace period before its node counts as dead. */
const STRANDED_AFTER_MS = 30_000;

/** Returns the Job's pods that have long been due to stop, as on a dead node. Kubernetes then starts no other pod. */
export function strandedPods(job: StoredJob, pods: readonly StoredPod[], nowMs: number): readonly StoredPod[] {
  return pods.filter(
    ({ metadata, status }) =>
      metadata.ownerReferences?.some(({ uid }) => uid === job.metadata.uid) &&
      status?.phase !== "Succeeded" &&
      status?.phase !== "Failed" &&
      nowMs - Date.parse(metadata.deletionTimestamp ?? "") >= STRANDED_AFTER_MS,
  );
}
