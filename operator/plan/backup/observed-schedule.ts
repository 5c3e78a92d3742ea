import { durationMs } from "../../types/schema/duration.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { scheduleDecision, type ScheduleDecision } from "./backup-schedule.ts";
import { nextExpiryMs, type FinishedBackup, type Retention } from "./retention.ts";

/** The longest delay between reconciles. Timers have a limited range, and a schedule may not be due for a month. */
const MAX_REQUEUE_MS = 3_600_000;
/** Added to each delay, so that the due time has passed when the timer fires. */
const TIMER_MARGIN_MS = 5;

/** The due times and the next time of a schedule, or the reason why it is invalid. */
export type ScheduleTimes =
  | { readonly kind: "Times"; readonly dueMs: readonly number[]; readonly nextMs: number }
  | { readonly kind: "Invalid"; readonly problem: string };

/** The observed state of an EtcdBackupSchedule and its backups: the input for scheduling, retention and its status. */
export interface ObservedSchedule {
  readonly nowMs: number;
  readonly schedule: EtcdBackupSchedule;
  /** Undefined while the schedule is suspended, because nothing is due then. */
  readonly times: ScheduleTimes | undefined;
  /**
   * Whether the first backup is due immediately. That backup waits for its cluster and store if they do not exist yet.
   */
  readonly isImmediate: boolean;
  /** The scheduled times that already have a backup. */
  readonly timesWithBackupMs: readonly number[];
  /** The names of the unfinished backups, oldest first. */
  readonly active: readonly string[];
  readonly finishedBackups: readonly FinishedBackup[];
  readonly backups: readonly EtcdBackup[];
  /** The reason why no backup can start, regardless of the time. */
  readonly obstacle: { readonly reason: string; readonly message: string } | undefined;
}

/** Decides which of the schedule's due times gets a backup, and which are skipped. */
export function decideSchedule({
  nowMs,
  schedule,
  times,
  isImmediate,
  timesWithBackupMs,
  active,
  obstacle,
}: ObservedSchedule): ScheduleDecision {
  const { startingDeadlineSeconds } = schedule.spec;
  return scheduleDecision({
    nowMs,
    dueMs: times?.kind === "Times" ? times.dueMs : [],
    timesWithBackupMs,
    startingDeadlineMs: startingDeadlineSeconds === undefined ? undefined : startingDeadlineSeconds * 1000,
    active,
    obstacle: isImmediate ? undefined : obstacle?.message,
  });
}

/** Returns the delay until the schedule needs its next reconcile. */
export function scheduleRequeueDelayMs({ nowMs, schedule, times, finishedBackups }: ObservedSchedule): number {
  const retention = retentionPolicy(schedule);
  const deadlines = [
    nowMs + MAX_REQUEUE_MS,
    ...(times?.kind === "Times" ? [times.nextMs] : []),
    ...(retention ? [nextExpiryMs(finishedBackups, retention, nowMs) ?? Infinity] : []),
  ];
  return Math.min(...deadlines) - nowMs + TIMER_MARGIN_MS;
}

/** Returns the limits of a schedule's retention policy, or undefined if all backups are kept. */
export function retentionPolicy({ spec }: EtcdBackupSchedule): Retention | undefined {
  if (!spec.retention) return undefined;
  const { keepLast, maxAge } = spec.retention;
  const maxAgeMs = maxAge === undefined ? undefined : durationMs(maxAge);
  return { keepLast, maxAgeMs, archiveKeepMs: spec.archive && durationMs(spec.archive.keep) };
}
