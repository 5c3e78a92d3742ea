import { expect, test } from "vitest";
import { PauseDetector, type Pause } from "#/server/consensus/driver/pause-detector.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** Returns the pauses that a check finds after `change`. */
function pausesAfter(change: (clock: ManualClock) => void): Pause[] {
  const clock = new ManualClock();
  const pauses: Pause[] = [];
  const detector = new PauseDetector(clock, 100);
  detector.onPause((pause) => pauses.push(pause));
  change(clock);
  detector.check();
  detector.check();
  return pauses;
}

function stepWallClock(clock: ManualClock, stepMs: number): void {
  const unixMs = clock.unixMs.bind(clock);
  clock.unixMs = () => unixMs() + stepMs;
}

test("a gap of more than three ticks is a pause", () => {
  expect(pausesAfter((clock) => clock.advance(300))).toEqual([]);
  expect(pausesAfter((clock) => clock.advance(301))).toEqual([{ lengthMs: 301, monotonicMs: 301 }]);
});

test("detects a machine suspension that also stopped the monotonic clock", () => {
  const pauses = pausesAfter((clock) => {
    stepWallClock(clock, 60_000);
    clock.suspendedMs = () => 60_000;
  });
  expect(pauses).toEqual([{ lengthMs: 60_000, monotonicMs: 0 }]);
});

test.each([60_000, -60_000])("does not mistake a wall clock step of %d ms for a pause", (stepMs) => {
  expect(pausesAfter((clock) => stepWallClock(clock, stepMs))).toEqual([]);
});
