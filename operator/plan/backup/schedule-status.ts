import { findCondition, setCondition, timestamp, type Condition, type ConditionUpdate } from "../../types/condition.ts";
import {
  RETAINED_MAX,
  type BackupScheduleConditionType,
  type EtcdBackupScheduleStatus,
} from "../../types/backup/etcd-backup-schedule.ts";
import { archiveStatus, type ObservedArchiver } from "./archive-status.ts";
import type { ScheduleDecision } from "./backup-schedule.ts";
import { truncateMessage } from "./status-message.ts";
import { retentionPolicy, type ObservedSchedule } from "./observed-schedule.ts";
import type { RehearsalReport } from "./rehearsal.ts";
import { retainedExceptions } from "./retention.ts";

type ReadyUpdate = Omit<ConditionUpdate<BackupScheduleConditionType>, "type">;

/** The maximum length of `status.active`. */
const ACTIVE_MAX = 16;

/**
 * Computes the complete status of an EtcdBackupSchedule. Call it after the decision has been executed. `archiver`
 * describes the continuous archiving of changes, and `rehearsals` describes the test restores of backups.
 */
export function scheduleStatus(
  observed: ObservedSchedule,
  decision: ScheduleDecision,
  archiver?: ObservedArchiver,
  rehearsals?: RehearsalReport,
): EtcdBackupScheduleStatus {
  const { nowMs, schedule, times, timesWithBackupMs, active, finishedBackups, backups } = observed;
  const { metadata, status } = schedule;
  const { generation = 0 } = metadata;
  const startedMs = [...timesWithBackupMs, ...(decision.backupTimeMs === undefined ? [] : [decision.backupTimeMs])];
  const completed = backups.flatMap((backup) => backup.status?.completedAt ?? []);
  const last = latestTimestamp(status?.lastScheduleTime, startedMs);
  const succeeded = latestTimestamp(
    status?.lastSuccessfulTime,
    completed.map((time) => Date.parse(time)),
  );
  const skipped = (status?.skippedRuns ?? 0) + decision.skips.reduce((sum, { count }) => sum + count, 0);
  const ready = { type: "Ready" as const, ...readiness(observed, finishedBackups) };
  const retained = retainedBackups(observed);
  const archiving = archiver && archiveStatus(observed, archiver);
  const updates = [ready, archiving?.condition, rehearsals?.condition].filter((update) => update !== undefined);
  const existing = (status?.conditions ?? []).filter(({ type }) => updates.some((update) => update.type === type));
  return {
    observedGeneration: generation,
    ...(last !== undefined && { lastScheduleTime: last }),
    ...(succeeded !== undefined && { lastSuccessfulTime: succeeded }),
    ...(times?.kind === "Times" && { nextScheduleTime: timestamp(times.nextMs) }),
    skippedRuns: skipped,
    active: active.slice(0, ACTIVE_MAX).map((name) => ({ name })),
    ...(retained.length > 0 && { retained }),
    ...(archiving && { archive: archiving.archive }),
    ...(rehearsals && { rehearsal: rehearsals.rehearsal }),
    ...(rehearsals?.lastRehearsal && { lastRehearsal: rehearsals.lastRehearsal }),
    conditions: updates.reduce<readonly Condition[]>(
      (current, update) => setCondition(current, update, generation, nowMs),
      existing,
    ),
  };
}

function retainedBackups({
  schedule,
  finishedBackups,
  backups,
  nowMs,
}: ObservedSchedule): NonNullable<EtcdBackupScheduleStatus["retained"]> {
  const retention = retentionPolicy(schedule);
  if (!retention) return [];
  const deleting = backups
    .filter(({ metadata }) => metadata.deletionTimestamp !== undefined)
    .map(({ metadata }) => ({ name: metadata.name, reason: "Deleting" as const }));
  return [...retainedExceptions(finishedBackups, retention, nowMs), ...deleting].slice(0, RETAINED_MAX);
}

function readiness(
  { times, obstacle, backups }: ObservedSchedule,
  ended: ObservedSchedule["finishedBackups"],
): ReadyUpdate {
  if (!times) return notReady("Suspended", "spec.suspend is true: no new backups are started");
  if (times.kind === "Invalid") return notReady("InvalidSchedule", times.problem);
  const next = `the next backup is due at ${timestamp(times.nextMs)}`;
  if (obstacle) return notReady(obstacle.reason, `${obstacle.message}: no backup can start; ${next}`);
  // A backup with one of these reasons waits indefinitely, and no EtcdCluster reports it.
  const waiting = backups
    .flatMap(({ status }) => findCondition(status?.conditions, "Complete") ?? [])
    .find(({ reason }) => reason === "SecretNotFound" || reason === "SecretNotAllowed");
  if (waiting) return notReady(waiting.reason, waiting.message);
  const last = ended.toSorted((a, b) => b.endedMs - a.endedMs)[0];
  if (last?.outcome !== "Failed") return { status: "True", reason: "Scheduled", message: next };
  const failed = backups.find(({ metadata }) => metadata.name === last.name);
  const cause = findCondition(failed?.status?.conditions, "Failed")?.message ?? "";
  return notReady("LastBackupFailed", `${next}; ${truncateMessage(`${last.name} failed: ${cause}`)}`);
}

function notReady(reason: string, message: string): ReadyUpdate {
  return { status: "False", reason, message };
}

/** Returns the latest of the given times and the previous timestamp. */
function latestTimestamp(previous: string | undefined, times: readonly number[]): string | undefined {
  const all = previous === undefined ? times : [Date.parse(previous), ...times];
  return all.length === 0 ? undefined : timestamp(Math.max(...all));
}
