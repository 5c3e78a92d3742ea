import { expect, test } from "vitest";
import { CallLimiter, MAX_CALLS, MAX_WAITING_CALLS } from "#/server/consensus/transport/call-limiter.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const settle = (): Promise<unknown> => new Promise(setImmediate);

test("completes many calls with bounded concurrency", async () => {
  const clock = new ManualClock();
  const limiter = new CallLimiter(clock);
  let [open, maxOpen] = [0, 0];
  const call = async (): Promise<number> => {
    maxOpen = Math.max(maxOpen, ++open);
    await settle();
    return open--;
  };
  await Promise.all(Array.from({ length: 1500 }, () => limiter.run(clock.nowMs + 1000, call)));
  expect(maxOpen).toBe(MAX_CALLS);
});

test("rejects a call that waits too long, and any call beyond the queue limit", async () => {
  const clock = new ManualClock();
  const limiter = new CallLimiter(clock);
  const blocked = Promise.withResolvers<void>();
  const running = Array.from({ length: MAX_CALLS }, () => limiter.run(clock.nowMs + 9000, () => blocked.promise));
  const expiringCalls = Array.from({ length: MAX_WAITING_CALLS }, () => limiter.run(clock.nowMs + 1000, settle));
  const outcomes = Promise.allSettled(expiringCalls);
  await expect(limiter.run(clock.nowMs + 1000, settle)).rejects.toThrow("too-many-requests");
  clock.nowMs += 1000;
  clock.advance(0);
  expect(new Set((await outcomes).map(({ status }) => status))).toEqual(new Set(["rejected"]));
  const next = limiter.run(clock.nowMs + 1000, () => Promise.resolve("answered"));
  blocked.resolve();
  expect(await next).toBe("answered");
  await Promise.all(running);
});
