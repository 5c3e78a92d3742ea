import { expect, test } from "vitest";
import { TimeSlice } from "#/server/lib/scheduling/time-slice.ts";
import { SteppedLoop } from "#/test/support/time/stepped-loop.ts";

test("a loop yields after each slice, and the time that it spends waiting does not count", async () => {
  const loop = new SteppedLoop();
  const slice = new TimeSlice(loop, 4);
  const steps: number[] = [];
  const work = async (): Promise<void> => {
    slice.start();
    for (let step = 1; step <= 10; step++) {
      loop.nowMs++;
      steps.push(step);
      if (slice.isOver) await slice.next();
    }
  };
  loop.nowMs = 100;
  const done = work();
  expect(steps.splice(0)).toEqual([1, 2, 3, 4]);
  loop.nowMs += 100;
  expect(await loop.drain(steps)).toEqual([
    [5, 6, 7, 8],
    [9, 10],
  ]);
  await done;
});
