import { SNAPSHOT_JOB_DEADLINE_SECONDS } from "../../types/jobs/job-deadline.ts";
import type { Job } from "../kubernetes-objects.ts";

/** How often a Job is tried again before it has failed; a pod that its node had to give up is not counted. */
const RETRIES = 3;
/** What a command ends with when only a person can help. */
const EXIT_PERMANENT_FAILURE = 2;
/** The Jobs whose time does not depend on the size of a snapshot. */
const SHORT_JOBS: ReadonlySet<string | undefined> = new Set(["delete", "find"]);
/** The deadline of a Job that is not limited by its progress. */
export const DEADLINE_SECONDS = 6 * 3600;

/**
 * How long a Job tries whose work that container does, or all of them do if undefined. A drained node is no failure of the
 * work; a store that refuses the keys will refuse them again.
 */
export function jobLimits(
  containerName?: string,
): Pick<Job["spec"], "backoffLimit" | "activeDeadlineSeconds" | "podFailurePolicy"> {
  return {
    backoffLimit: RETRIES,
    activeDeadlineSeconds: SHORT_JOBS.has(containerName) ? DEADLINE_SECONDS : SNAPSHOT_JOB_DEADLINE_SECONDS,
    podFailurePolicy: {
      rules: [
        {
          action: "FailJob",
          onExitCodes: {
            ...(containerName !== undefined && { containerName }),
            operator: "In",
            values: [EXIT_PERMANENT_FAILURE],
          },
        },
        { action: "Ignore", onPodConditions: [{ type: "DisruptionTarget", status: "True" }] },
      ],
    },
  };
}
