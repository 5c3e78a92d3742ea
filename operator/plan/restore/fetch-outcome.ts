import { needsPerson } from "../../types/job-error-code.ts";
import type { JobOutcome, JobTrouble } from "../backup/job-outcome.ts";

/**
 * How far the volume of a restored cluster's first member is. `revision` undefined: a member had the volume already, so that
 * nothing was fetched, or nobody knows any more.
 */
export type FetchOutcome =
  | { readonly kind: "NotBegun" }
  | { readonly kind: "Running"; readonly trouble?: JobTrouble }
  | { readonly kind: "Restored"; readonly revision: number | undefined }
  | ({ readonly kind: "Failed" } & JobTrouble);

/** What a claim says of its volume, once that is filled. */
export interface FilledVolume {
  readonly revision: number | undefined;
}

/** How far it is, by the claim, and before that by the Job that fills it. A failed Job is followed by another one. */
export function fetchOutcome(job: JobOutcome, filled: FilledVolume | undefined): FetchOutcome {
  if (filled) return { kind: "Restored", revision: filled.revision };
  switch (job.kind) {
    case "Missing":
    case "Terminating":
      return { kind: "NotBegun" };
    case "Running":
      return { kind: "Running", ...(job.trouble && { trouble: job.trouble }) };
    case "Succeeded":
      return { kind: "Running" };
    case "Failed": {
      const trouble = { reason: job.reason, message: job.message };
      return needsPerson(job.reason) ? { kind: "Failed", ...trouble } : { kind: "Running", trouble };
    }
  }
}
