import { expect, onTestFinished, test, vi } from "vitest";
import { realTiming } from "../../../server/client/timing.ts";
import { after, every } from "../../../server/timers/after.ts";
import { pause } from "../../../server/timers/pause.ts";

const MONTH_MS = 30 * 24 * 3_600_000;

test.each<[string, (run: () => void) => unknown]>([
  ["a delay", (run) => after(3 * MONTH_MS, run)],
  ["a delay that the process need not wait for", (run) => after(3 * MONTH_MS, run, { keepsAlive: false })],
  ["a period", (run) => every(3 * MONTH_MS, run)],
  ["a pause", (run) => pause(3 * MONTH_MS).then(run)],
  ["a client's sleep", (run) => realTiming.sleep(3 * MONTH_MS).then(run)],
])("%s of three months is three months", async (_label, wait) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const run = vi.fn<() => void>();
  wait(run);
  await vi.advanceTimersByTimeAsync(3 * MONTH_MS - 1);
  expect(run).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(run).toHaveBeenCalledOnce();
});

test("a long delay that was given up in its second part never ends", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const run = vi.fn<() => void>();
  const timer = after(3 * MONTH_MS, run);
  vi.advanceTimersByTime(2 * MONTH_MS);
  timer.cancel();
  vi.advanceTimersByTime(2 * MONTH_MS);
  expect(run).not.toHaveBeenCalled();
});
