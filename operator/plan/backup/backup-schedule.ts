import { timestamp } from "../../types/condition.ts";

/** The state that determines which of a schedule's times have been handled. */
export interface ScheduleCursorState {
  readonly nowMs: number;
  readonly createdMs: number;
  /** When the status was last written: `Never`, `Before` the last change of the spec, or for the `Current` spec. */
  readonly statusWritten: "Never" | "Before" | "Current";
  /** `status.nextScheduleTime`. All earlier scheduled times have been handled. */
  readonly nextMs: number | undefined;
}

/**
 * Returns the time after which scheduled times still need handling. A schedule that was suspended or invalid restarts
 * from the current time. A schedule whose spec has changed also restarts from the current time, but keeps any times
 * that were due before the operator observed the change.
 */
export function scheduleCursorMs({ nowMs, createdMs, statusWritten, nextMs }: ScheduleCursorState): number {
  if (statusWritten === "Never") return createdMs;
  if (nextMs === undefined) return nowMs;
  return statusWritten === "Current" ? nextMs - 1 : Math.min(nextMs - 1, nowMs);
}

/** The input of `scheduleDecision`. */
export interface ScheduleObservation {
  readonly nowMs: number;
  /** The scheduled times that are due and not yet handled, oldest first. */
  readonly dueMs: readonly number[];
  /** The scheduled times that already have a backup. */
  readonly timesWithBackupMs: readonly number[];
  readonly startingDeadlineMs: number | undefined;
  /** The names of this schedule's unfinished backups. */
  readonly active: readonly string[];
  /** The reason why no backup can be taken, regardless of the time. */
  readonly obstacle: string | undefined;
}

/** The decision about the scheduled times that are due. */
export interface ScheduleDecision {
  /** The scheduled time to start a backup for. */
  readonly backupTimeMs: number | undefined;
  /** The skipped times, each group with the text of its event. */
  readonly skips: readonly { readonly count: number; readonly note: string }[];
}

/**
 * Decides which due time of an EtcdBackupSchedule gets a backup, and which times are skipped. Only the latest due time
 * can get a backup, because a backup captures the current data and several at once would be redundant. No backup starts
 * while another backup of the schedule is running.
 */
export function scheduleDecision(observation: ScheduleObservation): ScheduleDecision {
  const { dueMs, timesWithBackupMs } = observation;
  const started = new Set(timesWithBackupMs);
  const pending = dueMs.filter((time) => !started.has(time));
  const latest = pending.at(-1);
  if (latest === undefined) return { backupTimeMs: undefined, skips: [] };
  const isSuperseded = timesWithBackupMs.some((time) => time > latest);
  const missed = isSuperseded ? pending : pending.slice(0, -1);
  const skips =
    missed.length === 0 ? [] : [skip(missed, "the scheduled time was missed, and a later backup replaces it")];
  if (isSuperseded) return { backupTimeMs: undefined, skips };
  const cause = skipCause(observation, latest);
  if (cause === undefined) return { backupTimeMs: latest, skips };
  return { backupTimeMs: undefined, skips: [...skips, skip([latest], cause)] };
}

function skipCause(
  { nowMs, active, startingDeadlineMs = Infinity, obstacle }: ScheduleObservation,
  timeMs: number,
): string | undefined {
  if (active.length > 0) return `${active.join(", ")} is still running, and concurrencyPolicy is Forbid`;
  if (nowMs - timeMs > startingDeadlineMs) {
    const limit = `${String(startingDeadlineMs / 1000)} seconds`;
    return `it is ${String(Math.floor((nowMs - timeMs) / 1000))} seconds late, and startingDeadlineSeconds allows ${limit}`;
  }
  return obstacle;
}

function skip(times: readonly number[], cause: string): ScheduleDecision["skips"][number] {
  const [first = 0] = times;
  const last = times.at(-1) ?? first;
  const summary =
    times.length === 1
      ? `skipped the backup due at ${timestamp(first)}`
      : `skipped ${String(times.length)} backups due from ${timestamp(first)} to ${timestamp(last)}`;
  return { count: times.length, note: `${summary}: ${cause}` };
}
