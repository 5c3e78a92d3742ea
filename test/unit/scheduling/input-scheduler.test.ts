import { expect, test } from "vitest";
import { InputScheduler } from "../../../server/scheduling/input-scheduler.ts";
import { TOTAL_INPUT_MS } from "../../../server/scheduling/limits.ts";
import { SteppedLoop } from "../../support/time/stepped-loop.ts";

/** Creates a scheduler that has used up its time budget for reading input in the current event-loop iteration. */
function exhaustedScheduler() {
  const loop = new SteppedLoop();
  const scheduler = new InputScheduler(loop);
  scheduler.hasTime(loop.nowMs);
  loop.nowMs += TOTAL_INPUT_MS;
  const read: string[] = [];
  const wait = (name: string, isExpensive: boolean, costMs: number): void => {
    const readNow = (): void => {
      loop.nowMs += costMs;
      read.push(name);
    };
    scheduler.wait({ isExpensive, readNow });
  };
  return { loop, scheduler, wait, drain: () => loop.drain(read) };
}

test("each event-loop iteration has a new time budget", async () => {
  const { loop, scheduler } = exhaustedScheduler();
  expect(scheduler.hasTime(loop.nowMs - 1)).toBe(true);
  expect(scheduler.hasTime(loop.nowMs)).toBe(false);
  await loop.iterate();
  expect(loop.isIdle).toBe(true);
  expect(scheduler.hasTime(loop.nowMs)).toBe(true);
});

test("cheap connections are read first, but one expensive connection is read in every iteration", async () => {
  const { wait, drain } = exhaustedScheduler();
  for (const name of ["x", "y", "z"]) wait(name, true, TOTAL_INPUT_MS);
  for (const name of ["a", "b", "c"]) wait(name, false, TOTAL_INPUT_MS / 2);
  expect(await drain()).toEqual([["a", "b", "x"], ["c", "y"], ["z"], []]);
});
