import { expect, test, vi } from "vitest";
import { Pins } from "../../../../server/base/pins.ts";
import type { Fetching } from "../../../../server/mvcc/fetching.ts";
import { ResponseBudget } from "../../../../server/memory/response-budget.ts";
import { RecordFetcher } from "../../../../server/replica/store/record-fetcher.ts";
import { StoreReader } from "../../../../server/replica/store/store-reader.ts";
import { SLICED_WORK } from "../../../../server/scheduling/limits.ts";
import { WorkQueue } from "../../../../server/scheduling/work-queue.ts";
import type { Replica } from "../../../../server/data-dir/replica.ts";
import { ManualClock } from "../../../support/time/manual-clock.ts";

const BUDGET = new ResponseBudget({ responseBudgetBytes: 1000, maxResponseBytes: 1000 }, new ManualClock());

function setUp() {
  const unpin = vi.fn();
  const reader = new StoreReader(
    { machine: { mvcc: { compactRevision: 0 } } } as Replica,
    { pin: () => unpin } as never,
    new WorkQueue(new ManualClock(), SLICED_WORK),
    BUDGET,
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

/** Creates a response consumer that finishes when it is aborted. */
function createConsumer(hasSendBacklog: boolean) {
  const finished = Promise.withResolvers<void>();
  const onFinished = (run: () => void): void => void finished.promise.then(run);
  return { host: "a", connection: {}, copies: 1, hasSendBacklog, onFinished, abort: finished.resolve };
}

test("a read for a slow client waits for memory, even across a compaction, unless its request has already taken effect", async () => {
  const replica = { machine: { mvcc: { compactRevision: 0 } } };
  const budget = new ResponseBudget({ responseBudgetBytes: 1000, maxResponseBytes: 1e9 }, new ManualClock());
  const reader = new StoreReader(
    replica as Replica,
    { pin: () => vi.fn() } as never,
    new WorkQueue(new ManualClock(), SLICED_WORK),
    budget,
    new RecordFetcher(new ManualClock()),
  );
  const memoryHolder = createConsumer(false);
  void budget.reserve(memoryHolder, 1e6);
  const sliceNumbers: number[] = [];
  const read = (): Fetching<string> => slices(1, (at) => sliceNumbers.push(at));
  const waiting = reader.run(read(), { isCancelled: false, consumer: createConsumer(true) });
  expect(await reader.run(read(), { isCancelled: false, consumer: createConsumer(true), isWriteApplied: true })).toBe(
    "done",
  );
  expect(sliceNumbers).toEqual([1]);
  replica.machine.mvcc.compactRevision = 7;
  memoryHolder.abort();
  expect(await waiting).toBe("done");
});

const createStore = (name: string) => ({ getMany: () => Promise.resolve([Buffer.from(name)]) });

test("a read continues in its original store even if a snapshot replaces that store", async () => {
  const replica = { store: createStore("old"), machine: { mvcc: { compactRevision: 0 } } };
  const reader = new StoreReader(
    replica as never,
    { pin: () => () => undefined } as never,
    new WorkQueue(new ManualClock(), SLICED_WORK),
    BUDGET,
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

/** Starts a read, and lets it run until it waits for the memory that another response holds. */
async function startWaitingRead() {
  const [replica, pins, clock] = [{ machine: { mvcc: { compactRevision: 0 } } }, new Pins(), new ManualClock()];
  const budget = new ResponseBudget({ responseBudgetBytes: 1000, maxResponseBytes: 1e9 }, clock);
  const reader = new StoreReader(replica, pins, new WorkQueue(clock, SLICED_WORK), budget, new RecordFetcher(clock));
  const memoryHolder = createConsumer(false);
  void budget.reserve(memoryHolder, 1e6);
  function* work() {
    yield 1e6;
    return { pinsAfterWait: pins.count };
  }
  const read = reader.run(work(), { isCancelled: false, consumer: createConsumer(false) });
  await pins.waitForExistingPins();
  return { replica, pins, read, freeMemory: memoryHolder.abort };
}

test("a read does not hold off compaction while it waits for memory, and does again when it continues", async () => {
  const { pins, read, freeMemory } = await startWaitingRead();
  freeMemory();
  expect([await read, pins.count]).toEqual([{ pinsAfterWait: 1 }, 0]);
});

test.each([
  ["a compaction", (replica) => (replica.machine.mvcc.compactRevision = 7)],
  ["a snapshot", (replica) => (replica.machine = { mvcc: { compactRevision: 0 } })],
])("a read fails if %s may have deleted its records while it waited for memory", async (_, change) => {
  const { replica, pins, read, freeMemory } = await startWaitingRead();
  change(replica);
  freeMemory();
  await expect(read).rejects.toMatchObject({ fault: "too-many-requests" });
  expect(pins.count).toBe(0);
});
