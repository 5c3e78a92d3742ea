import { findCondition, timestamp, type ConditionUpdate } from "../../types/condition.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { LastRehearsal, RehearsalStatus } from "../../types/backup/rehearsal-schema.ts";
import type { JobOutcome, JobProblem } from "./job-outcome.ts";
import type { ObservedSchedule } from "./observed-schedule.ts";
import { truncateMessage } from "./status-message.ts";

const CONDITION_TYPE = "Restorable";
/**
 * The maximum delay before a rehearsal that did not pass is repeated, regardless of the schedule. A rehearsal is a test
 * restore of a backup in a throwaway Job.
 */
const RETRY_MS = 3_600_000;

/**
 * The failures that would also affect a real restore. Any other failure concerns only the Job, so it is unknown whether
 * the backup is restorable.
 */
const NOT_RESTORABLE_REASONS: ReadonlySet<string> = new Set([
  "KeyNotFound",
  "Damaged",
  "ObjectArchived",
  "ArchiveBroken",
  "Foreign",
  "BackupNotFound",
  "ReferenceNotFound",
  "StoreRefused",
  "StoreInvalid",
  "StoreUnreachable",
  "StoreFailed",
  "OOMKilled",
  "OutOfMemory",
  "MemberFailed",
]);

const REMEDIES: Readonly<Record<string, string>> = {
  OOMKilled: "Raise the memory limit in the cluster's spec.resources, or in the store's spec.jobs.resources",
  Damaged: "Set the deletionPolicy of that EtcdBackup to Delete, delete it, and check the store",
  ArchiveBroken: "Find out what changed the store. The next backup starts a new window",
};

/** The observed Job of a rehearsal, which restores a backup only to prove that the backup is restorable. */
export interface ObservedRehearsal {
  readonly uid: string;
  readonly backup: string;
  /**
   * Whether the Job also rebuilds a revision from the archive, which is the stored history of the cluster's changes.
   */
  readonly hasArchive: boolean;
  readonly createdMs: number;
  readonly outcome: JobOutcome;
}

/** The fields of a schedule's status that describe its rehearsals. */
export interface RehearsalReport {
  readonly rehearsal: RehearsalStatus;
  readonly lastRehearsal?: LastRehearsal | undefined;
  readonly condition: ConditionUpdate<typeof CONDITION_TYPE>;
}

/** Checks whether a rehearsal is due. After a change of the spec, a rehearsal that did not pass is due immediately. */
export function isRehearsalDue({ schedule, nowMs }: ObservedSchedule): boolean {
  const { metadata, status } = schedule;
  const { nextTime, jobUID } = status?.rehearsal ?? {};
  if (jobUID === undefined) return true;
  if (status?.observedGeneration !== metadata.generation && !hasLastRehearsalPassed(schedule)) return true;
  return Date.parse(nextTime ?? "") <= nowMs;
}

/**
 * Chooses the backup to rehearse, alternating between the newest and the oldest. A backup whose rehearsal did not pass
 * is chosen again, so that the success of another backup cannot hide the failure. A lost cluster's backups prove
 * nothing about the current one.
 */
export function backupToRehearse({ schedule, finishedBackups, backups }: ObservedSchedule): EtcdBackup | undefined {
  const names = finishedBackups
    .filter(({ outcome, isOfLostCluster }) => outcome !== "Failed" && isOfLostCluster !== true)
    .toSorted((a, b) => a.endedMs - b.endedMs)
    .map(({ name }) => name);
  const last = schedule.status?.rehearsal?.backup ?? "";
  const wasOldest = !names.includes(last) || last === names[0];
  const name = !hasLastRehearsalPassed(schedule) && names.includes(last) ? last : wasOldest ? names.at(-1) : names[0];
  return backups.find(({ metadata }) => metadata.name === name);
}

function hasLastRehearsalPassed({ status }: EtcdBackupSchedule): boolean {
  return findCondition(status?.conditions, CONDITION_TYPE)?.status === "True";
}

/**
 * Builds the report while there is no new rehearsal result. `problem` explains why no rehearsal can run. `nextMs` is
 * the next scheduled time.
 */
export function pendingReport(
  { metadata, status }: EtcdBackupSchedule,
  nextMs: number,
  problem?: JobProblem,
): RehearsalReport {
  const previous = findCondition(status?.conditions, CONDITION_TYPE);
  const { lastRehearsal, observedGeneration } = status ?? {};
  const { progress: _outdated, ...rehearsal } = status?.rehearsal ?? {};
  const isRescheduled = observedGeneration !== metadata.generation && previous?.status === "True";
  const fields = {
    rehearsal: isRescheduled ? { ...rehearsal, nextTime: timestamp(nextMs) } : rehearsal,
    lastRehearsal,
  };
  // A known failure stays in the condition until a rehearsal passes.
  const keepsCondition = previous && (previous.status === "False" || (!problem && rehearsal.jobUID !== undefined));
  if (keepsCondition)
    return {
      ...fields,
      condition: { type: CONDITION_TYPE, status: previous.status, reason: previous.reason, message: previous.message },
    };
  const { reason, message } = problem ?? { reason: "Rehearsing", message: "the first rehearsal is running" };
  return {
    ...fields,
    condition: { type: CONDITION_TYPE, status: "Unknown", reason, message: truncateMessage(message) },
  };
}

/** Builds the report of a rehearsal whose Job was abandoned, which makes the next one due at once. */
export function dueReport(schedule: EtcdBackupSchedule, nowMs: number): RehearsalReport {
  const report = pendingReport(schedule, nowMs);
  return { ...report, rehearsal: { ...report.rehearsal, nextTime: timestamp(nowMs) } };
}

/** Builds the report from the state of a rehearsal's Job. */
export function jobReport(
  { schedule, nowMs }: ObservedSchedule,
  job: ObservedRehearsal,
  nextMs: number,
): RehearsalReport {
  const { outcome, backup, uid: jobUID } = job;
  if (outcome.kind !== "Succeeded" && outcome.kind !== "Failed") {
    const { problem, progress } = outcome.kind === "Running" ? outcome : {};
    const report = pendingReport(
      schedule,
      nextMs,
      problem && !NOT_RESTORABLE_REASONS.has(problem.reason) ? problem : undefined,
    );
    return { ...report, rehearsal: { ...report.rehearsal, ...(progress && { progress }) } };
  }
  const result = outcome.kind === "Succeeded" && outcome.result?.ok ? outcome.result : undefined;
  if (result?.command === "rehearse") {
    const { revision, readyAt, warning } = result;
    const seconds = Math.max(0, Math.round((Date.parse(readyAt) - job.createdMs) / 1000));
    const message = [
      `${backup} was restored in ${String(seconds)} s, and its hash matches`,
      ...(job.hasArchive ? ["That includes a rebuild of the revision in status.archive"] : []),
      ...(!job.hasArchive && schedule.spec.archive ? ["The archive was not checked"] : []),
      ...(warning === undefined ? [] : [warning]),
    ].join(". ");
    return {
      rehearsal: { nextTime: timestamp(nextMs), backup, jobUID },
      lastRehearsal: { backup, revision, time: timestamp(Date.parse(readyAt)), seconds },
      condition: { type: CONDITION_TYPE, status: "True", reason: "Rehearsed", message },
    };
  }
  const problem =
    outcome.kind === "Failed"
      ? outcome
      : { reason: "ResultLost", message: "its pod was deleted before the operator read the result" };
  const rehearsal = { nextTime: timestamp(Math.min(nextMs, nowMs + RETRY_MS)), backup, jobUID };
  return { ...failureReport(schedule, nextMs, backup, problem), rehearsal };
}

function failureReport(
  schedule: EtcdBackupSchedule,
  nextMs: number,
  backup: string,
  { reason, message }: JobProblem,
): RehearsalReport {
  if (!NOT_RESTORABLE_REASONS.has(reason))
    return pendingReport(schedule, nextMs, {
      reason,
      message: `the rehearsal of ${backup} did not finish: ${message}`,
    });
  const remedy = REMEDIES[reason];
  const subject = reason === "ArchiveBroken" ? "the revision in status.archive" : backup;
  const text = `${truncateMessage(`${subject} cannot be restored: ${message}`)}${remedy === undefined ? "" : `. ${remedy}`}`;
  return {
    ...pendingReport(schedule, nextMs),
    condition: { type: CONDITION_TYPE, status: "False", reason, message: text },
  };
}
