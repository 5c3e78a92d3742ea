import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { HistoryHold } from "#/server/api/services/watch/history-hold.ts";
import { Pins } from "#/server/lib/base/pins.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { PreviousValues, type EventGroup } from "#/server/api/services/watch/previous-values.ts";
import { deleteEvent } from "#/server/state/mvcc/events.ts";
import type { Fetching } from "#/server/state/mvcc/fetching.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { EventSchema, type Event } from "#/server/lib/proto/gen/kv_pb.js";
import { WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { encodeWatchResponse } from "#/server/lib/proto/watch-codec.ts";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";

/** Returns the means to queue events on a member, as a stream does. */
function queueOn({ machine }: TestMachine) {
  const [clock, pins] = [new ManualClock(), new Pins()];
  const node = { machine, clock, holdReads: () => ({ release: pins.pin() }) } as unknown as Node;
  const queue = (events: readonly Event[], optionalRevision = 0) => ({
    events,
    optionalRevision,
    history: HistoryHold.take(node),
  });
  return { clock, pins, queue };
}

/** Puts each value to each key. With `isSlow`, a read ends asynchronously, as it does after a cache miss. */
function memberWith(keys: readonly string[], values: readonly string[], { isSlow = false } = {}) {
  const member = new TestMachine();
  for (const value of values) for (const key of keys) member.put(key, value);
  const pending: (() => void)[] = [];
  const reads = { running: 0, mostAtOnce: 0 };
  const readSlowly = async (work: Fetching<unknown>): Promise<unknown> => {
    reads.mostAtOnce = Math.max(reads.mostAtOnce, ++reads.running);
    await Promise.resolve();
    reads.running--;
    return member.run(work);
  };
  const previousValues = PreviousValues.of({
    machine: member.machine,
    clock: { nextIteration: (run: () => void) => pending.push(run) },
    read: isSlow ? readSlowly : (work: Fetching<unknown>) => member.run(work),
  } as unknown as Node);
  const queued = queueOn(member);
  return {
    ...queued,
    previousValues,
    member,
    reads,
    /** Returns new objects for the keys' latest events, as each scan of the history does. */
    readEvents: () =>
      member.range({ key: bytes("k"), rangeEnd: bytes("l") }).kvs.map((kv) => create(EventSchema, { kv })),
    load: (events: readonly Event[], from = 0) =>
      previousValues.load(queued.queue(events), () => true, from) as EventGroup,
    endIteration: () => {
      for (const run of pending.splice(0)) run();
    },
  };
}

test("a previous value retains no other record's memory, because only that value counts toward a stalled client's memory use", () => {
  const { load, readEvents } = memberWith(["key"], ["before", "after"]);
  const [event] = load(readEvents()).events;
  expect(text(event?.prevKv?.value)).toBe("before");
  expect(event?.prevKv?.value.buffer.byteLength).toBeLessThan(100);
});

test("an event that a watcher shares with one of a wider range retains no other event's memory", () => {
  const keys = Array.from({ length: 100 }, (_, i) => `k${String(100 + i)}`);
  const { load, readEvents } = memberWith(keys, ["before", "after"]);
  load(readEvents());
  const [event] = load(readEvents().slice(-1)).events;
  expect(text(event?.prevKv?.key)).toBe("k199");
  expect(event?.prevKv?.value.buffer.byteLength).toBeLessThan(100);
});

test.each([
  { valueBytes: 100, groups: [100] },
  { valueBytes: 82_000, groups: [26, 26, 26, 22] },
])("previous values of $valueBytes bytes are loaded in groups of $groups", ({ valueBytes, groups }) => {
  const keys = Array.from({ length: 100 }, (_, i) => `k${String(100 + i)}`);
  const { load, readEvents } = memberWith(keys, ["v".repeat(valueBytes), ""]);
  const events = readEvents();
  const batches: (readonly Event[])[] = [];
  while (batches.flat().length < events.length) batches.push(load(events, batches.flat().length).events);
  expect(batches.map(({ length }) => length)).toEqual(groups);
  expect(batches.flat().map(({ prevKv }) => text(prevKv?.key))).toEqual(keys);
});

test("events with previous values encode to the same bytes as with the generated codec", () => {
  const { load, readEvents } = memberWith(["k1", "k2"], ["v".repeat(20_000), "after"]);
  const response = create(WatchResponseSchema, { header: { revision: 5n } });
  response.events = [...load(readEvents()).events];
  expect(encodeWatchResponse(response)).toEqual(toBinary(WatchResponseSchema, response));
});

test("watchers of overlapping ranges share an event until the iteration in which the last of them releases it ends", () => {
  const { load, readEvents, endIteration } = memberWith(["k1", "k2"], ["before", "after"]);
  const first = load(readEvents());
  first.release();
  const second = load(readEvents().slice(1));
  expect(second.events[0]).toBe(first.events[1]);
  endIteration();
  const third = load(readEvents());
  expect(third.events.map((event, index) => event === first.events[index])).toEqual([false, true]);
  for (const group of [second, third]) group.release();
  endIteration();
  expect(load(readEvents()).events[1]).not.toBe(first.events[1]);
});

test("a watcher waits for another watcher's fetch of a large previous value, and shares its result", async () => {
  const { load, readEvents, reads } = memberWith(["key"], ["v".repeat(70_000), "after"], { isSlow: true });
  const [first, second] = await Promise.all([load(readEvents()), load(readEvents())].map(async (group) => group));
  expect(second?.events[0]).toBe(first?.events[0]);
  expect(reads.mostAtOnce).toBe(1);
});

test("a watcher with little to load does not wait for another watcher of the revision, but shares its events", async () => {
  const { load, readEvents, reads } = memberWith(["key"], ["before", "after"], { isSlow: true });
  const [first, second] = await Promise.all([load(readEvents()), load(readEvents())].map(async (group) => group));
  expect(second?.events[0]).toBe(first?.events[0]);
  expect(reads.mostAtOnce).toBe(2);
});

test("a small load that ends first leaves later watchers waiting for the large load of its revision", async () => {
  const member = new TestMachine();
  member.put("k-large", "v".repeat(70_000));
  member.put("k-small", "v");
  member.delete("k", "l");
  const finishReads: (() => void)[] = [];
  const previousValues = PreviousValues.of({
    machine: member.machine,
    read: (work: Fetching<unknown>) => new Promise((resolve) => finishReads.push(() => resolve(member.run(work)))),
  } as unknown as Node);
  const load = async (key: string) =>
    previousValues.load(queueOn(member).queue([deleteEvent(bytes(key), 4)]), () => true);
  void load("k-large");
  const small = load("k-small");
  finishReads[1]?.();
  await small;
  void load("k-large");
  expect(finishReads).toHaveLength(2);
});

test("a put and a deletion of one key in one revision stay separate events with the same previous value", () => {
  const { load, readEvents } = memberWith(["key"], ["before", "after"]);
  const events = [...readEvents(), deleteEvent(bytes("key"), 3)];
  for (const group of [load(events), load(events)])
    expect(group.events.map(({ kv, prevKv }) => [text(kv?.value), text(prevKv?.value)])).toEqual([
      ["after", "before"],
      ["", "before"],
    ]);
});

test("events that are queued after their compaction lack a previous value only if it is optional", () => {
  const { load, queue, previousValues, readEvents, member } = memberWith(["key"], ["before", "after"]);
  expect(load(readEvents()).events[0]?.prevKv).toBeDefined();
  member.machine.mvcc.scheduleCompaction(3);
  expect(load(readEvents())).toBe("compacted");
  const { events } = previousValues.load(queue(readEvents(), 3), () => true) as EventGroup;
  expect(events.map(({ prevKv }) => prevKv)).toEqual([undefined]);
});

test("a compaction waits for the events that were queued before it, and not for later ones", () => {
  const { queue, pins, previousValues, readEvents, member } = memberWith(["key"], ["before", "after"]);
  const earlier = queue(readEvents());
  member.machine.mvcc.scheduleCompaction(3);
  void pins.waitForExistingPins();
  queue([]);
  expect(text((previousValues.load(earlier, () => true) as EventGroup).events[0]?.prevKv?.value)).toBe("before");
  expect(pins.hasWaiters).toBe(true);
  earlier.history.release();
  expect(pins.hasWaiters).toBe(false);
});

test("queued events stop delaying a compaction after two seconds, once their running read has ended", async () => {
  const { queue, clock, pins, previousValues, readEvents, member } = memberWith(["key"], ["a", "b"], { isSlow: true });
  const pending = queue(readEvents());
  member.machine.mvcc.scheduleCompaction(3);
  clock.advance(1999);
  expect(pending.history.oldestRevision).toBe(-1);
  const read = previousValues.load(pending, () => true);
  clock.advance(1);
  expect(pins.count).toBe(1);
  await read;
  expect([pins.count, await previousValues.load(pending, () => true)]).toEqual([0, "compacted"]);
});
