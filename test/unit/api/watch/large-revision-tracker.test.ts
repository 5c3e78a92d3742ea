import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { LargeRevisionTracker } from "../../../../server/api/watch/large-revision-tracker.ts";
import type { CallMemory } from "../../../../server/memory/call-memory.ts";
import { rowKey } from "../../../../server/backend/revision.ts";
import { runToCompletion } from "../../../../server/base/slices.ts";
import { HistoryEvents } from "../../../../server/mvcc/history-events.ts";
import { encodeTombstone } from "../../../../server/mvcc/record-codec.ts";
import { EventSchema, type Event } from "../../../../server/proto/gen/kv_pb.js";
import { bytes } from "../../../support/storage/test-machine.ts";

test("a revision that several streams share counts toward only one stream's backlog, and each copy counts separately", () => {
  const revision = Array.from({ length: 1000 }, () => create(EventSchema));
  const copy = [...revision];
  const backlogBytes = [0, 0, 0];
  const [first, second, third] = backlogBytes.map(
    (_, index) =>
      new LargeRevisionTracker({
        setBacklog: (totalBytes: number) => void (backlogBytes[index] = totalBytes),
      } as CallMemory),
  ) as [LargeRevisionTracker, LargeRevisionTracker, LargeRevisionTracker];
  for (const stream of [first, first, second]) stream.add(revision);
  third.add(copy);
  first.remove(revision);
  expect(backlogBytes).toEqual([364_000, 0, 364_000]);
  first.remove(revision);
  expect(backlogBytes).toEqual([0, 364_000, 364_000]);
  second.clear();
  third.remove(revision);
  expect(backlogBytes).toEqual([0, 0, 364_000]);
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
  const backlogBytes = readOverlappingRanges(2000, 3).lists.map((events) => {
    let heldBytes = 0;
    new LargeRevisionTracker({ setBacklog: (totalBytes: number) => void (heldBytes = totalBytes) } as CallMemory).add(
      events,
    );
    return heldBytes;
  });
  expect(backlogBytes).toEqual([2000 * 305, 0, 0]);
});

test("defers ranges to the next pass if their event lists would use too much memory", () => {
  const { lists, deferredCount } = readOverlappingRanges(5000, 512);
  expect([lists.length, deferredCount]).toEqual([256, 256]);
  expect(lists.every(({ length }) => length === 5000)).toBe(true);
});
