import { create, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { HistoryEvents, sharedRevisionCopy } from "#/server/state/mvcc/history-events.ts";
import { decodeRecord, encodeRecord } from "#/server/state/mvcc/record-codec.ts";
import { WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { encodeWatchResponse, putEventOf } from "#/server/lib/proto/watch-codec.ts";
import { collectGarbage } from "#/test/support/harness/collect-garbage.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";

test("an event does not keep the buffer in memory into which a scan has read its record", () => {
  const value = new Uint8Array(3000).fill(7);
  const record = encodeRecord(bytes("a"), value, { createRevision: 2, modRevision: 2, version: 1, lease: 0n });
  const readBuffer = new Uint8Array(256 * 1024);
  readBuffer.set(record);
  const delivered = [];
  const target = { key: bytes("a"), rangeEnd: bytes("b"), noPut: false, noDelete: false, minRevision: 1 };
  const history = new HistoryEvents(
    [target],
    (_, events) => delivered.push(...events),
    () => undefined,
  );
  const key = rowKey({ main: 2, sub: 0, isTombstone: false });
  runToCompletion(history.addRows([[key, readBuffer.subarray(0, record.length)]]));
  runToCompletion(history.finish());
  expect(delivered.map(({ kv }) => kv.value)).toEqual([value]);
  expect(delivered[0].kv.value.buffer.byteLength).toBeLessThan(record.length + 16);
});

test("an event that is built from a record is sent as the generated codec would encode it", () => {
  const metadata = { createRevision: 2, modRevision: 300, version: 7, lease: -5n };
  const events = [0, 200].map((length) =>
    putEventOf(encodeRecord(bytes("a"), new Uint8Array(length), metadata), decodeRecord),
  );
  const response = create(WatchResponseSchema, { header: { revision: 300n }, events });
  expect(encodeWatchResponse(response)).toEqual(toBinary(WatchResponseSchema, response));
});

function rowOf(main, sub, key, isTombstone = false) {
  const metadata = { createRevision: 2, modRevision: main, version: 1, lease: 0n };
  return [rowKey({ main, sub, isTombstone }), encodeRecord(bytes(key), bytes("v"), metadata)];
}

function readerOf({ key, end = "", noPut = false, noDelete = false, minRevision = 1 }) {
  return { key: bytes(key), rangeEnd: bytes(end), noPut, noDelete, minRevision, lists: [] };
}

const deliver = (reader, events, revision) => reader.lists.push({ revision, events });

/** Delivers batches of rows to the readers' `lists`, and returns the number of pauses. */
function replay(readers, batches) {
  const history = new HistoryEvents(readers, deliver, expect.unreachable);
  return [...batches.flatMap((rows) => [...history.addRows(rows)]), ...history.finish()].length;
}

test("each reader gets its own events from its first revision on, in one list per revision", async () => {
  const key = fc.constantFrom("a", "b", "c");
  const revisions = fc.array(fc.array(fc.tuple(key, fc.boolean()), { minLength: 1, maxLength: 3 }), { maxLength: 5 });
  const end = fc.constantFrom("", "c");
  const targets = fc.array(
    fc.record({
      key: fc.constantFrom("a", "b"),
      end,
      noPut: fc.boolean(),
      noDelete: fc.boolean(),
      minRevision: fc.nat(6),
    }),
  );
  await fc.assert(
    fc.property(revisions, targets, fc.nat(15), (changes, watches, split) => {
      const rows = changes.flatMap((list, n) => list.map((change, sub) => rowOf(n + 2, sub, ...change)));
      const readers = watches.map(readerOf);
      replay(readers, [rows.slice(0, split), rows.slice(split)]);
      const received = readers.map(({ lists }) =>
        lists.map(({ revision, events }) => [revision, events.map(({ kv, type }) => [text(kv.key), type === 1])]),
      );
      expect(received).toEqual(watches.map((watch) => expectedLists(changes, watch)));
    }),
  );
});

function expectedLists(changes, { key, end, noPut, noDelete, minRevision }) {
  const matches = ([name, isDelete]) =>
    (end ? name >= key && name < end : name === key) && !(isDelete ? noDelete : noPut);
  return changes
    .map((list, n) => [n + 2, list.filter(matches)])
    .filter(([revision, list]) => revision >= minRevision && list.length > 0);
}

test("the lists of one revision share their events, whose size counts once", () => {
  const readers = [{ key: "a", end: "c" }, { key: "a", end: "c" }, { key: "a" }].map(readerOf);
  const rows = [rowOf(2, 0, "a"), rowOf(2, 1, "b"), rowOf(2, 2, "z"), rowOf(3, 0, "b"), rowOf(4, 0, "a")];
  replay(readers, [rows]);
  const [range, sameRange, single] = readers.map(({ lists }) => lists.map(({ events }) => events));
  const recordBytes = rows[0][1].length;
  expect([range[0] === sameRange[0], range[0][0] === single[0][0]]).toEqual([true, true]);
  expect(range.map(sharedRevisionCopy)).toEqual([
    { eventCount: 2, bytes: 2 * recordBytes },
    undefined,
    { eventCount: 1, bytes: recordBytes },
  ]);
});

test.each([
  ["1,249 rows without a reader", 0, 1249, 0],
  ["2,500 rows without a reader", 0, 2500, 2],
  ["1,250 readers that begin", 1250, 1, 1],
  ["a list of 1,000 events for each of 45 readers", 45, 1000, 3],
])("the work between two pauses is bounded: %s", (_, readerCount, rowCount, pauses) => {
  const readers = Array.from({ length: readerCount }, () => readerOf({ key: "a" }));
  expect(replay(readers, [Array.from({ length: rowCount }, (_row, sub) => rowOf(2, sub, "a"))])).toBe(pauses);
});

test("an event keeps no memory alive but that of events for the same readers", () => {
  const rows = Array.from({ length: 1000 }, (_, n) => [
    rowKey({ main: n + 2, sub: 0, isTombstone: false }),
    encodeRecord(Buffer.from(`${"abc"[n % 100] ?? "d"}${n}`), new Uint8Array(300), {
      createRevision: n + 2,
      modRevision: n + 2,
      version: 1,
      lease: 0n,
    }),
  ]);
  const readers = ["ab", "bc", "be", "cd"].map(([key, rangeEnd]) => ({
    key: Buffer.from(key),
    rangeEnd: Buffer.from(rangeEnd),
    minRevision: 2,
    noPut: false,
    noDelete: false,
    events: [],
  }));
  const history = new HistoryEvents(readers, (reader, events) => reader.events.push(...events));
  runToCompletion(history.addRows(rows));
  runToCompletion(history.finish());
  for (const { events } of readers) {
    const buffers = [...new Set(events.map(({ kv }) => kv.value.buffer))];
    expect(buffers.reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(2 * 330 * events.length);
    if (events.length > 10) expect(buffers.length).toBeLessThan(events.length / 10);
  }
});

test("a scan keeps no memory for the events that it has delivered", async () => {
  const keys = Array.from({ length: 100 }, (_, n) => `key-${n}`);
  const buffers = [];
  const history = new HistoryEvents(
    keys.map((key) => readerOf({ key })),
    (_, events) => buffers.push(new WeakRef(events[0].kv.value.buffer)),
  );
  for (let main = 2; main < 10; main++) runToCompletion(history.addRows(keys.map((key, sub) => rowOf(main, sub, key))));
  runToCompletion(history.finish());
  await collectGarbage();
  expect([history.revision, buffers.length, buffers.filter((buffer) => buffer.deref()).length]).toEqual([9, 800, 0]);
});

test("a revision beyond the limit is counted for the readers of many keys, and reaches each other one in some pass", () => {
  const keys = Array.from({ length: 100 }, (_, n) => `k${n}`);
  const rows = keys.map((key, sub) => rowOf(2, sub, key));
  const readers = [readerOf({ key: "k", end: "l" }), ...keys.map((key) => readerOf({ key }))];
  const limit = { maxBytes: 10 * 400, onOversized: (reader, { eventCount }) => reader.lists.push(eventCount) };
  for (let pending = readers; pending.length > 0;) {
    const dropped = [];
    const history = new HistoryEvents(pending, deliver, (reader) => dropped.push(reader), limit);
    runToCompletion(history.addRows(rows));
    runToCompletion(history.finish());
    const served = pending.filter((reader) => !dropped.includes(reader));
    expect([served.length > 0, served.length <= 14]).toEqual([true, true]);
    pending = dropped;
  }
  expect(readers.map(({ lists }) => lists.map((list) => list.events?.length ?? list))).toEqual([
    [100],
    ...keys.map(() => [1]),
  ]);
});
