import { withProgress } from "../../../types/jobs/job-progress.ts";
import { claimName } from "../../../types/names.ts";
import {
  appendJobName,
  appendTaskId,
  incompleteArchiveText,
  type AppendTask,
  type TailArchive,
} from "../../../types/restore/archive-tail.ts";
import type { JobOutcome } from "../../backup/job-outcome.ts";
import { acknowledgedLimit, committedEnd, type Membership } from "../../restore/compare-logs.ts";
import { giveUp, recordAppend } from "../../restore/record-append.ts";
import type { Decision } from "../decision.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import type { Claim, Observation, SeedRestore } from "../observation.ts";
import { refusalKey } from "../refusal-backoff.ts";
import { bootstrapOperation } from "./bootstrap-operation.ts";
import { canRestartOnNode } from "./node-obstacles.ts";

/** How long a Job may wait for its node or its volume, and how long the API server may refuse to create it. */
export const APPEND_START_LIMIT_MS = 180_000;

/**
 * Appends the writes that only the stopped members' volumes have to each of the cluster's archives, before the restore
 * changes a volume. One Job at a time reads one volume, until the logs that were read show that the archive has every
 * acknowledged write. The status records each Job's outcome before the Job is deleted.
 *
 * The restore can still roll back, so a Job appends only committed revisions. If a member was killed before it stored
 * its last writes, the logs are compared, and one volume is read again. No failure blocks the restore.
 */
export function appendArchiveTail(observation: Observation, { tail, job }: SeedRestore): Decision | undefined {
  if (!tail) return undefined;
  const archive = tail.archives.find(({ outcome }) => outcome === undefined);
  if (!archive) return job.kind === "Missing" ? undefined : removeJob(observation, job, tail.job?.isStranded);
  if (tail.missingStores.includes(archive.store))
    return record(observation, giveUp(archive, "StoreFailed", "the store does not exist"));
  const membership = membershipOf(observation);
  if (membership && (archive.revision ?? 0) >= acknowledgedLimit(archive.volumes, membership))
    return record(observation, { ...archive, outcome: "Complete" });
  const task = nextTask(observation, archive, membership);
  if (!task) return record(observation, giveUp(archive, "Unconfirmed", unconfirmedCause(observation, archive)));
  if (job.kind === "Missing") return createJob(observation, archive, task);
  if (job.kind === "Terminating" || tail.job?.taskId !== appendTaskId(task))
    return removeJob(observation, job, tail.job?.isStranded);
  const recorded = recordAppend(archive, task, job, observation.nowMs - tail.job.createdMs);
  if (recorded) return record(observation, recorded);
  const { problem, progress } = job.kind === "Running" ? job : {};
  const skip = "to restore without these writes, suspend the schedule";
  const message = [withProgress(describeTask(observation, task), progress), problem?.message ?? [], skip]
    .flat()
    .join("; ");
  return wait("RestoringVolume", message, RETRY_MS.pod, bootstrapOperation(observation));
}

/** Returns undefined for a standby. Its members are learners, so their logs prove nothing about a quorum. */
function membershipOf(observation: Observation): Membership | undefined {
  if (observation.inPlaceRestore?.inProgress?.kind === "Failover") return undefined;
  const volumes = memberClaims(observation).length;
  const { voters = volumes, learners = 0 } = observation.recorded;
  return { voters, others: Math.max(learners, volumes - voters) };
}

function nextTask(
  observation: Observation,
  { store, revision = 0, volumes }: TailArchive,
  membership: Membership | undefined,
): AppendTask | undefined {
  const unread = memberClaims(observation).find(
    (claim) => !volumes.some(({ ordinal }) => ordinal === claim.ordinal) && !claimObstacle(observation, claim),
  );
  if (unread) return { store, ordinal: unread.ordinal };
  const end = membership && committedEnd(volumes, membership);
  const isTried = volumes.some(({ committedRevision }) => committedRevision !== undefined);
  return end && end.committedRevision > revision && !isTried ? { store, ...end } : undefined;
}

/** A kept claim holds the data of an earlier cluster ID. */
function memberClaims({ claims, recorded }: Observation): readonly Claim[] {
  return claims
    .filter(({ isOwned, isKept, uid }) => isOwned && !isKept && uid !== recorded.oldCopyUid)
    .toSorted((a, b) => a.ordinal - b.ordinal);
}

/** Describes why no Job could read the claim's volume. */
function claimObstacle(observation: Observation, { ordinal, terminating, unbound }: Claim): string | undefined {
  if (terminating) return "it is being deleted";
  if (unbound) return "it has no volume";
  const backup = observation.recovery?.volumes?.find((volume) => volume.ordinal === ordinal)?.backup;
  if (backup?.state === "Unreadable") return "the recovery could not back it up";
  return canRestartOnNode(observation, ordinal) ? undefined : "its node is down or cordoned";
}

function unconfirmedCause(observation: Observation, { volumes }: TailArchive): string {
  const failures = memberClaims(observation).flatMap((claim) => {
    const attempt = volumes.findLast(({ ordinal }) => ordinal === claim.ordinal);
    const failure = attempt ? attempt.failure : claimObstacle(observation, claim);
    return failure === undefined ? [] : [`${claimName(observation.cluster.name, claim.ordinal)}: ${failure}`];
  });
  const details = failures.length === 0 ? "" : ` (${failures.join("; ")})`;
  return `the readable volumes do not show which write was acknowledged last${details}`;
}

function createJob(observation: Observation, archive: TailArchive, append: AppendTask): Decision {
  const [step, operation] = [{ kind: "CreateRestoreJob", append } as const, bootstrapOperation(observation)];
  const refusal = observation.refusals.find(({ key }) => key === refusalKey(step));
  if (refusal && observation.nowMs - operation.startedMs >= APPEND_START_LIMIT_MS)
    return record(observation, giveUp(archive, "TimedOut", `its Job cannot be created: ${refusal.message}`));
  return act(step, "RestoringVolume", describeTask(observation, append), operation);
}

/** A pod that is stranded on a dead node keeps its Job and its claim, so the deletion is repeated to remove it. */
function removeJob(observation: Observation, job: JobOutcome, isStranded = false): Decision {
  const message = `removing the Job ${appendJobName(observation.cluster.name)}`;
  return job.kind === "Terminating" && !isStranded
    ? wait("RestoringVolume", message, RETRY_MS.pod, bootstrapOperation(observation))
    : act({ kind: "DeleteRestoreJob" }, "RestoringVolume", message, bootstrapOperation(observation));
}

function record(observation: Observation, archive: TailArchive): Decision {
  const message =
    archive.message === undefined
      ? `recording what the archive in EtcdBackupStore ${archive.store} has of the previous data`
      : incompleteArchiveText(archive);
  return act({ kind: "RecordArchiveTail", archive }, "RestoringVolume", message, bootstrapOperation(observation));
}

function describeTask({ cluster: { name } }: Observation, { store, ordinal }: AppendTask): string {
  return `the Job ${appendJobName(name)} is appending the last writes on ${claimName(name, ordinal)} to the archive in EtcdBackupStore ${store}`;
}
