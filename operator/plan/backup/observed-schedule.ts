import { durationMs } from "../../types/schema/duration.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { scheduleDecision, type ScheduleDecision } from "./backup-schedule.ts";
import { nextExpiryMs, type FinishedBackup } from "./retention.ts";

/** Timers do not reach far: a schedule that is due in a month is looked at meanwhile. */
const MAX_REQUEUE_MS = 3_600_000;
/** A time comes a moment before it has passed. */
const TIMER_MARGIN_MS = 5;

/** The times of a schedule around now, or why there are none. */
export type ScheduleTimes =
  | { readonly kind: "Times"; readonly dueMs: readonly number[]; readonly nextMs: number }
  | { readonly kind: "Invalid"; readonly problem: string };

/** The observed state of an EtcdBackupSchedule and its backups: the input for scheduling, retention and its status. */
export interface ObservedSchedule {
  readonly nowMs: number;
  readonly schedule: EtcdBackupSchedule;
  /** Undefined while it is suspended: then no time counts. */
  readonly times: ScheduleTimes | undefined;
  /** Whether its first backup is wanted at once. It waits for a cluster and a store that are still to be made. */
  readonly isImmediate: boolean;
  readonly begunMs: readonly number[];
  /** Backups that have not ended, oldest first. */
  readonly active: readonly string[];
  readonly ended: readonly FinishedBackup[];
  readonly backups: readonly EtcdBackup[];
  readonly obstacle: { readonly reason: string; readonly message: string } | undefined;
}

/** What to do about the times that have come. */
export function decideSchedule({
  nowMs,
  schedule,
  times,
  isImmediate,
  begunMs,
  active,
  obstacle,
}: ObservedSchedule): ScheduleDecision {
  const { startingDeadlineSeconds } = schedule.spec;
  return scheduleDecision({
    nowMs,
    dueMs: times?.kind === "Times" ? times.dueMs : [],
    begunMs,
    startingDeadlineMs: startingDeadlineSeconds === undefined ? undefined : startingDeadlineSeconds * 1000,
    active,
    obstacle: isImmediate ? undefined : obstacle?.message,
  });
}

/** How long until something is due for a schedule again. */
export function scheduleRequeueDelayMs({ nowMs, schedule, times, ended }: ObservedSchedule): number {
  const retention = retentionPolicy(schedule);
  const deadlines = [
    nowMs + MAX_REQUEUE_MS,
    ...(times?.kind === "Times" ? [times.nextMs] : []),
    ...(retention ? [nextExpiryMs(ended, retention, nowMs) ?? Infinity] : []),
  ];
  return Math.min(...deadlines) - nowMs + TIMER_MARGIN_MS;
}

/** The bounds of a schedule's retention; undefined: everything is kept. */
export function retentionPolicy({ spec }: EtcdBackupSchedule): { keepLast?: number; maxAgeMs?: number } | undefined {
  if (!spec.retention) return undefined;
  const { keepLast, maxAge } = spec.retention;
  const maxAgeMs = maxAge === undefined ? undefined : durationMs(maxAge);
  return { ...(keepLast !== undefined && { keepLast }), ...(maxAgeMs !== undefined && { maxAgeMs }) };
}
