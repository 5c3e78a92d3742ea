import { setImmediate as nextIteration } from "node:timers/promises";
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { UNUSED_TURN_MS, WatchBacklog } from "#/server/api/services/watch/watch-backlog.ts";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { HistoryEvents } from "#/server/state/mvcc/history-events.ts";
import { encodeTombstone } from "#/server/state/mvcc/record-codec.ts";
import { EventSchema, type Event } from "#/server/lib/proto/gen/kv_pb.js";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { MB, testMemory } from "#/test/unit/server/lib/memory/test-memory.ts";

const eventOf = (size) => [create(EventSchema, { kv: { value: new Uint8Array(size) } })];

function streams(hosts, eventBytes = Infinity) {
  const { connect, clock } = testMemory({ eventBytes });
  const calls = hosts.map((host) => connect(host).call());
  return {
    backlogs: calls.map((call) => new WatchBacklog(call, clock)),
    clock,
    counted: () => calls.map(({ events }) => events.bytes),
  };
}

test("a revision that several streams share counts toward only one stream's backlog, and each copy counts separately", () => {
  const revision = Array.from({ length: 1000 }, () => create(EventSchema));
  const { backlogs, counted } = streams(["a", "a", "a"]);
  const [first, second, third] = backlogs;
  for (const stream of [first, first, second]) stream.large.add(revision);
  third.large.add([...revision]);
  first.large.remove(revision);
  expect(counted()).toEqual([364_000, 0, 364_000]);
  first.large.remove(revision);
  expect(counted()).toEqual([0, 364_000, 364_000]);
  second.close();
  third.large.remove(revision);
  expect(counted()).toEqual([0, 0, 364_000]);
});

test("a queue counts only from the moment when its stream has to wait, and until it is empty", () => {
  const {
    backlogs: [stream],
    counted,
  } = streams(["a"]);
  const steps = [
    () => stream.setQueued(MB),
    () => stream.onBlocked(),
    () => stream.setQueued(2 * MB),
    () => stream.onEmptied(),
  ];
  expect(steps.flatMap((step) => (step(), counted()))).toEqual([0, MB, 2 * MB, 0]);
});

test("streams that find no room take turns, and a host's backlog does not delay tiny events or another host", async () => {
  const [slow, first, second, other] = streams(["a", "a", "a", "b"], 10 * MB).backlogs;
  slow.setQueued(100 * MB);
  slow.onBlocked();
  expect([slow, first, second, other].map((stream) => stream.accepts(eventOf(MB), 2))).toEqual([
    false,
    true,
    false,
    true,
  ]);
  // A further watcher of the same stream gets the same revision.
  expect([first.accepts(eventOf(MB), 2), second.accepts(eventOf(100), 3), second.isWaiting]).toEqual([
    true,
    true,
    true,
  ]);
  first.onEmptied();
  await nextIteration();
  expect([second.isWaiting, second.accepts(eventOf(MB), 2)]).toEqual([false, true]);
});

test("a turn outlasts its stream's tiny events, but not a watcher that never comes for it", async () => {
  const { backlogs, counted, clock } = streams(["a", "a"], 1000);
  const [first, second] = backlogs;
  expect(backlogs.map((stream) => stream.accepts(eventOf(2 * MB), 2))).toEqual([true, false]);
  first.onEmptied();
  await nextIteration();
  second.accepts(eventOf(100), 3);
  second.onEmptied();
  expect(counted()).toEqual([0, 2 * MB + 64]);
  clock.advance(UNUSED_TURN_MS);
  expect(counted()).toEqual([0, 0]);
});

/**
 * Reads one revision with `keyCount` keys from history, in a single pass for `rangeCount` overlapping ranges. Returns
 * the event lists and the number of ranges that were deferred to the next pass.
 */
function readOverlappingRanges(keyCount: number, rangeCount: number) {
  const lists: (readonly Event[])[] = [];
  let deferredCount = 0;
  const readers = Array.from({ length: rangeCount }, (_, index) => ({
    key: bytes("a"),
    rangeEnd: bytes(`z${index}`),
    noPut: false,
    noDelete: false,
    minRevision: 1,
  }));
  const history = new HistoryEvents(
    readers,
    (_, events) => lists.push(events),
    () => deferredCount++,
  );
  const record = encodeTombstone(bytes("key"));
  runToCompletion(
    history.addRows(
      Array.from({ length: keyCount }, (_, sub) => [rowKey({ main: 2, sub, isTombstone: true }), record]),
    ),
  );
  runToCompletion(history.finish());
  return { lists, deferredCount };
}

test("events count toward the backlog only once if overlapping ranges are read in one pass", () => {
  const { backlogs, counted } = streams(["a", "a", "a"]);
  for (const [index, events] of readOverlappingRanges(2000, 3).lists.entries()) backlogs[index].large.add(events);
  expect(counted()).toEqual([2000 * 305, 0, 0]);
});

test("defers ranges to the next pass if their event lists would use too much memory", () => {
  const { lists, deferredCount } = readOverlappingRanges(5000, 512);
  expect([lists.length, deferredCount]).toEqual([256, 256]);
  expect(lists.every(({ length }) => length === 5000)).toBe(true);
});
