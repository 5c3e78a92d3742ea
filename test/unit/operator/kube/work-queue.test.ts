import * as fc from "fast-check";
import { beforeEach, describe, expect, test } from "vitest";
import { WorkQueue, type WorkQueueOptions, type WorkResult } from "#/operator/kube/work-queue.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** A key that a worker is processing. The test decides when it succeeds or fails. */
interface Task {
  readonly key: string;
  readonly signal: AbortSignal;
  end(result?: WorkResult): Promise<void>;
  fail(error: unknown): Promise<void>;
}

let clock: ManualClock;
let tasks: Task[];
let errors: string[];
beforeEach(() => {
  clock = new ManualClock();
  tasks = [];
  errors = [];
});

/** Waits one event-loop iteration, so that the callbacks of settled promises run. */
const flushPromises = () => new Promise<void>((resolve) => setImmediate(resolve));

function createQueue(options: Partial<WorkQueueOptions> = {}): WorkQueue {
  return new WorkQueue({
    work: (key, signal) =>
      new Promise((resolve, reject) => {
        const end = (result?: WorkResult) => {
          resolve(result);
          return flushPromises();
        };
        const fail = (error: unknown) => {
          reject(error);
          return flushPromises();
        };
        tasks.push({ key, signal, end, fail });
      }),
    concurrency: 2,
    clock,
    // Removes the jitter and yields the longest delays.
    random: () => 1,
    onError: (key, error, failures, retryMs) => errors.push(`${key} ${String(error)} ${failures} ${retryMs}`),
    ...options,
  });
}

function startQueue(options: Partial<WorkQueueOptions> = {}): WorkQueue {
  const queue = createQueue(options);
  queue.start();
  return queue;
}

const keys = () => tasks.map(({ key }) => key);

describe("a key", () => {
  test("a key is queued once however often it is added, and is not processed before the queue starts", async () => {
    const queue = createQueue();
    queue.add("a");
    queue.add("a");
    queue.add("b");
    expect(keys()).toEqual([]);
    queue.start();
    expect(keys()).toEqual(["a", "b"]);
    await tasks[0]!.end();
    expect(keys()).toEqual(["a", "b"]);
  });

  test("a key that is added while it is being processed is processed once more afterward", async () => {
    const queue = startQueue();
    queue.add("a");
    queue.add("a");
    queue.add("a");
    expect(keys()).toEqual(["a"]);
    await tasks[0]!.end();
    expect(keys()).toEqual(["a", "a"]);
    await tasks[1]!.end();
    expect(keys()).toEqual(["a", "a"]);
  });

  test("keys wait for a free worker in FIFO order", async () => {
    const queue = startQueue();
    for (const key of ["a", "b", "c", "d"]) queue.add(key);
    expect(keys()).toEqual(["a", "b"]);
    await tasks[1]!.end();
    expect(keys()).toEqual(["a", "b", "c"]);
    await tasks[0]!.end();
    expect(keys()).toEqual(["a", "b", "c", "d"]);
  });

  test("a key that is added with a delay is processed when the delay has passed", () => {
    const queue = startQueue();
    queue.addAfter("a", 1000);
    clock.advance(999);
    expect(keys()).toEqual([]);
    clock.advance(1);
    expect(keys()).toEqual(["a"]);
  });

  test.each([
    [5000, 1000],
    [1000, 5000],
  ])(
    "a key that is added with delays of %i and %i ms is processed once, after the shorter delay",
    async (first, second) => {
      const queue = startQueue();
      queue.addAfter("a", first);
      queue.addAfter("a", second);
      clock.advance(1000);
      expect(keys()).toEqual(["a"]);
      await tasks[0]!.end();
      clock.advance(10_000);
      expect(keys()).toEqual(["a"]);
    },
  );

  test("a key is processed again after the delay that its handler requests", async () => {
    const queue = startQueue();
    queue.add("a");
    await tasks[0]!.end({ requeueAfterMs: 3000 });
    clock.advance(2999);
    expect(keys()).toEqual(["a"]);
    clock.advance(1);
    expect(keys()).toEqual(["a", "a"]);
  });
});

describe("failures", () => {
  test("retries back off exponentially up to a minute, and a success resets the backoff", async () => {
    const queue = startQueue();
    queue.add("a");
    for (let index = 0; index < 12; index++) {
      await tasks[index]!.fail("no");
      clock.advance(60_000);
    }
    const retryDelaysMs = errors.map((line) => Number(line.split(" ").at(-1)));
    expect(retryDelaysMs).toEqual([100, 200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 51_200, 60_000, 60_000]);
    expect(errors[1]).toBe("a no 2 200");
    await tasks.at(-1)!.end();
    queue.add("a");
    await tasks.at(-1)!.fail("no");
    expect(errors.at(-1)).toBe("a no 1 100");
  });

  test("a key's backoff does not delay other keys, or the same key if it is added again", async () => {
    const queue = startQueue();
    queue.add("bad");
    await tasks[0]!.fail("no");
    queue.add("good");
    queue.add("bad");
    expect(keys()).toEqual(["bad", "good", "bad"]);
  });

  test("a failed key is retried after the delay that the error specifies", async () => {
    const queue = startQueue({ retryAfterDelayMs: () => 7000 });
    queue.add("a");
    await tasks[0]!.fail("busy");
    clock.advance(6999);
    expect(keys()).toEqual(["a"]);
    clock.advance(1);
    expect(keys()).toEqual(["a", "a"]);
  });

  test("retries are rate-limited when many keys fail", async () => {
    const queue = startQueue({ concurrency: 1000 });
    for (let index = 0; index < 300; index++) queue.add(`k${String(index)}`);
    const failing = tasks.map((task) => task.fail("down"));
    await Promise.all(failing);
    clock.advance(100);
    // The first 100 keys are retried at once, and then ten per second.
    expect(tasks.length - 300).toBe(101);
    clock.advance(10_000);
    expect(tasks.length - 300).toBe(201);
  });
});

describe("stopping", () => {
  test("a stopping queue starts no new work and waits for running work", async () => {
    const queue = startQueue({ concurrency: 1 });
    for (const key of ["a", "b"]) queue.add(key);
    queue.addAfter("c", 100);
    let isStopped = false;
    const stopping = queue.stop(5000).then(() => {
      isStopped = true;
    });
    queue.add("d");
    queue.addAfter("e", 1);
    clock.advance(4999);
    await flushPromises();
    expect([isStopped, tasks[0]!.signal.aborted]).toEqual([false, false]);
    await tasks[0]!.end({ requeueAfterMs: 1 });
    await stopping;
    clock.advance(100_000);
    expect(keys()).toEqual(["a"]);
  });

  test("a stopping queue aborts work that exceeds the grace period, and still waits for it", async () => {
    const queue = startQueue();
    queue.add("a");
    const stopping = queue.stop(5000);
    clock.advance(5000);
    expect(tasks[0]!.signal.aborted).toBe(true);
    await tasks[0]!.fail("given up");
    await stopping;
    expect(errors).toEqual([]);
  });

  test("a queue aborts its work at once if there is no grace period, and stops at once if no work is running", async () => {
    const queue = startQueue();
    queue.add("a");
    const stopping = queue.stop(0);
    expect(tasks[0]!.signal.aborted).toBe(true);
    await tasks[0]!.end();
    await stopping;
    await startQueue().stop(1000);
  });
});

test("reports depth, wait times, results and retries to the observer", async () => {
  const observations: string[] = [];
  const queue = startQueue({
    concurrency: 1,
    observer: {
      added: () => observations.push("added"),
      depth: (count) => observations.push(`depth ${count}`),
      started: (ms) => observations.push(`waited ${ms}`),
      finished: (ms, result) => observations.push(`${result} after ${ms}`),
      retried: () => observations.push("retried"),
    },
  });
  queue.add("a");
  queue.add("b");
  clock.advance(30);
  await tasks[0]!.end();
  clock.advance(5);
  await tasks[1]!.fail("no");
  expect(observations.filter((line) => !line.startsWith("depth"))).toEqual([
    "added",
    "waited 0",
    "added",
    "success after 30",
    "waited 30",
    "error after 5",
    "retried",
  ]);
  expect(observations.filter((line) => line.startsWith("depth"))).toContain("depth 1");
  expect(observations.at(-1)).toBe("depth 0");
});

test("for any sequence of actions, a key has at most one worker, concurrency is limited, and no added key is lost", async () => {
  const key = fc.constantFrom("a", "b", "c", "d");
  const action = fc.oneof(
    fc.record({ do: fc.constant("add" as const), key }),
    fc.record({ do: fc.constant("later" as const), key, ms: fc.integer({ min: 0, max: 500 }) }),
    fc.record({ do: fc.constant("end" as const), at: fc.nat(), isGood: fc.boolean() }),
    fc.record({ do: fc.constant("time" as const), ms: fc.integer({ min: 0, max: 400 }) }),
  );
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 60 }), fc.integer({ min: 1, max: 3 }), async (actions, concurrency) => {
      clock = new ManualClock();
      tasks = [];
      const runningTasks = new Set<Task>();
      /** The keys that were added or have failed since their processing last started. */
      const pendingKeys = new Set<string>();
      const queue = startQueue({
        concurrency,
        work: (workKey, signal) => {
          pendingKeys.delete(workKey);
          expect([...runningTasks].map((other) => other.key)).not.toContain(workKey);
          return new Promise((resolve, reject) => {
            const close = (settle: () => void) => {
              runningTasks.delete(task);
              settle();
              return flushPromises();
            };
            const task: Task = {
              key: workKey,
              signal,
              end: (result) => close(() => resolve(result)),
              fail: (error) => close(() => reject(error)),
            };
            runningTasks.add(task);
            expect(runningTasks.size).toBeLessThanOrEqual(concurrency);
          });
        },
      });
      const finishTask = async (index: number, isGood: boolean) => {
        const task = [...runningTasks][index % Math.max(1, runningTasks.size)];
        if (!task) return;
        if (!isGood) pendingKeys.add(task.key);
        await (isGood ? task.end() : task.fail(new Error("no")));
      };
      for (const step of actions) {
        if (step.do === "add" || step.do === "later") pendingKeys.add(step.key);
        if (step.do === "add") queue.add(step.key);
        if (step.do === "later") queue.addAfter(step.key, step.ms);
        if (step.do === "end") await finishTask(step.at, step.isGood);
        if (step.do === "time") clock.advance(step.ms);
      }
      for (let rounds = 0; rounds < 100 && (pendingKeys.size > 0 || runningTasks.size > 0); rounds++) {
        clock.advance(60_000);
        await finishTask(0, true);
      }
      expect([...pendingKeys]).toEqual([]);
    }),
    { numRuns: 300 },
  );
});

test("a delay that Node's timers would treat as a millisecond is shortened to the longest that they support", () => {
  const delays: number[] = [];
  clock.after = (delayMs) => (delays.push(delayMs), { cancel: () => undefined });
  createQueue().addAfter("a", 2 ** 31);
  expect(delays).toEqual([2 ** 31 - 1]);
});
