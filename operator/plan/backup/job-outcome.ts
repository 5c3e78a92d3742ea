import type { JobResult } from "../../types/job-result.ts";

/** What is the matter with a Job, as the reason and the message of a condition. */
export interface JobTrouble {
  readonly reason: string;
  readonly message: string;
}

/**
 * How a Job stands. `result` undefined: it succeeded, and what it came to can no longer be read. Not `isOver`: it would go
 * on trying, in vain. `isHeldBySidecar`: the work has ended, but an injected sidecar keeps the pod and the Job running.
 */
export type JobOutcome =
  | { readonly kind: "Missing" | "Terminating" }
  | { readonly kind: "Running"; readonly trouble?: JobTrouble }
  | { readonly kind: "Succeeded"; readonly result: JobResult | undefined; readonly isHeldBySidecar?: true }
  | ({
      readonly kind: "Failed";
      readonly endedMs: number;
      readonly isOver: boolean;
      readonly isHeldBySidecar?: true;
    } & JobTrouble);
