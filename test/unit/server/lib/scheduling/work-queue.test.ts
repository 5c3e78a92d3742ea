import { expect, test } from "vitest";
import {
  HANDSHAKES,
  MAX_CANCELLED_WAITERS,
  SHORT_WORK,
  SLICED_WORK,
  type QueueLimits,
} from "#/server/lib/scheduling/limits.ts";
import { requestWork } from "#/server/lib/scheduling/request-work.ts";
import { WorkQueue, type Cancellable } from "#/server/lib/scheduling/work-queue.ts";
import { SteppedLoop } from "#/test/support/time/stepped-loop.ts";

function queueWith(limits: QueueLimits) {
  const loop = new SteppedLoop();
  const queue = new WorkQueue(loop, limits);
  const resumed: string[] = [];
  const enqueue = (
    name: string,
    { owner, key, costMs = 0 }: { owner?: Cancellable; key?: string; costMs?: number } = {},
  ) =>
    void queue.next(owner, key).then(() => {
      loop.nowMs += costMs;
      return resumed.push(name);
    });
  return { queue, resumed, enqueue, drain: () => loop.drain(resumed) };
}

test("time-sliced work runs one slice per event-loop iteration, in order of arrival, and returns its result", async () => {
  const { queue, resumed, drain } = queueWith(SLICED_WORK);
  function* work(name: string): Generator<undefined, string> {
    for (const slice of ["1", "2"]) {
      yield;
      resumed.push(name + slice);
    }
    return name;
  }
  const results = Promise.all([queue.run(work("a")), queue.run(work("b"))]);
  expect(await drain()).toEqual([["a1"], ["b1"], ["a2"], ["b2"]]);
  expect(await results).toEqual(["a", "b"]);
});

test("cheap steps share an iteration up to the count limit, and keep their order", async () => {
  const { enqueue, drain } = queueWith(SHORT_WORK);
  const names = Array.from({ length: 40 }, (_, index) => String(index));
  for (const name of names) enqueue(name);
  const iterations = await drain();
  // The first waiter schedules its step before the others arrive.
  expect(iterations.map(({ length }) => length)).toEqual([1, 16, 16, 7]);
  expect(iterations.flat()).toEqual(names);
});

test.each([
  [2, [1, 1, 1, 1, 1]],
  [0.5, [1, 2, 2]],
])("an iteration stops running steps of %d ms when it reaches its time limit", async (costMs, counts) => {
  const { enqueue, drain } = queueWith(SHORT_WORK);
  for (let index = 0; index < 5; index++) enqueue("step", { costMs });
  expect((await drain()).map(({ length }) => length)).toEqual(counts);
});

test("a fair queue serves its keys round-robin", async () => {
  const { enqueue, drain } = queueWith(HANDSHAKES);
  for (const name of ["a1", "a2", "a3", "a4", "b1", "b2"]) enqueue(name, { key: name.slice(0, 1) });
  expect(await drain()).toEqual([["a1"], ["b1"], ["a2"], ["b2"], ["a3"], ["a4"]]);
});

test.each([
  ["resumes", SLICED_WORK, [["cancelled", "a"], ["b"]]],
  ["is dropped", HANDSHAKES, [["a"], ["b"]]],
])("a waiter that is canceled in the queue %s, and does not count toward the limit", async (_, limits, iterations) => {
  const { enqueue, drain } = queueWith(limits);
  const owner = { isCancelled: false };
  enqueue("cancelled", { owner });
  enqueue("a", { owner: { isCancelled: false } });
  enqueue("b");
  owner.isCancelled = true;
  expect(await drain()).toEqual(iterations);
});

test("one iteration removes a limited number of canceled waiters", async () => {
  const { enqueue, drain } = queueWith(SLICED_WORK);
  for (let index = 0; index < MAX_CANCELLED_WAITERS + 5; index++)
    enqueue("cancelled", { owner: { isCancelled: true } });
  expect((await drain()).map(({ length }) => length)).toEqual([MAX_CANCELLED_WAITERS, 5]);
});

test("the shared request queue runs on Node's event loop, after callbacks that are already due", async () => {
  const order: string[] = [];
  setImmediate(() => order.push("due"));
  await requestWork.next();
  expect(order).toEqual(["due"]);
});

test("a paced job waits in the queue after its pause, so an iteration still runs one slice", async () => {
  const { queue, resumed, enqueue, drain } = queueWith(SLICED_WORK);
  enqueue("other");
  void queue.nextAtPace({ pause: () => Promise.resolve() }).then(() => resumed.push("paced"));
  expect(await drain()).toEqual([["other"], ["paced"]]);
});
