import { Cron } from "croner";
import type { ScheduleTimes } from "../../plan/backup/observed-schedule.ts";

/** The maximum number of due times in one reconcile. If a schedule has missed more, only the newest are returned. */
const MAX_DUE_TIMES = 100;

/** A cron expression and its time zone. */
export interface ScheduleSpec {
  readonly schedule: string;
  readonly timeZone: string;
}

/**
 * Evaluates a cron schedule: returns the due times after `fromMs`, oldest first, and the next time. A time in the hour
 * that daylight saving time skips is due as soon as that hour is over. A fixed time in the repeated hour is due once.
 */
export function scheduleTimes(
  spec: ScheduleSpec,
  fromMs: number,
  nowMs: number,
  field = "spec.schedule",
): ScheduleTimes {
  const { schedule, timeZone } = spec;
  if (!isTimeZone(timeZone))
    return invalid(`unknown time zone "${timeZone}": set spec.timeZone to an IANA name such as Europe/Berlin`);
  try {
    // With `sloppyRanges`, 5/10 means 5-59/10, as it does for CronJobs.
    const cron = new Cron(schedule, { timezone: timeZone, mode: "5-part", sloppyRanges: true, paused: true });
    const next = cron.nextRun(new Date(nowMs));
    if (!next) return invalid(`${field} "${schedule}" never matches: no such date exists`);
    return { kind: "Times", dueMs: dueTimes(cron, fromMs, nowMs), nextMs: next.getTime() };
  } catch (error) {
    const reason = (error instanceof Error ? error.message : String(error)).replace(/^\w+: /, "");
    return invalid(`${field} "${schedule}" is invalid: ${reason}`);
  }
}

function dueTimes(cron: Cron, fromMs: number, nowMs: number): readonly number[] {
  const due: number[] = [];
  for (let time = cron.nextRun(new Date(fromMs)); time && time.getTime() <= nowMs; time = cron.nextRun(time)) {
    if (due.length < MAX_DUE_TIMES) due.push(time.getTime());
    else return newestTimes(cron, nowMs);
  }
  return due;
}

function newestTimes(cron: Cron, nowMs: number): readonly number[] {
  return cron
    .previousRuns(MAX_DUE_TIMES, new Date(nowMs + 1))
    .map((time) => time.getTime())
    .toSorted((a, b) => a - b);
}

function isTimeZone(name: string): boolean {
  try {
    return new Intl.DateTimeFormat("en", { timeZone: name }).resolvedOptions().timeZone !== "";
  } catch {
    return false;
  }
}

function invalid(problem: string): ScheduleTimes {
  return { kind: "Invalid", problem };
}
