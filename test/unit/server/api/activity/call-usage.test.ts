import { expect, test } from "vitest";
import { CALL_WAITS, CallUsage } from "#/server/lib/base/call-usage.ts";
import { testThread } from "./test-recorder.ts";

type Story = (world) => unknown;

/** Runs I/O during which the thread sleeps. */
async function io(latency, during: () => void) {
  const done = Promise.withResolvers<void>();
  latency.watch(done.promise);
  during();
  done.resolve();
  await done.promise;
}

const write: Story = async ({ usage, sources, sleep }) => {
  usage.hasProposed = true;
  await io(sources.wal, () => sleep(3));
  sleep(40);
};

test.each<[string, Story, object, boolean?]>([
  ["a write waits for the WAL, and then for the peers", write, { disk: 3, peers: 40 }],
  ["a sole member has no peers to wait for", write, { disk: 43 }, false],
  ["a read does not wait for the WAL", ({ sources, sleep }) => io(sources.wal, () => sleep(30)), { peers: 30 }],
  [
    "a read waits while the store blocks applying",
    ({ sources, sleep }) => io(sources.store, () => sleep(30)),
    { store: 30 },
  ],
  [
    "a sync that ends while the thread is blocked is no wait for the disk",
    ({ usage, sources, sleep, work }) => {
      usage.hasProposed = true;
      return io(sources.wal, () => [sleep(2), work(80)]);
    },
    { disk: 2, eventLoop: 80 },
  ],
  [
    "a long block counts after the thread has slept again",
    ({ sources, sleep, work }) => [work(300), sources.clock.read(), sleep(1)],
    { eventLoop: 300, peers: 1 },
  ],
  [
    "a write that times out counts a sync that has not ended",
    ({ usage, sources, sleep }) => [(usage.hasProposed = true), sources.wal.watch(new Promise(() => {})), sleep(7000)],
    { disk: 7000 },
  ],
  [
    "a fetch is a wait for the store",
    ({ usage, sleep, work }) => [usage.waitFor("store"), sleep(9), usage.waitFor(undefined), work(2)],
    { store: 9, eventLoop: 2 },
  ],
  [
    "a canceled call counts its open wait",
    ({ usage, work }) => [usage.waitFor("rateLimit"), work(50)],
    { rateLimit: 50 },
  ],
])("%s", async (_, story, expected, hasPeers = true) => {
  const thread = testThread();
  thread.sources.hasPeers = hasPeers;
  const usage = new CallUsage(thread.sources, true);
  usage.start(0);
  await story({ ...thread, usage });
  usage.finish(0);
  expect(waitsMs(usage)).toEqual(expected);
});

test("before its handler, a call counts its wait for memory but not its upload, and nothing after its end", () => {
  const { sources, sleep } = testThread();
  const usage = new CallUsage(sources, true);
  for (const step of ["memory", undefined] as const) {
    usage.waitFor(step);
    sleep(20);
  }
  usage.start(0);
  usage.finish(0);
  for (const step of ["store", undefined] as const) {
    usage.waitFor(step);
    sleep(20);
  }
  expect(waitsMs(usage)).toEqual({ memory: 20 });
});

test("a small call is not charged for the member's other work", () => {
  const { sources, work } = testThread();
  const usage = new CallUsage(sources, true);
  usage.start(0);
  work(500);
  usage.finish(100);
  expect(usage.threadUs).toBeLessThan(1000);
});

function waitsMs(usage: CallUsage) {
  return Object.fromEntries(CALL_WAITS.filter((wait) => usage[wait] > 0).map((wait) => [wait, usage[wait] / 1000]));
}
