import { EventEmitter } from "node:events";
import { expect, test, vi } from "vitest";
import { checkThreads, MAX_ITERATION_MS, ThreadPing } from "#/server/process/io-threads/thread-ping.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

function pingedThread() {
  const worker = Object.assign(new EventEmitter(), { postMessage: vi.fn() });
  const clock = new ManualClock();
  return { worker, clock, ping: new ThreadPing(worker, clock) };
}

test.each([
  [MAX_ITERATION_MS - 1, true],
  [MAX_ITERATION_MS, false],
])("a thread that responds after %i ms counts as responsive: %s", async (delayMs, expected) => {
  const { worker, clock, ping } = pingedThread();
  const result = ping.isResponsive();
  clock.advance(delayMs);
  worker.emit("message");
  expect(await result).toBe(expected);
});

test("a stuck thread gets one ping, fails later checks at once, and passes again when it has responded", async () => {
  const { worker, clock, ping } = pingedThread();
  void ping.isResponsive();
  clock.advance(MAX_ITERATION_MS);
  expect(await ping.isResponsive()).toBe(false);
  expect(worker.postMessage).toHaveBeenCalledOnce();
  worker.emit("message");
  const result = ping.isResponsive();
  worker.emit("message");
  expect(await result).toBe(true);
});

test.each([
  [[], { isHealthy: true, reason: "" }],
  [[0], { isHealthy: false, reason: expect.stringContaining("the I/O thread io-0 is stuck") }],
  [[1, 2], { isHealthy: false, reason: expect.stringContaining("the I/O thread io-1 is stuck") }],
])("the health check names the first of the stuck threads %j", async (stuck, expected) => {
  const threads = [0, 1, 2].map((n) => ({ ...pingedThread(), name: `io-${n}` }));
  const result = checkThreads(threads);
  for (const [n, { worker, clock }] of threads.entries()) {
    if (!stuck.includes(n)) worker.emit("message");
    clock.advance(MAX_ITERATION_MS);
  }
  expect(await result).toEqual(expected);
});
