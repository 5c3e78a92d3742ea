import { expect, test } from "vitest";
import { InputScheduler } from "#/server/lib/scheduling/input-scheduler.ts";
import { MIN_SHARE_MS, TOTAL_INPUT_MS } from "#/server/lib/scheduling/limits.ts";
import { SetupShare } from "#/server/lib/scheduling/setup-share.ts";
import { SteppedLoop } from "#/test/support/time/stepped-loop.ts";

test.each([
  [[], TOTAL_INPUT_MS],
  [[0], MIN_SHARE_MS],
  [[2 * MIN_SHARE_MS, 2], MIN_SHARE_MS + 1],
  [[2 * TOTAL_INPUT_MS - 2], TOTAL_INPUT_MS - 1],
  [[2 * TOTAL_INPUT_MS + 2], TOTAL_INPUT_MS],
])("after setup steps of %j ms, input gets %i ms", (steps, limitMs) => {
  const loop = new SteppedLoop();
  const setup = new SetupShare(loop);
  const input = new InputScheduler(loop, setup);
  for (const durationMs of steps) setup.record(durationMs);
  expect([0, limitMs - 0.1, limitMs].map((nowMs) => input.hasTime(nowMs))).toEqual([true, true, false]);
});

test("the full limit returns after an iteration without setup", async () => {
  const loop = new SteppedLoop();
  const setup = new SetupShare(loop);
  setup.record(6);
  await loop.iterate();
  expect(setup.limitMs(10)).toBe(3);
  await loop.iterate();
  expect([setup.limitMs(10), loop.isIdle]).toEqual([10, true]);
});
