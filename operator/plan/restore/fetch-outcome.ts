import { needsManualIntervention } from "../../types/jobs/job-error-code.ts";
import type { JobOutcome, JobProblem } from "../backup/job-outcome.ts";
import type { JobProgress } from "../../types/jobs/job-progress.ts";

/**
 * The progress of restoring a snapshot into the first member's volume. `revision` is undefined if it is no longer
 * known, or if nothing was fetched because a member already owned the volume.
 */
export type FetchOutcome =
  | { readonly kind: "NotBegun" }
  | {
      readonly kind: "Running";
      readonly problem?: JobProblem;
      readonly progress?: JobProgress | undefined;
      readonly isRetrying?: true;
    }
  | { readonly kind: "Restored"; readonly revision: number | undefined }
  | ({ readonly kind: "Failed" } & JobProblem);

/** The record on a claim that its volume has been restored. */
export interface RestoredVolume {
  readonly revision: number | undefined;
}

/**
 * Derives the progress of the restore. Once the claim records the restore, that record is used. Until then, the
 * progress comes from the restore Job. A Job that failed for a transient reason counts as running, because the operator
 * retries it.
 */
export function fetchOutcome(job: JobOutcome, restored: RestoredVolume | undefined): FetchOutcome {
  if (restored) return { kind: "Restored", revision: restored.revision };
  switch (job.kind) {
    case "Missing":
    case "Terminating":
      return { kind: "NotBegun" };
    case "Running":
      return job;
    case "Succeeded":
      return { kind: "Running" };
    case "Failed": {
      const problem = { reason: job.reason, message: job.message };
      return needsManualIntervention(job.reason) ? { kind: "Failed", ...problem } : { kind: "Running", problem };
    }
  }
}
