import type { JobResult } from "../../types/jobs/job-result.ts";
import type { JobProgress } from "../../types/jobs/job-progress.ts";

/** A problem with a Job, as the reason and message of a condition. */
export interface JobProblem {
  readonly reason: string;
  readonly message: string;
}

/**
 * The observed state of a backup or restore Job.
 * - `result` is undefined if the Job succeeded but its result can no longer be read.
 * - `isRetrying` means that the problem occurred in an earlier pod, and the newest pod has no problem.
 * - `isTerminal` is false if the operator considers the Job failed, but Kubernetes would keep retrying it.
 * - `isHeldBySidecar` means that the work has finished, but an injected sidecar keeps the pod and the Job running.
 * - `strandedOn` is the node of a pod that has long been due to stop, as on a dead node. Kubernetes starts no other pod
 *   while that one exists, and it may still run.
 */
export type JobOutcome =
  | { readonly kind: "Missing" | "Terminating" }
  | {
      readonly kind: "Running";
      readonly problem?: JobProblem;
      readonly progress?: JobProgress | undefined;
      readonly isRetrying?: true;
      readonly strandedOn?: string;
    }
  | { readonly kind: "Succeeded"; readonly result: JobResult | undefined; readonly isHeldBySidecar?: true }
  | ({
      readonly kind: "Failed";
      readonly endedMs: number;
      readonly isTerminal: boolean;
      readonly isHeldBySidecar?: true;
      readonly strandedOn?: string;
    } & JobProblem);

/** Returns the node on which the Job's pod is stranded, if it is. */
export function strandedOn(outcome: JobOutcome): string | undefined {
  return "strandedOn" in outcome ? outcome.strandedOn : undefined;
}

/** The `reason` values of the problems that only delay a pod's start. */
export const START_DELAY_REASONS: ReadonlySet<string> = new Set([
  "Unschedulable",
  "FailedCreate",
  "ErrImagePull",
  "ImagePullBackOff",
]);
