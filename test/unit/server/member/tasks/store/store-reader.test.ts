import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { Pins } from "#/server/lib/base/pins.ts";
import type { Fetching } from "#/server/state/mvcc/fetching.ts";
import { RecordFetcher } from "#/server/member/tasks/store/record-fetcher.ts";
import { MAX_PINNED_WAIT_MS, StoreReader } from "#/server/member/tasks/store/store-reader.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import type { Replica } from "#/server/member/data-dir/replica.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { MB, testMemory } from "#/test/unit/server/lib/memory/test-memory.ts";

function setUp() {
  const unpin = vi.fn();
  const reader = new StoreReader(
    { machine: { mvcc: { compactRevision: 0 } } } as Replica,
    { pin: () => unpin } as never,
    new WorkQueue(new ManualClock(), SLICED_WORK),
    new ManualClock(),
    new RecordFetcher(new ManualClock()),
  );
  return { reader, unpin };
}

function* slices(count: number, onSlice: (at: number) => void): Fetching<string> {
  for (let at = 1; at <= count; at++) {
    onSlice(at);
    yield;
  }
  return "done";
}

test("a canceled read stops and releases its pin, which holds off compaction", async () => {
  const { reader, unpin } = setUp();
  const context = { isCancelled: false };
  const sliceNumbers: number[] = [];
  const read = reader.run(
    slices(100, (at) => {
      sliceNumbers.push(at);
      context.isCancelled = at === 3;
    }),
    context,
  );
  await expect(read).rejects.toMatchObject({ fault: "canceled" });
  expect(sliceNumbers).toEqual([1, 2, 3]);
  expect(unpin).toHaveBeenCalledOnce();
});

const createStore = (name: string) => ({ getMany: () => Promise.resolve([Buffer.from(name)]) });

test("a read continues in its original store even if a snapshot replaces that store", async () => {
  const replica = { store: createStore("old"), machine: { mvcc: { compactRevision: 0 } } };
  const reader = new StoreReader(
    replica as never,
    { pin: () => () => undefined } as never,
    new WorkQueue(new ManualClock(), SLICED_WORK),
    new ManualClock(),
    new RecordFetcher(new ManualClock()),
  );
  const revision = { main: 2, sub: 0, isTombstone: false };
  function* readTwice(): Fetching<readonly string[]> {
    const found: string[] = [];
    for (let at = 0; at < 2; at++) found.push(...((yield [revision]) ?? []).map((row) => Buffer.from(row).toString()));
    return found;
  }
  const read = reader.run(readTwice());
  replica.store = createStore("new");
  expect(await read).toEqual(["old", "old"]);
});

test("a read runs to completion if it is not canceled or has no request context", async () => {
  const { reader } = setUp();
  expect(
    await reader.run(
      slices(5, () => undefined),
      { isCancelled: false },
    ),
  ).toBe("done");
  expect(await reader.run(slices(5, () => undefined))).toBe("done");
});

test("a read holds its pin through all of its slices", async () => {
  const { reader, unpin } = setUp();
  const unpinsAtSlice = [];
  await reader.run(slices(4, () => unpinsAtSlice.push(unpin.mock.calls.length)));
  expect([unpinsAtSlice, unpin.mock.calls.length]).toEqual([[0, 0, 0, 0], 1]);
});

function* reserving(bytes, result = () => "done") {
  yield bytes;
  return result();
}

test("a small response is reserved without a pause, in as many copies as its transport holds", () => {
  const memory = testMemory().connect().call(2);
  expect(setUp().reader.run(reserving(5000), { isCancelled: false, consumer: { memory } })).toBe("done");
  expect(memory.response.bytes).toBe(10_000);
});

test("small reservations cannot add up to more than the largest response", async () => {
  const memory = testMemory({ maxResponseBytes: 100_000 }).connect().call();
  const work = (function* () {
    yield 60_000;
    yield 60_000;
  })();
  const { clock } = testMemory();
  const replica = { machine: { mvcc: {} } };
  const reader = new StoreReader(replica, new Pins(), new WorkQueue(clock, SLICED_WORK), clock, undefined);
  await expect(reader.run(work, { consumer: { memory } })).rejects.toMatchObject({ fault: "response-too-large" });
});

/** Starts a read, and lets it run until it waits for the memory that another response holds. */
async function startWaitingRead(compactRevision = 0) {
  const [replica, pins] = [{ machine: { mvcc: { compactRevision, cleanedRevision: 0 } } }, new Pins()];
  const { memory, clock, connect } = testMemory({ responseBytes: 1000 });
  const reader = new StoreReader(replica, pins, new WorkQueue(clock, SLICED_WORK), clock, new RecordFetcher(clock));
  const [holder, waiter] = [connect().call(), connect().call()];
  void holder.reserveResponse(MB);
  const work = reserving(MB, () => ({ pinsAfterWait: pins.count }));
  const read = reader.run(work, { isCancelled: false, consumer: { memory: waiter } });
  while (!memory.responses.isContended) await nextIteration();
  return { replica, pins, clock, read, waiter, freeMemory: () => holder.close() };
}

test("a read that waits for memory holds a compaction off, and so survives it", async () => {
  const { replica, pins, clock, read, freeMemory } = await startWaitingRead();
  replica.machine.mvcc.compactRevision = 7;
  clock.advance(MAX_PINNED_WAIT_MS - 1);
  expect(pins.count).toBe(1);
  freeMemory();
  expect([await read, pins.count]).toEqual([{ pinsAfterWait: 1 }, 0]);
});

test("after a long wait it lets a compaction pass, and holds it off again when it continues", async () => {
  const { pins, clock, read, freeMemory } = await startWaitingRead();
  clock.advance(MAX_PINNED_WAIT_MS);
  expect(pins.count).toBe(0);
  freeMemory();
  expect([await read, pins.count]).toEqual([{ pinsAfterWait: 1 }, 0]);
});

test.each([
  ["a compaction", 0, (replica) => (replica.machine.mvcc.compactRevision = 7)],
  ["a compaction that was applied together with its write", 7, (replica) => (replica.machine.mvcc.cleanedRevision = 7)],
  ["a snapshot", 0, (replica) => (replica.machine = { mvcc: { compactRevision: 0 } })],
])("a read times out if %s may have deleted its records during a long wait for memory", async (_, revision, change) => {
  const { replica, pins, clock, read, freeMemory } = await startWaitingRead(revision);
  clock.advance(MAX_PINNED_WAIT_MS);
  change(replica);
  freeMemory();
  await expect(read).rejects.toMatchObject({ fault: "timeout" });
  expect(pins.count).toBe(0);
});

test("a read whose call finishes while it waits reads nothing", async () => {
  const { pins, read, waiter } = await startWaitingRead();
  waiter.close();
  await expect(read).rejects.toMatchObject({ fault: "canceled" });
  expect(pins.count).toBe(0);
});
