import { expect, test } from "vitest";
import { InputScheduler } from "#/server/lib/scheduling/input-scheduler.ts";
import { TOTAL_INPUT_MS, URGENT_MS } from "#/server/lib/scheduling/limits.ts";
import { SetupShare } from "#/server/lib/scheduling/setup-share.ts";
import { SteppedLoop } from "#/test/support/time/stepped-loop.ts";

/** Creates a scheduler that has used up its time budget for reading input in the current event-loop iteration. */
function exhaustedScheduler() {
  const loop = new SteppedLoop();
  const scheduler = new InputScheduler(loop, new SetupShare(loop));
  scheduler.hasTime(loop.nowMs);
  loop.nowMs += TOTAL_INPUT_MS;
  const read: string[] = [];
  const wait = (name: string, isExpensive: boolean, costMs: number): void => {
    const readNow = (): void => {
      loop.nowMs += costMs;
      read.push(name);
    };
    scheduler.wait({ isExpensive, isNew: name === "new", readNow, readUrgentNow: () => {} });
  };
  return { loop, scheduler, read, wait, drain: () => loop.drain(read) };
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

test.each([
  [URGENT_MS - 1, [["1", "2", "a"], ["3", "b"], []]],
  [URGENT_MS, [["1", "a"], ["2", "b"], ["3"]]],
])(
  "urgent input of %i ms goes first within its own limit, and leaves the others their time",
  async (costMs, expected) => {
    const { loop, scheduler, read, wait, drain } = exhaustedScheduler();
    for (const name of ["a", "b"]) wait(name, false, TOTAL_INPUT_MS);
    for (const name of ["1", "2", "3"]) {
      const readUrgentNow = (): void => {
        loop.nowMs += costMs;
        read.push(name);
      };
      scheduler.waitUrgently({ isExpensive: false, isNew: false, readNow: () => {}, readUrgentNow });
    }
    expect(await drain()).toEqual(expected);
  },
);

test("a new connection is read first, and leaves one turn to each other group", async () => {
  const { wait, drain } = exhaustedScheduler();
  wait("x", true, 0);
  for (const name of ["a", "b", "new"]) wait(name, false, TOTAL_INPUT_MS);
  expect(await drain()).toEqual([["new", "a", "x"], ["b"], []]);
});
