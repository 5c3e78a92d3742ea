import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { Semaphore } from "#/server/lib/scheduling/semaphore.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** Returns a semaphore whose only slot is taken. */
function fullSemaphore(): Semaphore {
  const semaphore = new Semaphore(1);
  expect(semaphore.tryAcquire()).toBe(true);
  return semaphore;
}

test("operations start in order of arrival, up to the limit, and a failed one frees its slot", async () => {
  const semaphore = new Semaphore(2);
  const started: number[] = [];
  let [running, most] = [0, 0];
  const operation = async (id: number): Promise<number> => {
    started.push(id);
    most = Math.max(most, ++running);
    await new Promise(setImmediate);
    running--;
    if (id < 2) throw new Error("failed");
    return id;
  };
  const results = await Promise.all(
    [0, 1, 2, 3, 4].map((id) => semaphore.run(() => operation(id)).catch(() => "failed")),
  );
  expect({ results, started, most }).toEqual({
    results: ["failed", "failed", 2, 3, 4],
    started: [0, 1, 2, 3, 4],
    most: 2,
  });
  expect([semaphore.tryAcquire(), semaphore.tryAcquire(), semaphore.tryAcquire()]).toEqual([true, true, false]);
});

test("a waiter leaves at its deadline, and the slot goes to the next one", async () => {
  const [semaphore, clock] = [fullSemaphore(), new ManualClock()];
  const [early, late] = [10, 20].map((ms) => semaphore.acquireBy(clock.nowMs + ms, clock));
  clock.advance(10);
  expect([await early, semaphore.waiting]).toEqual([false, 1]);
  semaphore.release();
  clock.advance(10);
  expect([await late, semaphore.waiting, semaphore.tryAcquire()]).toEqual([true, 0, false]);
});

test("a waiter leaves when its signal aborts, and takes no slot", async () => {
  const [semaphore, controller] = [fullSemaphore(), new AbortController()];
  const waiting = semaphore.acquireUnlessAborted(controller.signal);
  controller.abort();
  expect([await waiting, semaphore.waiting]).toEqual([false, 0]);
  semaphore.release();
  expect(await semaphore.acquireUnlessAborted(controller.signal)).toBe(false);
  expect(await semaphore.acquireUnlessAborted(new AbortController().signal)).toBe(true);
});

test("a waiter that gets its slot stops listening to its signal", async () => {
  const [semaphore, { signal }] = [fullSemaphore(), new AbortController()];
  const waiting = semaphore.acquireUnlessAborted(signal);
  semaphore.release();
  expect([await waiting, getEventListeners(signal, "abort")]).toEqual([true, []]);
});
