import { expect, test } from "vitest";
import { BackgroundPace } from "#/server/lib/scheduling/background-pace.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** Runs one slice after each interval, and returns the last one. */
function lastSlice(intervalsMs, { hasRequests = true, isUrgent = false } = {}) {
  const clock = new ManualClock();
  let requests = 0;
  const pace = new BackgroundPace({ clock, countRequests: () => requests, isUrgent: () => isUrgent });
  const slices = intervalsMs.map((intervalMs) => {
    clock.advance(intervalMs);
    if (hasRequests) requests++;
    return { rows: pace.nextRows(), pauses: pace.pause() !== undefined };
  });
  return slices.at(-1);
}

const every = (intervalMs) => Array.from({ length: 200 }, () => intervalMs);

test("beside a light load, a job pauses between its smallest slices", () => {
  expect(lastSlice(every(3))).toEqual({ rows: 100, pauses: true });
});

test.each([
  [10, 300],
  [20, 600],
  [500, 1000],
])("a job that runs only every %i ms takes slices of %i rows to keep up", (intervalMs, rows) => {
  expect(lastSlice(every(intervalMs)).rows).toBe(rows);
});

test("one stall does not make the next slice large", () => {
  expect(lastSlice([...every(2), 5000]).rows).toBeLessThan(200);
});

test.each([
  ["on an idle member", { hasRequests: false }],
  ["that is urgent", { isUrgent: true }],
])("a job %s runs at full speed", (_, options) => {
  expect(lastSlice(every(1), options)).toEqual({ rows: 1000, pauses: false });
});

test.each([
  [100, false],
  [undefined, true],
])("a scan gets the row limit %s if urgency is %s", (limit, isUrgent) => {
  const pace = new BackgroundPace({ clock: new ManualClock(), countRequests: () => 0, isUrgent: () => isUrgent });
  expect(pace.nextRowLimit()).toBe(limit);
});
