import { describe, expect, test } from "vitest";
import { scheduleTimes } from "#/operator/controllers/backup/schedule-times.ts";

const formatTime = (ms: number): string => new Date(ms).toISOString().replace(":00.000Z", "");

/** Returns the due times and the next time as a string, or the problem if the schedule is invalid. */
function formatScheduleTimes(schedule: string, timeZone: string, from: string, now: string): string {
  const result = scheduleTimes({ schedule, timeZone }, Date.parse(from), Date.parse(now));
  if (result.kind === "Invalid") return result.problem;
  return `${result.dueMs.map(formatTime).join(" ")} then ${formatTime(result.nextMs)}`;
}

describe("scheduleTimes", () => {
  test.each<readonly [what: string, schedule: string, zone: string, from: string, now: string, expected: string]>([
    [
      "returns the times after the start, up to and including the current time",
      "0 * * * *",
      "UTC",
      "2026-11-01T10:00:00Z",
      "2026-11-01T12:00:00Z",
      "2026-11-01T11:00 2026-11-01T12:00 then 2026-11-01T13:00",
    ],
    [
      "returns no due time before the first one arrives",
      "0 12 * * *",
      "UTC",
      "2026-11-01T10:00:00Z",
      "2026-11-01T11:59:59Z",
      " then 2026-11-01T12:00",
    ],
    [
      "runs @daily at midnight in the given time zone",
      "@daily",
      "Asia/Kolkata",
      "2026-11-01T10:00:00Z",
      "2026-11-01T19:00:00Z",
      "2026-11-01T18:30 then 2026-11-02T18:30",
    ],
    [
      "interprets a step with a start value as a CronJob does",
      "5/20 * * * *",
      "UTC",
      "2026-11-01T10:00:00Z",
      "2026-11-01T10:30:00Z",
      "2026-11-01T10:05 2026-11-01T10:25 then 2026-11-01T10:45",
    ],
    [
      "moves a time that daylight saving time skips to the end of the skipped hour",
      "30 2 * * *",
      "Europe/Berlin",
      "2026-03-28T12:00:00Z",
      "2026-03-29T12:00:00Z",
      "2026-03-29T01:00 then 2026-03-30T00:30",
    ],
    [
      "returns a time only once if the end of daylight saving time repeats it",
      "30 2 * * *",
      "Europe/Berlin",
      "2026-10-24T12:00:00Z",
      "2026-10-25T12:00:00Z",
      "2026-10-25T00:30 then 2026-10-26T01:30",
    ],
    [
      "matches either the day of the month or the day of the week",
      "0 0 1 * MON",
      "UTC",
      "2026-10-31T12:00:00Z",
      "2026-11-03T00:00:00Z",
      "2026-11-01T00:00 2026-11-02T00:00 then 2026-11-09T00:00",
    ],
  ])("%s", (_label, schedule, zone, from, now, expected) => {
    expect(formatScheduleTimes(schedule, zone, from, now)).toBe(expected);
  });

  test("names the field that holds an invalid schedule", () => {
    const { problem } = scheduleTimes({ schedule: "0 0 31 2 *", timeZone: "UTC" }, 0, 0, "spec.rehearsal.schedule");
    expect(problem).toMatch(/^spec\.rehearsal\.schedule "0 0 31 2 \*"/);
  });

  test("returns only the newest 100 times after a long gap", () => {
    const result = scheduleTimes(
      { schedule: "* * * * *", timeZone: "UTC" },
      Date.parse("2026-01-01T00:00:00Z"),
      Date.parse("2026-11-01T12:00:30Z"),
    );
    if (result.kind === "Invalid") throw new Error(result.problem);
    expect(result.dueMs).toHaveLength(100);
    expect(new Date(result.dueMs.at(-1) ?? 0).toISOString()).toBe("2026-11-01T12:00:00.000Z");
    expect(result.dueMs.toSorted((a, b) => a - b)).toEqual(result.dueMs);
  });

  test.each([
    ["0 0 31 2 *", "UTC", 'spec.schedule "0 0 31 2 *" never matches: no such date exists'],
    ["50-10 * * * *", "UTC", `spec.schedule "50-10 * * * *" is invalid: From value is larger than to value: '50-10'`],
    ["0 0 * * FRI-MON", "UTC", `spec.schedule "0 0 * * FRI-MON" is invalid: From value is larger than to value: '5-1'`],
    [
      "0 * * * *",
      "Mars/Base",
      'unknown time zone "Mars/Base": set spec.timeZone to an IANA name such as Europe/Berlin',
    ],
  ])("reports an invalid schedule that the API server accepts: %s in %s", (schedule, zone, problem) => {
    expect(formatScheduleTimes(schedule, zone, "2026-11-01T10:00:00Z", "2026-11-01T12:00:00Z")).toBe(problem);
  });
});
