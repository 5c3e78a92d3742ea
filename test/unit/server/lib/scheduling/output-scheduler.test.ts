import { expect, test } from "vitest";
import { TOTAL_OUTPUT_MS, URGENT_MS } from "#/server/lib/scheduling/limits.ts";
import { OutputScheduler } from "#/server/lib/scheduling/output-scheduler.ts";
import { SetupShare } from "#/server/lib/scheduling/setup-share.ts";
import { SteppedLoop } from "#/test/support/time/stepped-loop.ts";

function newScheduler() {
  const loop = new SteppedLoop();
  const setup = new SetupShare(loop);
  const scheduler = new OutputScheduler(loop, setup);
  const written: string[] = [];
  const add = (name: string, costMs: number, isUrgent = false, next?: () => void): void => {
    const flushNow = (): void => {
      loop.nowMs += costMs;
      written.push(name);
      next?.();
    };
    scheduler.add({ flushNow }, isUrgent);
  };
  return { setup, add, drain: () => loop.drain(written) };
}

test.each([
  [TOTAL_OUTPUT_MS - 1, false, [["a", "b"], ["c"]]],
  [TOTAL_OUTPUT_MS, false, [["a"], ["b"], ["c"]]],
  [URGENT_MS - 1, true, [["a", "b"], ["c"]]],
  [URGENT_MS, true, [["a"], ["b"], ["c"]]],
])("an iteration stops writes of %i ms at its limit (urgent: %s)", async (costMs, isUrgent, expected) => {
  const { add, drain } = newScheduler();
  for (const name of ["a", "b", "c"]) add(name, costMs, isUrgent);
  expect(await drain()).toEqual(expected);
});

test("urgent output goes first, and leaves the others their time", async () => {
  const { add, drain } = newScheduler();
  for (const name of ["a", "b"]) add(name, TOTAL_OUTPUT_MS - 1);
  for (const name of ["1", "2"]) add(name, URGENT_MS, true);
  expect(await drain()).toEqual([["1", "a", "b"], ["2"]]);
});

test.each([false, true])(
  "a connection with more output waits for the next iteration (urgent: %s)",
  async (isUrgent) => {
    const { add, drain } = newScheduler();
    add("first", 0, isUrgent, () => add("again", 0));
    expect(await drain()).toEqual([["first"], ["again"]]);
  },
);

test("output gets only half the time that the setup of connections takes", async () => {
  const { setup, add, drain } = newScheduler();
  setup.record(4);
  for (const name of ["a", "b", "c", "d", "e"]) add(name, 1);
  expect(await drain()).toEqual([
    ["a", "b"],
    ["c", "d", "e"],
  ]);
});
