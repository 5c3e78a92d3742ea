import { expect, onTestFinished, test, vi } from "vitest";
import { realTiming } from "#/server/client/timing.ts";
import { after, every } from "#/server/lib/timers/after.ts";
import { pause } from "#/server/lib/timers/pause.ts";

const MONTH_MS = 30 * 24 * 3_600_000;

test.each<[string, (run: () => void) => unknown]>([
  ["a delay", (run) => after(3 * MONTH_MS, run)],
  ["a delay that does not keep the process alive", (run) => after(3 * MONTH_MS, run, { keepsAlive: false })],
  ["an interval", (run) => every(3 * MONTH_MS, run)],
  ["a pause", (run) => pause(3 * MONTH_MS).then(run)],
  ["a client's sleep", (run) => realTiming.sleep(3 * MONTH_MS).then(run)],
])("%s of three months fires after exactly that time", async (_label, wait) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const run = vi.fn<() => void>();
  wait(run);
  await vi.advanceTimersByTimeAsync(3 * MONTH_MS - 1);
  expect(run).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(run).toHaveBeenCalledOnce();
});

test("a long delay never fires if it is canceled after its first underlying timer has expired", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const run = vi.fn<() => void>();
  const timer = after(3 * MONTH_MS, run);
  vi.advanceTimersByTime(2 * MONTH_MS);
  timer.cancel();
  vi.advanceTimersByTime(2 * MONTH_MS);
  expect(run).not.toHaveBeenCalled();
});
