import { expect, test, vi } from "vitest";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const stateOf = (promise) =>
  Promise.race([promise.catch(({ fault }) => fault), new Promise((resolve) => setImmediate(resolve, "waiting"))]);

test("a waiter continues exactly when its index is applied", async () => {
  const applied = new AppliedIndex(5);
  const waiters = [5, 6, 7, 8].map((index) => applied.waitFor(index).then(() => "done"));
  const countDone = async () => (await Promise.all(waiters.map(stateOf))).filter((state) => state === "done").length;
  expect(await countDone()).toBe(1);
  applied.advanceTo(7);
  expect(await countDone()).toBe(3);
  applied.fail("stopped");
  expect(await stateOf(waiters[3])).toBe("stopped");
});

test.each([
  ["the index is applied", (applied) => applied.advanceTo(6), true, 1],
  ["the member stops", (applied) => applied.fail("stopped"), "stopped", 1],
  ["the timeout expires", (_, clock) => clock.advance(100), false, 0],
])("a wait with a timeout ends, and leaves no timer, when %s", async (_, end, result, cancellations) => {
  const [applied, clock, cancel] = [new AppliedIndex(5), new ManualClock(), vi.fn()];
  const countingClock = { after: (ms, run) => (clock.after(ms, run), { cancel }) };
  const [waiter, other] = [applied.waitForWithTimeout(6, 100, countingClock), stateOf(applied.waitFor(6))];
  end(applied, clock);
  const state = stateOf(waiter);
  applied.advanceTo(7);
  applied.fail("stopped");
  expect([await state, cancel.mock.calls.length]).toEqual([result, cancellations]);
  expect(await other).not.toBe("waiting");
});
