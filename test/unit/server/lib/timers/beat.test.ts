import { AsyncLocalStorage } from "node:async_hooks";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { memberClock } from "#/server/lib/system/node-clock.ts";
import { ROUGHLY } from "#/server/lib/ports/clock.ts";
import { after, every } from "#/server/lib/timers/after.ts";
import { BEAT_MS } from "#/server/lib/timers/beat.ts";

describe("on virtual time", () => {
  let timers;
  let times;
  const record = () => void times.push(performance.now());

  beforeEach(() => {
    vi.useFakeTimers();
    // A fake immediate that a timer schedules would run a millisecond later.
    vi.spyOn(globalThis, "setImmediate").mockImplementation((run) => run());
    [timers, times] = [[], []];
  });
  afterEach(() => {
    for (const timer of timers) timer.cancel();
    vi.runAllTimers();
    vi.restoreAllMocks();
    vi.useRealTimers();
  });

  /** Starts a member's tick, which fires at 130 ms, 230 ms and so on. The time is then 40 ms. */
  function startTick() {
    vi.advanceTimersByTime(30);
    timers.push(memberClock.every(BEAT_MS, () => {}));
    vi.advanceTimersByTime(10);
    return timers.at(-1);
  }

  test.each([
    [49, 89],
    [50, 130],
    [90, 130],
    [91, 230],
    [1000, 1130],
  ])("a rough timer of %i ms that starts at 40 ms runs once, at %i ms", (delayMs, expectedMs) => {
    startTick();
    memberClock.after(delayMs, record, ROUGHLY);
    vi.advanceTimersByTime(5000);
    expect(times).toEqual([expectedMs]);
  });

  test.each([
    [199, [239, 438, 637, 836]],
    [200, [330, 530, 730, 930]],
    [250, [330, 630, 830, 1130]],
    [3999, [4130, 8130, 12_130, 16_130]],
    [4000, [4530, 8530, 12_530, 16_530]],
    [5100, [5530, 10_530, 15_530, 20_530]],
  ])("a rough period of %i ms keeps its mean: %j", (periodMs, expected) => {
    startTick();
    timers.push(memberClock.every(periodMs, record, ROUGHLY));
    vi.advanceTimersByTime(21_000);
    expect(times.slice(0, 4)).toEqual(expected);
  });

  test("rough timers need no wake-up beside the tick, and get their own when the tick stops", () => {
    const tick = startTick();
    timers.push(every(250, () => {}, ROUGHLY));
    after(500, record, ROUGHLY);
    expect(vi.getTimerCount()).toBe(1);
    tick.cancel();
    vi.advanceTimersByTime(1000);
    expect(times).toEqual([540]);
  });

  test("a process without a tick stops waking up after its last rough timer", () => {
    after(250, record, ROUGHLY);
    after(2 ** 32, record, ROUGHLY).cancel();
    vi.advanceTimersByTime(300);
    expect([times, vi.getTimerCount()]).toEqual([[300], 0]);
  });

  test("a repeating timer runs once after a pause, and then a whole period later", () => {
    startTick();
    timers.push(every(1000, record, ROUGHLY));
    const now = performance.now.bind(performance);
    vi.spyOn(performance, "now").mockImplementation(() => now() + 60_000);
    vi.advanceTimersByTime(1500);
    expect(times).toEqual([60_130, 61_130]);
  });
});

test("a rough timer runs in the async context in which it was started, unless it is canceled on the same beat", async () => {
  const [storage, seen, done] = [new AsyncLocalStorage(), [], Promise.withResolvers()];
  const tick = storage.run("tick", () => every(BEAT_MS, () => {}));
  onTestFinished(() => tick.cancel());
  const start = (name, run) => storage.run(name, () => after(50, () => run(seen.push(storage.getStore())), ROUGHLY));
  start("first", () => canceled.cancel());
  const canceled = start("second", () => {});
  start("third", done.resolve);
  await done.promise;
  expect(seen).toEqual(["first", "third"]);
});
