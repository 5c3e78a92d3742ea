import { expect, onTestFinished, test } from "vitest";
import { AwakeClock } from "#/test/support/time/awake-clock.ts";

function startClock() {
  const time = { ms: 1000 };
  const clock = new AwakeClock(() => time.ms);
  clock.start();
  onTestFinished(() => clock.stop());
  const advanceBy = (ms: number): number => {
    time.ms += ms;
    return clock.nowMs();
  };
  return { clock, after: advanceBy };
}

test("the clock advances normally while the process runs", () => {
  const { clock, after: advanceBy } = startClock();
  const fromMs = clock.nowMs();
  for (let poll = 0; poll < 100; poll++) advanceBy(50);
  expect(clock.nowMs() - fromMs).toBe(5000);
});

test("the clock excludes a pause, but counts the time before and after it", () => {
  const { clock, after: advanceBy } = startClock();
  const fromMs = clock.nowMs();
  advanceBy(10);
  advanceBy(2010);
  advanceBy(10);
  advanceBy(700);
  advanceBy(10);
  expect(clock.nowMs() - fromMs).toBe(50);
});

test("the clock detects no pauses before it is started or after it is stopped", () => {
  const time = { ms: 0 };
  const clock = new AwakeClock(() => time.ms);
  time.ms = 5000;
  expect(clock.nowMs()).toBe(5000);
  clock.start();
  clock.stop();
  time.ms = 9000;
  expect(clock.nowMs()).toBe(9000);
});
