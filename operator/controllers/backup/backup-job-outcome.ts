import type { jobKind } from "../../kube/kinds.ts";
import type { JobOutcome, JobProblem } from "../../plan/backup/job-outcome.ts";
import { needsManualIntervention } from "../../types/jobs/job-error-code.ts";
import {
  ANNOTATIONS,
  ARCHIVE_CONTAINER,
  FETCH_CONTAINER,
  type RESTORE_COMPONENT,
  type BackupJobPurpose,
  type SourceJobPurpose,
} from "../../types/names.ts";
import { parseJobResult, type JobResult } from "../../types/jobs/job-result.ts";
import type { StoredPod } from "../cluster/cluster-objects.ts";
import { parseJobProgress } from "../../types/jobs/job-progress.ts";

type ContainerState = NonNullable<NonNullable<StoredPod["status"]>["containerStatuses"]>[number]["state"];
export type StoredJob = NonNullable<(typeof jobKind)["objects"]>;

/**
 * How long to wait for a pod's termination message after its Job has finished. The two arrive through different
 * watches.
 */
const TERMINATION_MESSAGE_WAIT_MS = 10_000;
/** How long to wait for a pod to start. It may lack a node, an image or a Secret. */
const START_TIMEOUT_MS = 1_800_000;
/** The exit code of a command that does not recognize its flags. It writes no result. */
const EXIT_USAGE = 2;
/** The waiting reasons of a container that is starting normally. */
const STARTING_REASONS: ReadonlySet<string> = new Set(["ContainerCreating", "PodInitializing"]);
/** The name of the operator's own container in each kind of Job. A service mesh may inject others, in any position. */
const WORK_CONTAINERS: Readonly<Record<BackupJobPurpose | SourceJobPurpose | typeof RESTORE_COMPONENT, true>> = {
  upload: true,
  verify: true,
  delete: true,
  find: true,
  check: true,
  restore: true,
};
/** Matches the error with which a ResourceQuota or a LimitRange rejects a pod's requests and limits. */
const RESOURCE_LIMIT_ERROR =
  /quota: .*\b(cpu|memory|ephemeral-storage)\b|(usage|limit to request ratio) per (Container|Pod)/;

/**
 * Derives the outcome of a backup or restore Job from the Job and its pods. A failed outcome includes the message of a
 * failed pod, if there is one. A failure that needs manual intervention is final immediately, even if the Job has
 * retries left. `refusal` is the reason why the Job cannot create a pod.
 */
export function jobOutcome(
  job: StoredJob | undefined,
  pods: readonly StoredPod[],
  nowMs: number,
  refusal?: string,
  startTimeoutMs = START_TIMEOUT_MS,
): JobOutcome {
  if (!job) return { kind: "Missing" };
  if (job.metadata.deletionTimestamp !== undefined) return { kind: "Terminating" };
  const attempts = pods
    .filter(({ metadata }) => metadata.ownerReferences?.some(({ uid }) => uid === job.metadata.uid))
    .map(toAttempt)
    .toSorted((a, b) => a.createdMs - b.createdMs);
  const complete = findTrueCondition(job, "Complete");
  if (complete) return succeededOutcome(attempts, complete, nowMs);
  const sidecarResult = sidecarOutcome(attempts, nowMs);
  if (sidecarResult) return sidecarResult;
  const failed = findTrueCondition(job, "Failed");
  if (failed) return failedOutcome(job, attempts, failed, nowMs);
  const permanentFailure = attempts.find(({ problem }) => problem && needsManualIntervention(problem.reason));
  if (permanentFailure?.problem)
    return { kind: "Failed", endedMs: nowMs, isTerminal: false, ...permanentFailure.problem };
  return runningOutcome(job, attempts, nowMs, refusal, startTimeoutMs);
}

interface JobCondition {
  readonly reason: string;
  readonly message: string;
  readonly sinceMs: number;
}

function findTrueCondition({ status }: StoredJob, type: string): JobCondition | undefined {
  const found = status?.conditions?.find((condition) => condition.type === type && condition.status === "True");
  if (!found) return undefined;
  const sinceMs = Date.parse(found.lastTransitionTime ?? "");
  return { reason: found.reason ?? type, message: found.message ?? "", sinceMs: Number.isNaN(sinceMs) ? 0 : sinceMs };
}

function succeededOutcome(attempts: readonly Attempt[], { sinceMs }: JobCondition, nowMs: number): JobOutcome {
  const result = attempts.findLast((attempt) => attempt.result?.ok === true)?.result;
  return result || nowMs - sinceMs >= TERMINATION_MESSAGE_WAIT_MS ? { kind: "Succeeded", result } : { kind: "Running" };
}

/**
 * Returns the outcome of a Job whose pod has sidecars. Kubernetes neither completes nor retries a Job while a sidecar
 * runs, and it fails a Job whose sidecar fails.
 */
function sidecarOutcome(attempts: readonly Attempt[], nowMs: number): JobOutcome | undefined {
  const succeededAttempt = attempts.findLast(({ result, sidecars }) => result?.ok === true && sidecars.length > 0);
  const blockedAttempt = attempts.find(({ blockingSidecar }) => blockingSidecar !== undefined);
  if (succeededAttempt)
    return { kind: "Succeeded", result: succeededAttempt.result, ...(blockedAttempt && { isHeldBySidecar: true }) };
  if (!blockedAttempt) return undefined;
  if (!blockedAttempt.problem) return { kind: "Succeeded", result: undefined, isHeldBySidecar: true };
  const { reason, message } = blockedAttempt.problem;
  return {
    kind: "Failed",
    endedMs: blockedAttempt.endedMs ?? nowMs,
    isTerminal: true,
    isHeldBySidecar: true,
    reason,
    message: `${message} (Kubernetes cannot retry the Job because the sidecar ${blockedAttempt.blockingSidecar ?? ""} keeps its pod running)`,
  };
}

function failedOutcome(
  { metadata: { name }, spec, status }: StoredJob,
  attempts: readonly Attempt[],
  { reason, message, sinceMs }: JobCondition,
  nowMs: number,
): JobOutcome {
  const lastProblem = attempts.findLast(({ problem }) => problem !== undefined)?.problem;
  if (!lastProblem && nowMs - sinceMs < TERMINATION_MESSAGE_WAIT_MS) return { kind: "Running" };
  const failure = { kind: "Failed", endedMs: sinceMs, isTerminal: true } as const;
  if (reason === "DeadlineExceeded") {
    const limit = `the Job ${name} did not finish within ${String(spec?.activeDeadlineSeconds ?? 0)} seconds`;
    return { ...failure, reason, message: lastProblem ? `${limit}: ${lastProblem.message}` : limit };
  }
  if (!lastProblem) return { ...failure, reason: "JobFailed", message: `the Job ${name} failed: ${message}` };
  const count = status?.failed ?? 1;
  const attemptsNote = count > 1 ? ` (tried ${String(count)} times)` : "";
  return { ...failure, reason: lastProblem.reason, message: `${lastProblem.message}${attemptsNote}` };
}

function runningOutcome(
  { metadata }: StoredJob,
  attempts: readonly Attempt[],
  nowMs: number,
  refusal: string | undefined,
  startTimeoutMs: number,
): JobOutcome {
  const creationProblem = refusal === undefined ? undefined : podCreationProblem(metadata.name, refusal);
  const problem = attempts.findLast((attempt) => attempt.problem !== undefined)?.problem ?? creationProblem;
  // An evicted pod leaves no trace, so the Job's age does not show how long the Job has been without a pod.
  if (attempts.length === 0 && !creationProblem) return { kind: "Running" };
  const createdMs = Date.parse(metadata.creationTimestamp ?? "");
  const changedMs = Math.max(createdMs, ...attempts.map((attempt) => attempt.changedMs));
  const hasStarted = attempts.some((attempt) => attempt.hasStarted);
  if (!hasStarted && nowMs - changedMs >= startTimeoutMs) {
    const timeoutMessage = `no pod of the Job ${metadata.name} started within ${String(startTimeoutMs / 60_000)} minutes`;
    const message = problem ? `${timeoutMessage}: ${problem.message}` : timeoutMessage;
    const reason = problem?.reason ?? "JobNotStarted";
    return { kind: "Failed", endedMs: nowMs, isTerminal: false, reason, message };
  }
  const isRunning = attempts.some((attempt) => attempt.isRunning);
  // If every pod has terminated, do not time out. Kubernetes is about to create another pod, perhaps to replace one
  // that was evicted and no longer exists.
  const hasPendingPod = attempts.some((attempt) => attempt.isPending);
  if (hasStarted && !isRunning && (hasPendingPod || creationProblem) && nowMs - changedMs >= START_TIMEOUT_MS) {
    const timeoutMessage = `no pod of the Job ${metadata.name} has run for ${String(START_TIMEOUT_MS / 60_000)} minutes`;
    const message = problem ? `${timeoutMessage}: ${problem.message}` : timeoutMessage;
    // Do not take the reason from a pod that cannot start. That reason would report a volume as unreachable although an
    // earlier pod could access it.
    const reason = attempts.findLast((attempt) => attempt.hasStarted)?.problem?.reason ?? "DeadlineExceeded";
    return { kind: "Failed", endedMs: nowMs, isTerminal: false, reason, message };
  }
  const isRetrying = attempts.length > 0 && attempts.at(-1)?.problem === undefined;
  const progress = isRunning ? parseJobProgress(metadata.annotations?.[ANNOTATIONS.progress]) : undefined;
  return {
    kind: "Running",
    ...(progress && { progress }),
    ...(problem && { problem, ...(isRetrying && { isRetrying: true }) }),
  };
}

function podCreationProblem(job: string, refusal: string): JobProblem {
  const remedy = RESOURCE_LIMIT_ERROR.test(refusal)
    ? `. Set spec.jobs.resources in the EtcdBackupStore, then delete the Job ${job} so that the operator creates it again`
    : "";
  return { reason: "FailedCreate", message: `the Job ${job} cannot create a pod: ${refusal}${remedy}` };
}

/** One attempt of a Job, which is one pod. */
interface Attempt {
  readonly createdMs: number;
  /** The time of the pod's latest change: its creation, its deletion, or the exit of one of its containers. */
  readonly changedMs: number;
  readonly hasStarted: boolean;
  readonly isRunning: boolean;
  /** Whether the pod has not failed and its work container has not exited yet. */
  readonly isPending: boolean;
  readonly result: JobResult | undefined;
  readonly problem: JobProblem | undefined;
  readonly endedMs: number | undefined;
  /**
   * The names of the injected containers. Native sidecars are not included: they are init containers, which Kubernetes
   * stops itself.
   */
  readonly sidecars: readonly string[];
  /** The name of the sidecar that keeps the pod running after the work container has exited. */
  readonly blockingSidecar: string | undefined;
}

function toAttempt(pod: StoredPod): Attempt {
  const state = workContainerState(pod);
  const result = parseJobResult(state?.terminated?.message);
  const sidecars = pod.status?.containerStatuses?.filter(({ name }) => !Object.hasOwn(WORK_CONTAINERS, name)) ?? [];
  const finishedAt = state?.terminated?.finishedAt;
  const hasExitedUndisrupted = state?.terminated !== undefined && !isDisrupted(pod);
  return {
    endedMs: finishedAt ? new Date(finishedAt).getTime() : undefined,
    sidecars: sidecars.map(({ name }) => name),
    blockingSidecar: hasExitedUndisrupted
      ? sidecars.find((sidecar) => sidecar.state?.running !== undefined)?.name
      : undefined,
    createdMs: Date.parse(pod.metadata.creationTimestamp ?? ""),
    changedMs: lastChangeMs(pod),
    isRunning: pod.metadata.deletionTimestamp === undefined && state?.running !== undefined,
    isPending: state?.terminated === undefined && pod.status?.phase !== "Failed",
    hasStarted: state?.running !== undefined || state?.terminated !== undefined,
    result,
    problem: result ? (result.ok ? undefined : resultProblem(result.error)) : podProblem(pod),
  };
}

function lastChangeMs({ metadata, status }: StoredPod): number {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const finished = containers.map(({ state }) => state?.terminated?.finishedAt);
  return Math.max(
    ...[metadata.creationTimestamp, metadata.deletionTimestamp, ...finished].map((time) =>
      new Date(time ?? 0).getTime(),
    ),
  );
}

/** Checks whether Kubernetes is stopping the whole pod, in which case the Job will create another. */
function isDisrupted({ metadata, status }: StoredPod): boolean {
  const isTarget = status?.conditions?.some(
    (condition) => condition.type === "DisruptionTarget" && condition.status === "True",
  );
  return metadata.deletionTimestamp !== undefined || isTarget === true;
}

function resultProblem({ code, message }: { readonly code: string; readonly message: string }): JobProblem {
  return { reason: code, message };
}

/**
 * Returns the state of the container that does the Job's work. If one of the operator's init containers has not
 * succeeded yet, returns the state of the first such container instead.
 */
function workContainerState({ status }: StoredPod): ContainerState | undefined {
  const unfinished = [FETCH_CONTAINER, ARCHIVE_CONTAINER]
    .map((containerName) => status?.initContainerStatuses?.find(({ name }) => name === containerName)?.state)
    .find((state) => state && state.terminated?.exitCode !== 0);
  if (unfinished) return unfinished;
  return status?.containerStatuses?.find(({ name }) => Object.hasOwn(WORK_CONTAINERS, name))?.state;
}

/** Derives a problem from the status of a pod that has not written a result. */
function podProblem(pod: StoredPod): JobProblem | undefined {
  const { metadata, status } = pod;
  const { name } = metadata;
  const { terminated, waiting } = workContainerState(pod) ?? {};
  if (status?.phase === "Failed" && status.reason !== undefined) {
    return { reason: status.reason, message: `the pod ${name}: ${status.message ?? status.reason}` };
  }
  if (terminated && terminated.exitCode !== 0) {
    const reason = terminated.reason ?? "Error";
    const lines = terminated.message?.trimEnd().split("\n") ?? [];
    const detail = lines.findLast((line) => line.startsWith("Error: ")) ?? lines.at(-1) ?? "";
    const summary = `the pod ${name} terminated with ${reason} (exit code ${String(terminated.exitCode)})`;
    const message = detail === "" ? summary : `${summary}: ${detail}`;
    return { reason: terminated.exitCode === EXIT_USAGE ? "InvalidArguments" : reason, message };
  }
  if (waiting?.reason !== undefined && !STARTING_REASONS.has(waiting.reason)) {
    return { reason: waiting.reason, message: `the pod ${name} cannot start: ${waiting.message ?? waiting.reason}` };
  }
  const scheduled = status?.conditions?.find(({ type }) => type === "PodScheduled");
  if (scheduled?.status === "False") {
    return {
      reason: scheduled.reason ?? "Unschedulable",
      message: `the pod ${name} cannot be scheduled: ${scheduled.message ?? ""}`,
    };
  }
  return undefined;
}
