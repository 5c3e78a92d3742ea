import { DiskError } from "../../../server/ports/disk-error.ts";
import type { Disk } from "../../../server/ports/disk.ts";
import { isTransientJobError } from "../../types/jobs/job-error-code.ts";
import type { FailedResult, JobResult } from "../../types/jobs/job-result.ts";
import type { JobError } from "./job-error.ts";

/** kubelet keeps 4096 bytes of a container's last words; the rest of a result takes less than half. */
const MAX_MESSAGE_LENGTH = 1500;

/** Where kubelet looks for a container's last words unless the pod says otherwise. */
const TERMINATION_LOG = "/dev/termination-log";

/** What surrounds a command. */
export interface JobEnvironment {
  /** A line for whoever reads the log of the pod. */
  readonly log: (line: string) => void;
  /** Where the result goes besides the log; the pod's own place for it if undefined. */
  readonly resultFile?: string | undefined;
}

/** Reports a command's result in the log and to the kubelet, and returns the exit code. */
export async function finishJob(
  disk: Disk,
  { log, resultFile = TERMINATION_LOG }: JobEnvironment,
  result: JobResult,
): Promise<number> {
  await writeTerminationMessage(disk, resultFile, result);
  log(JSON.stringify(result));
  return exitCodeOf(result);
}

/** The result of a failure. */
export function failedResult({ code, message }: JobError): FailedResult {
  const truncated = message.length <= MAX_MESSAGE_LENGTH ? message : `${message.slice(0, MAX_MESSAGE_LENGTH)} …`;
  return { ok: false, error: { code, message: truncated, retryable: isTransientJobError(code) } };
}

/** Exit codes: done; another try may help; only a person can help. */
export const JobExit = { done: 0, tryAgain: 1, failed: 2 } as const;

/** The exit code of a result. */
export function exitCodeOf(result: JobResult): number {
  if (result.ok) return JobExit.done;
  return result.error.retryable ? JobExit.tryAgain : JobExit.failed;
}

/** Leaves a result where kubelet looks for a container's last words; outside of a pod there is no such place. */
export async function writeTerminationMessage(disk: Disk, path: string, result: JobResult): Promise<void> {
  try {
    const file = await disk.open(path, "existing");
    try {
      await file.truncate(0);
      await file.write([new TextEncoder().encode(`${JSON.stringify(result)}\n`)], 0);
    } finally {
      await file.close();
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}
