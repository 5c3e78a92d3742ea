import { DiskError } from "../../../server/lib/ports/disk-error.ts";
import type { Disk } from "../../../server/lib/ports/disk.ts";
import { isTransientJobError } from "../../types/jobs/job-error-code.ts";
import type { FailedResult, JobResult } from "../../types/jobs/job-result.ts";
import type { JobError } from "./job-error.ts";

/**
 * The maximum length of an error message in a result. The kubelet keeps 4096 bytes of a termination message, and the
 * other fields of a result need less than half of that.
 */
const MAX_MESSAGE_LENGTH = 1500;

/** The default path from which the kubelet reads a container's termination message. */
const TERMINATION_LOG = "/dev/termination-log";

/** The destinations of a command's log and result. */
export interface JobEnvironment {
  /** Writes a line to the pod's log. */
  readonly log: (line: string) => void;
  /** The file that receives the result, in addition to the log. Defaults to the pod's termination log. */
  readonly resultFile?: string | undefined;
  /** The port on which the operator asks for the progress. */
  readonly progressPort?: number | undefined;
  /** The UID of the pod, by which the operator identifies itself on that port. */
  readonly podUid?: string | undefined;
  /** The limit of the pod's ephemeral storage, if the work folder counts against it. */
  readonly spaceLimitBytes?: number | undefined;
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

/** Converts an error to a failed result, and truncates a long message. */
export function failedResult({ code, message }: JobError): FailedResult {
  const truncated = message.length <= MAX_MESSAGE_LENGTH ? message : `${message.slice(0, MAX_MESSAGE_LENGTH)} …`;
  return { ok: false, error: { code, message: truncated, retryable: isTransientJobError(code) } };
}

/** The exit codes for success, for a failure that a retry may fix, and for a failure that needs manual intervention. */
export const JobExit = { done: 0, tryAgain: 1, failed: 2 } as const;

/** Returns the exit code for a result. */
export function exitCodeOf(result: JobResult): number {
  if (result.ok) return JobExit.done;
  return result.error.retryable ? JobExit.tryAgain : JobExit.failed;
}

/**
 * Writes a result to the container's termination message file. Disk errors are ignored, because that file does not
 * exist outside a pod.
 */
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
