import { expect, test, vi } from "vitest";
import { nodeClock } from "#/server/lib/system/node-clock.ts";

test("monotonic time never decreases, and Unix time is later than the start of 2025", () => {
  const first = nodeClock.monotonicMs();
  expect(nodeClock.monotonicMs()).toBeGreaterThanOrEqual(first);
  expect(nodeClock.unixMs()).toBeGreaterThan(Date.UTC(2025, 0));
});

test("an interval repeats until it is canceled, and a canceled timer never fires", async () => {
  let ticks = 0;
  await new Promise<void>((resolve) => {
    const interval = nodeClock.every(1, () => {
      if (++ticks < 3) return;
      interval.cancel();
      resolve();
    });
  });
  const canceled = nodeClock.after(0, () => ticks++);
  canceled.cancel();
  await new Promise<void>((resolve) => void nodeClock.after(1, resolve));
  expect(ticks).toBe(3);
});

test("nextIteration runs after pending microtasks", async () => {
  const order: string[] = [];
  const iteration = new Promise<void>((resolve) =>
    nodeClock.nextIteration(() => {
      order.push("next iteration");
      resolve();
    }),
  );
  await Promise.resolve();
  order.push("promise");
  await iteration;
  expect(order).toEqual(["promise", "next iteration"]);
});

test("supports delays and intervals of a month, which Node's own timers treat as 1 ms", () => {
  vi.useFakeTimers();
  try {
    const monthMs = 30 * 24 * 3_600_000;
    const calls: string[] = [];
    nodeClock.after(monthMs, () => calls.push("once"));
    const interval = nodeClock.every(monthMs, () => calls.push("again"));
    nodeClock.after(3 * monthMs, () => calls.push("never")).cancel();
    vi.advanceTimersByTime(monthMs - 1);
    expect(calls).toEqual([]);
    vi.advanceTimersByTime(1);
    expect(calls.toSorted()).toEqual(["again", "once"]);
    vi.advanceTimersByTime(3 * monthMs);
    expect(calls).toHaveLength(5);
    interval.cancel();
    vi.advanceTimersByTime(3 * monthMs);
    expect(calls).toHaveLength(5);
  } finally {
    vi.useRealTimers();
  }
});
