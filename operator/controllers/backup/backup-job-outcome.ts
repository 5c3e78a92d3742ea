import type { jobKind } from "../../kube/kinds.ts";
import type { JobOutcome, JobTrouble } from "../../plan/backup/job-outcome.ts";
import { needsPerson } from "../../types/job-error-code.ts";
import {
  ARCHIVE_CONTAINER,
  FETCH_CONTAINER,
  type RESTORE_COMPONENT,
  type BackupJobPurpose,
  type SourceJobPurpose,
} from "../../types/names.ts";
import { parseJobResult, type JobResult } from "../../types/job-result.ts";
import type { StoredPod } from "../cluster/cluster-objects.ts";

type ContainerState = NonNullable<NonNullable<StoredPod["status"]>["containerStatuses"]>[number]["state"];
export type StoredJob = NonNullable<(typeof jobKind)["objects"]>;

/** A Job's end and the last words of its pods come by different watches: so long the words are waited for. */
const LAST_WORDS_MS = 10_000;
/** A pod that has not begun after this time (no node, no image, no Secret) is not waited for any longer. */
const BEGIN_LIMIT_MS = 1_800_000;
/** What a command ends with that does not know its flags; it leaves no result. */
const EXIT_USAGE = 2;
/** What pods say while nothing is the matter with them. */
const BEGINNING: ReadonlySet<string> = new Set(["ContainerCreating", "PodInitializing"]);
/** The name of the operator's own container in each kind of Job. A service mesh may inject others, in any position. */
const WORK_CONTAINERS: Readonly<Record<BackupJobPurpose | SourceJobPurpose | typeof RESTORE_COMPONENT, true>> = {
  upload: true,
  verify: true,
  delete: true,
  find: true,
  check: true,
  restore: true,
};
/** How a ResourceQuota or a LimitRange words its refusal of a pod's requests and limits. */
const RESOURCE_REFUSAL =
  /quota: .*\b(cpu|memory|ephemeral-storage)\b|(usage|limit to request ratio) per (Container|Pod)/;

/**
 * Derives the outcome of a backup or restore Job from the Job and its pods, with the message of the last pod that
 * failed. A failure that only a person can fix is final at once, even if the Job has retries left. `refusal` is the
 * reason why the Job cannot create a pod.
 */
export function jobOutcome(
  job: StoredJob | undefined,
  pods: readonly StoredPod[],
  nowMs: number,
  refusal?: string,
  beginLimitMs = BEGIN_LIMIT_MS,
): JobOutcome {
  if (!job) return { kind: "Missing" };
  if (job.metadata.deletionTimestamp !== undefined) return { kind: "Terminating" };
  const tries = pods
    .filter(({ metadata }) => metadata.ownerReferences?.some(({ uid }) => uid === job.metadata.uid))
    .map(tryOf)
    .toSorted((a, b) => a.createdMs - b.createdMs);
  const complete = conditionOf(job, "Complete");
  if (complete) return succeeded(tries, complete, nowMs);
  const besideSidecar = outcomeBesideSidecar(tries, nowMs);
  if (besideSidecar) return besideSidecar;
  const failed = conditionOf(job, "Failed");
  if (failed) return failedOutcome(job, tries, failed, nowMs);
  const hopeless = tries.find(({ trouble }) => trouble && needsPerson(trouble.reason));
  if (hopeless?.trouble) return { kind: "Failed", endedMs: nowMs, isOver: false, ...hopeless.trouble };
  return running(job, tries, nowMs, refusal, beginLimitMs);
}

interface JobCondition {
  readonly reason: string;
  readonly message: string;
  readonly sinceMs: number;
}

function conditionOf({ status }: StoredJob, type: string): JobCondition | undefined {
  const found = status?.conditions?.find((condition) => condition.type === type && condition.status === "True");
  if (!found) return undefined;
  const sinceMs = Date.parse(found.lastTransitionTime ?? "");
  return { reason: found.reason ?? type, message: found.message ?? "", sinceMs: Number.isNaN(sinceMs) ? 0 : sinceMs };
}

function succeeded(tries: readonly Try[], { sinceMs }: JobCondition, nowMs: number): JobOutcome {
  const result = tries.findLast((each) => each.result?.ok === true)?.result;
  return result || nowMs - sinceMs >= LAST_WORDS_MS ? { kind: "Succeeded", result } : { kind: "Running" };
}

/** Kubernetes neither completes nor retries a Job while a sidecar runs, and it fails a Job whose sidecar fails. */
function outcomeBesideSidecar(tries: readonly Try[], nowMs: number): JobOutcome | undefined {
  const done = tries.findLast(({ result, sidecars }) => result?.ok === true && sidecars.length > 0);
  const held = tries.find(({ heldBy }) => heldBy !== undefined);
  if (done) return { kind: "Succeeded", result: done.result, ...(held && { isHeldBySidecar: true }) };
  if (!held) return undefined;
  if (!held.trouble) return { kind: "Succeeded", result: undefined, isHeldBySidecar: true };
  const { reason, message } = held.trouble;
  return {
    kind: "Failed",
    endedMs: held.endedMs ?? nowMs,
    isOver: true,
    isHeldBySidecar: true,
    reason,
    message: `${message} (Kubernetes cannot retry the Job because the sidecar ${held.heldBy ?? ""} keeps its pod running)`,
  };
}

function failedOutcome(
  { metadata: { name }, spec, status }: StoredJob,
  tries: readonly Try[],
  { reason, message, sinceMs }: JobCondition,
  nowMs: number,
): JobOutcome {
  const last = tries.findLast(({ trouble }) => trouble !== undefined)?.trouble;
  if (!last && nowMs - sinceMs < LAST_WORDS_MS) return { kind: "Running" };
  const over = { kind: "Failed", endedMs: sinceMs, isOver: true } as const;
  if (reason === "DeadlineExceeded") {
    const limit = `the Job ${name} did not finish within ${String(spec?.activeDeadlineSeconds ?? 0)} seconds`;
    return { ...over, reason, message: last ? `${limit}: ${last.message}` : limit };
  }
  if (!last) return { ...over, reason: "JobFailed", message: `the Job ${name} failed: ${message}` };
  const count = status?.failed ?? 1;
  const tried = count > 1 ? ` (tried ${String(count)} times)` : "";
  return { ...over, reason: last.reason, message: `${last.message}${tried}` };
}

function running(
  { metadata }: StoredJob,
  tries: readonly Try[],
  nowMs: number,
  refusal: string | undefined,
  beginLimitMs: number,
): JobOutcome {
  const refused = refusal === undefined ? undefined : refusedPod(metadata.name, refusal);
  const trouble = tries.findLast((each) => each.trouble !== undefined)?.trouble ?? refused;
  // An evicted pod leaves no trace, so the age of the Job does not tell how long it has been without one.
  if (tries.length === 0 && !refused) return { kind: "Running" };
  const createdMs = Date.parse(metadata.creationTimestamp ?? "");
  const changedMs = Math.max(createdMs, ...tries.map((each) => each.changedMs));
  const hasBegun = tries.some((each) => each.hasBegun);
  if (!hasBegun && nowMs - changedMs >= beginLimitMs) {
    const waited = `no pod of the Job ${metadata.name} started within ${String(beginLimitMs / 60_000)} minutes`;
    const message = trouble ? `${waited}: ${trouble.message}` : waited;
    const reason = trouble?.reason ?? "JobNotStarted";
    return { kind: "Failed", endedMs: nowMs, isOver: false, reason, message };
  }
  const isWorking = tries.some((each) => each.isWorking);
  // If every pod has ended, Kubernetes is about to create another, perhaps for an evicted one that is gone.
  const isWaiting = tries.some((each) => each.isPending);
  if (hasBegun && !isWorking && (isWaiting || refused) && nowMs - changedMs >= BEGIN_LIMIT_MS) {
    const waited = `no pod of the Job ${metadata.name} has run for ${String(BEGIN_LIMIT_MS / 60_000)} minutes`;
    const message = trouble ? `${waited}: ${trouble.message}` : waited;
    // Not the reason of a pod that cannot start: that would declare a volume unreachable which an earlier pod reached.
    const reason = tries.findLast((each) => each.hasBegun)?.trouble?.reason ?? "DeadlineExceeded";
    return { kind: "Failed", endedMs: nowMs, isOver: false, reason, message };
  }
  const isRetrying = tries.length > 0 && tries.at(-1)?.trouble === undefined;
  return { kind: "Running", ...(trouble && { trouble, ...(isRetrying && { isRetrying: true }) }) };
}

function refusedPod(job: string, refusal: string): JobTrouble {
  const remedy = RESOURCE_REFUSAL.test(refusal)
    ? `. Set spec.jobs.resources in the EtcdBackupStore, then delete the Job ${job} so that the operator creates it again`
    : "";
  return { reason: "FailedCreate", message: `the Job ${job} cannot create a pod: ${refusal}${remedy}` };
}

/** One pod of a Job. */
interface Try {
  readonly createdMs: number;
  /** When the pod was created or deleted, or when one of its containers last finished. */
  readonly changedMs: number;
  readonly hasBegun: boolean;
  readonly isWorking: boolean;
  /** Whether the work has yet to end. */
  readonly isPending: boolean;
  readonly result: JobResult | undefined;
  readonly trouble: JobTrouble | undefined;
  readonly endedMs: number | undefined;
  /** Names of the injected containers. Kubernetes itself stops native sidecars, which are init containers. */
  readonly sidecars: readonly string[];
  /** The sidecar that keeps the pod running after the work has ended. */
  readonly heldBy: string | undefined;
}

function tryOf(pod: StoredPod): Try {
  const state = stateOf(pod);
  const result = parseJobResult(state?.terminated?.message);
  const sidecars = pod.status?.containerStatuses?.filter(({ name }) => !Object.hasOwn(WORK_CONTAINERS, name)) ?? [];
  const finishedAt = state?.terminated?.finishedAt;
  const isOverUndisturbed = state?.terminated !== undefined && !isDisrupted(pod);
  return {
    endedMs: finishedAt ? new Date(finishedAt).getTime() : undefined,
    sidecars: sidecars.map(({ name }) => name),
    heldBy: isOverUndisturbed ? sidecars.find((each) => each.state?.running !== undefined)?.name : undefined,
    createdMs: Date.parse(pod.metadata.creationTimestamp ?? ""),
    changedMs: lastChangeMs(pod),
    isWorking: pod.metadata.deletionTimestamp === undefined && state?.running !== undefined,
    isPending: state?.terminated === undefined && pod.status?.phase !== "Failed",
    hasBegun: state?.running !== undefined || state?.terminated !== undefined,
    result,
    trouble: result ? (result.ok ? undefined : troubleOf(result.error)) : podTrouble(pod),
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

/** Kubernetes is stopping the whole pod, and the Job will create another. */
function isDisrupted({ metadata, status }: StoredPod): boolean {
  const isTarget = status?.conditions?.some((each) => each.type === "DisruptionTarget" && each.status === "True");
  return metadata.deletionTimestamp !== undefined || isTarget === true;
}

function troubleOf({ code, message }: { readonly code: string; readonly message: string }): JobTrouble {
  return { reason: code, message };
}

/** Of the container that does the work. The operator's init containers come first, each until it has succeeded. */
function stateOf({ status }: StoredPod): ContainerState | undefined {
  const unfinished = [FETCH_CONTAINER, ARCHIVE_CONTAINER]
    .map((wanted) => status?.initContainerStatuses?.find(({ name }) => name === wanted)?.state)
    .find((state) => state && state.terminated?.exitCode !== 0);
  if (unfinished) return unfinished;
  return status?.containerStatuses?.find(({ name }) => Object.hasOwn(WORK_CONTAINERS, name))?.state;
}

/** What is the matter with a pod that did not say so itself. */
function podTrouble(pod: StoredPod): JobTrouble | undefined {
  const { metadata, status } = pod;
  const { name } = metadata;
  const { terminated, waiting } = stateOf(pod) ?? {};
  if (status?.phase === "Failed" && status.reason !== undefined) {
    return { reason: status.reason, message: `the pod ${name}: ${status.message ?? status.reason}` };
  }
  if (terminated && terminated.exitCode !== 0) {
    const reason = terminated.reason ?? "Error";
    const lines = terminated.message?.trimEnd().split("\n") ?? [];
    const words = lines.findLast((line) => line.startsWith("Error: ")) ?? lines.at(-1) ?? "";
    const end = `the pod ${name} terminated with ${reason} (exit code ${String(terminated.exitCode)})`;
    const message = words === "" ? end : `${end}: ${words}`;
    return { reason: terminated.exitCode === EXIT_USAGE ? "InvalidArguments" : reason, message };
  }
  if (waiting?.reason !== undefined && !BEGINNING.has(waiting.reason)) {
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
