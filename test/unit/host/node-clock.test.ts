import { expect, test, vi } from "vitest";
import { nodeClock } from "../../../server/host/node-clock.ts";

test("monotonic time does not go back, and the Unix time is of this century", () => {
  const first = nodeClock.monotonicMs();
  expect(nodeClock.monotonicMs()).toBeGreaterThanOrEqual(first);
  expect(nodeClock.unixMs()).toBeGreaterThan(Date.UTC(2025, 0));
});

test("a timer runs once, a period again and again until it is cancelled", async () => {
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

test("the next turn comes after everything that is already promised", async () => {
  const order: string[] = [];
  const iteration = new Promise<void>((resolve) =>
    nodeClock.nextIteration(() => {
      order.push("next turn");
      resolve();
    }),
  );
  await Promise.resolve();
  order.push("promise");
  await iteration;
  expect(order).toEqual(["promise", "next turn"]);
});

test("a delay and a period of a month are a month: Node's own timers take them for a millisecond", () => {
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
