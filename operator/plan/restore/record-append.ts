import type { JobErrorCode } from "../../types/jobs/job-error-code.ts";
import type { AppendResult } from "../../types/jobs/job-result.ts";
import type { AppendTask, TailArchive, TailVolume } from "../../types/restore/archive-tail.ts";
import type { JobOutcome, JobProblem } from "../backup/job-outcome.ts";

/** How long one Job may take, with its retries. The cluster is stopped meanwhile. */
export const APPEND_LIMIT_MS = 900_000;
/** A Job that has failed to reach its store gets no further attempt after this time. */
export const UNREACHABLE_LIMIT_MS = 180_000;
/** Keeps the causes for all volumes within one status message. */
const MAX_CAUSE_LENGTH = 300;

/** The failures that another volume would meet too. */
const STORE_FAILURES: ReadonlySet<string> = new Set<JobErrorCode>([
  "StoreUnreachable",
  "StoreRefused",
  "StoreInvalid",
  "StoreFull",
  "StoreFailed",
  "ReferenceNotFound",
]);

/** Returns the archive's record with the outcome of a task's Job, or undefined while that Job may still finish. */
export function recordAppend(
  archive: TailArchive,
  task: AppendTask,
  job: JobOutcome,
  jobAgeMs: number,
): TailArchive | undefined {
  if (job.kind === "Failed") return withFailure(archive, task, job);
  if (job.kind === "Succeeded")
    return job.result?.ok === true && job.result.command === "archive-append"
      ? withResult(archive, task, job.result)
      : withVolume(archive, task, { failure: "the result of its Job is unknown" });
  if (job.kind !== "Running") return undefined;
  if (job.strandedOn !== undefined)
    return withVolume(archive, task, { failure: `its Job does not stop on the node ${job.strandedOn}` });
  if (job.problem?.reason === "StoreUnreachable" && jobAgeMs >= UNREACHABLE_LIMIT_MS)
    return withFailure(archive, task, job.problem);
  if (jobAgeMs < APPEND_LIMIT_MS) return undefined;
  const cause = job.problem ? `: ${job.problem.message}` : "";
  return giveUp(archive, "TimedOut", `its Job took more than ${String(APPEND_LIMIT_MS / 60_000)} minutes${cause}`);
}

/** Ends the work on an archive that may lack acknowledged writes. */
export function giveUp(
  archive: TailArchive,
  outcome: Exclude<TailArchive["outcome"], "Complete" | undefined>,
  cause: string,
): TailArchive {
  return { ...archive, outcome, message: cause.slice(0, 3 * MAX_CAUSE_LENGTH) };
}

function withResult(archive: TailArchive, task: AppendTask, { revision, obstacle, log }: AppendResult): TailArchive {
  const volume = log ? { logTerm: log.term, logRevision: log.revision } : { failure: "its WAL cannot be read" };
  const recorded = { ...withVolume(archive, task, volume), ...(revision > 0 && { revision }) };
  if (obstacle === undefined) return recorded;
  const causes = {
    Compacted: `the history after revision ${String(revision)} is compacted`,
    NoBackup: "it has no backup to start from",
  };
  return giveUp(recorded, obstacle, causes[obstacle]);
}

function withFailure(archive: TailArchive, task: AppendTask, { reason, message }: JobProblem): TailArchive {
  return STORE_FAILURES.has(reason)
    ? giveUp(archive, "StoreFailed", `the store cannot be used: ${message}`)
    : withVolume(archive, task, { failure: message.slice(0, MAX_CAUSE_LENGTH) });
}

function withVolume(
  archive: TailArchive,
  { store: _store, ...attempt }: AppendTask,
  fields: Partial<TailVolume>,
): TailArchive {
  return { ...archive, volumes: [...archive.volumes, { ...attempt, ...fields }] };
}
