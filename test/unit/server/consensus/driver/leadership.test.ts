import { expect, test } from "vitest";
import { Leadership } from "#/server/consensus/driver/leadership.ts";
import { PauseDetector } from "#/server/consensus/driver/pause-detector.ts";
import { FakeConfirmation } from "#/test/support/members/test-leadership.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

function setUp() {
  const clock = new ManualClock();
  const confirmation = new FakeConfirmation();
  const leadership = new Leadership(new PauseDetector(clock, 100), confirmation);
  const confirmed: (number | undefined)[] = [];
  leadership.onConfirmed((sinceMs) => confirmed.push(sinceMs));
  return { clock, confirmation, leadership, confirmed };
}

test("a new leader is confirmed once it has applied the first entry of its own term", () => {
  const { leadership, confirmed } = setUp();
  leadership.update(1n, true, 0, 5);
  leadership.onTermApplied(4);
  expect([leadership.isConfirmedLeader, confirmed]).toEqual([false, []]);
  leadership.onTermApplied(5);
  expect([leadership.isConfirmedLeader, confirmed]).toEqual([true, [undefined]]);
});

test("a leader that has paused is confirmed again with the start of the pause", () => {
  const { leadership, confirmation, confirmed } = setUp();
  leadership.update(1n, true, 0, 5);
  confirmation.isOverdue = true;
  leadership.onTermApplied(5);
  expect(leadership.isConfirmedLeader).toBe(false);
  confirmation.recover(123);
  expect(confirmed).toEqual([123]);
});

test("a leader's decision stays canceled when the same member leads a later term", () => {
  const { leadership } = setUp();
  leadership.update(1n, true, 0, 5);
  leadership.onTermApplied(5);
  const { context } = leadership;
  expect(context.isCancelled).toBe(false);
  leadership.update(0n, false, 0, 5);
  leadership.update(1n, true, 0, 6);
  leadership.onTermApplied(6);
  expect([context.isCancelled, leadership.context.isCancelled]).toEqual([true, false]);
});

test("a process pause does not count as time without a leader", () => {
  const { clock, leadership } = setUp();
  leadership.update(2n, false, clock.nowMs, 5);
  leadership.update(0n, false, clock.nowMs, 5);
  clock.nowMs += 4000;
  expect(leadership.leaderlessSinceMs).toBe(clock.nowMs);
});
