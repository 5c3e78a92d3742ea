import { timestamp } from "../../types/condition.ts";

/** What a schedule's status remembers of its times. */
export interface ScheduleCursorState {
  readonly nowMs: number;
  readonly createdMs: number;
  /** Whether the status was written at all, and whether since the last change of the spec. */
  readonly seen: "Never" | "Before" | "Current";
  /** `status.nextScheduleTime`: every earlier time of the schedule is dealt with. */
  readonly nextMs: number | undefined;
}

/**
 * From when on the times of a schedule are to be dealt with (that moment is not among them). A schedule that was suspended
 * or could not be read begins anew; so does a changed one, but for what was due before anybody saw the change.
 */
export function scheduleCursorMs({ nowMs, createdMs, seen, nextMs }: ScheduleCursorState): number {
  if (seen === "Never") return createdMs;
  if (nextMs === undefined) return nowMs;
  return seen === "Current" ? nextMs - 1 : Math.min(nextMs - 1, nowMs);
}

/** What a decision about a schedule rests on. */
export interface ScheduleObservation {
  readonly nowMs: number;
  /** Its times that are not dealt with, oldest first. */
  readonly dueMs: readonly number[];
  /** Times for which there is a backup. */
  readonly begunMs: readonly number[];
  readonly startingDeadlineMs: number | undefined;
  /** Backups of this schedule that have not ended. */
  readonly active: readonly string[];
  /** Why no backup could be taken whatever the time is. */
  readonly obstacle: string | undefined;
}

/** What to do about the times that have come. */
export interface ScheduleDecision {
  /** The time to begin a backup for. */
  readonly beginMs: number | undefined;
  /** Times for which none is begun, in sentences for events. */
  readonly skips: readonly { readonly count: number; readonly note: string }[];
}

/**
 * Decides which due time of an EtcdBackupSchedule gets a backup, and which are skipped. Only the latest gets one: a
 * backup captures the current data, so several at once are worth no more than one. No backup starts while another
 * backup of the schedule is running.
 */
export function scheduleDecision(observation: ScheduleObservation): ScheduleDecision {
  const { dueMs, begunMs } = observation;
  const started = new Set(begunMs);
  const pending = dueMs.filter((time) => !started.has(time));
  const latest = pending.at(-1);
  if (latest === undefined) return { beginMs: undefined, skips: [] };
  const isSuperseded = begunMs.some((time) => time > latest);
  const missed = isSuperseded ? pending : pending.slice(0, -1);
  const skips =
    missed.length === 0 ? [] : [skip(missed, "the scheduled time was missed, and a later backup replaces it")];
  if (isSuperseded) return { beginMs: undefined, skips };
  const cause = skipCause(observation, latest);
  if (cause === undefined) return { beginMs: latest, skips };
  return { beginMs: undefined, skips: [...skips, skip([latest], cause)] };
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
