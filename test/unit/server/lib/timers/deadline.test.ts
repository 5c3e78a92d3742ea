import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Deadline } from "#/server/lib/timers/deadline.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.runAllTimers();
  vi.useRealTimers();
});

test.each([1, 149, 150, 152, 5000, 2 ** 32])("a deadline of %d ms expires after exactly that time", (delayMs) => {
  // An earlier deadline has started the shared timer.
  new Deadline(1000, () => undefined).cancel();
  vi.advanceTimersByTime(1);
  const run = vi.fn<() => void>();
  void new Deadline(delayMs, run);
  vi.advanceTimersByTime(delayMs - 1);
  expect(run).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(run).toHaveBeenCalledOnce();
});

test.each([0, 99, 102])("a deadline that is canceled after %d ms never expires", (elapsedMs) => {
  const run = vi.fn<() => void>();
  const deadline = new Deadline(200, run);
  vi.advanceTimersByTime(elapsedMs);
  deadline.cancel();
  vi.advanceTimersByTime(1000);
  expect(run).not.toHaveBeenCalled();
});

test("deadlines that are canceled soon share one timer", () => {
  const deadlines = Array.from({ length: 100 }, (_, index) => new Deadline(1000 + index, () => undefined));
  expect(vi.getTimerCount()).toBe(1);
  for (const deadline of deadlines) deadline.cancel();
  vi.advanceTimersByTime(101);
  expect(vi.getTimerCount()).toBe(0);
});
