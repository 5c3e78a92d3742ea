import { SNAPSHOT_JOB_DEADLINE_SECONDS } from "../../types/jobs/job-deadline.ts";
import type { Job } from "../kubernetes-objects.ts";

/**
 * The number of retries before a Job fails. A pod that is lost to a disruption, such as a node drain, does not count.
 */
const RETRIES = 3;
/** The exit code of a command whose failure needs manual intervention. */
const EXIT_PERMANENT_FAILURE = 2;
/** The container names of the Jobs whose duration does not depend on the size of a snapshot. */
const SHORT_JOBS: ReadonlySet<string | undefined> = new Set(["delete", "find"]);
/** The deadline of a Job that transfers no snapshot. */
const SHORT_DEADLINE_SECONDS = 6 * 3600;

/**
 * Returns the retry limit, the deadline and the failure policy of a Job. `containerName` is the container that does the
 * work. If it is undefined, the policy applies to all containers.
 *
 * A node drain does not count as a failure. A permanent error, such as rejected credentials, fails the Job at once,
 * because a retry would fail again.
 */
export function jobLimits(
  containerName?: string,
): Pick<Job["spec"], "backoffLimit" | "activeDeadlineSeconds" | "podFailurePolicy"> {
  return {
    backoffLimit: RETRIES,
    activeDeadlineSeconds: SHORT_JOBS.has(containerName) ? SHORT_DEADLINE_SECONDS : SNAPSHOT_JOB_DEADLINE_SECONDS,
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
