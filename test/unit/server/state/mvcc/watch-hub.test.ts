import { expect, test } from "vitest";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { Event_EventType } from "#/server/lib/proto/gen/kv_pb.js";
import type { Event } from "#/server/lib/proto/gen/kv_pb.js";
import type { KeyChange } from "#/server/state/mvcc/events.ts";
import { WatchHub } from "#/server/state/mvcc/watch-hub.ts";
import type { Watcher } from "#/server/state/mvcc/watch-hub.ts";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";

interface Recorder extends Watcher {
  readonly received: string[];
}

function watcher(key: string, rangeEnd = "", extra: Partial<Watcher> = {}): Recorder {
  const received: string[] = [];
  return {
    key: bytes(key),
    rangeEnd: bytes(rangeEnd),
    noPut: false,
    noDelete: false,
    minRevision: 0,
    deliver: (events: readonly Event[], revision: number) => {
      const formatted = events.map(
        ({ type, kv }) => `${type === Event_EventType.DELETE ? "-" : "+"}${text(kv?.key)}${text(kv?.value)}`,
      );
      received.push(`${revision}:${formatted.join(",")}`);
    },
    deferToHistory: (revision: number) => {
      received.push(`${revision}:later`);
    },
    ...extra,
    received,
  };
}

/** Returns a deletion of the key at revision 3. */
function deletion(name: string): KeyChange {
  const version = { main: 3, sub: 0, isTombstone: true, createRevision: 0, version: 0, rowBytes: 0 };
  return { name, key: bytes(name), value: bytes(""), lease: 0n, version };
}

function writeWithWatchers(...watchers: readonly Watcher[]): TestMachine {
  const machine = new TestMachine();
  for (const subscriber of watchers) machine.machine.watchHub.add(subscriber);
  machine.put("a", "1");
  machine.put("b", "2");
  machine.delete("a", "z");
  return machine;
}

test.each([
  ["one key", watcher("a"), ["2:+a1", "4:-a"]],
  ["a range", watcher("a", "c"), ["2:+a1", "3:+b2", "4:-a,-b"]],
  ["all keys from a given key", watcher("b", "\0"), ["3:+b2", "4:-b"]],
  ["another key", watcher("ab"), []],
  ["a range with noPut", watcher("a", "z", { noPut: true }), ["4:-a,-b"]],
  ["a range with noDelete", watcher("a", "z", { noDelete: true }), ["2:+a1", "3:+b2"]],
  ["a range from a future revision", watcher("a", "z", { minRevision: 4 }), ["4:-a,-b"]],
])("a watcher of %s receives its events in one batch per revision", (_what, recorder, expected) => {
  writeWithWatchers(recorder);
  expect(recorder.received).toEqual(expected);
});

test("a delivered event has its own buffers, and does not retain those of the request", () => {
  const bufferSizes: number[] = [];
  const deliver = (events: readonly Event[]): void => {
    for (const { kv } of events) bufferSizes.push(kv?.key.buffer.byteLength ?? 0, kv?.value.buffer.byteLength ?? 0);
  };
  writeWithWatchers(watcher("a", "z", { deliver }));
  expect(bufferSizes).toEqual([1, 1, 1, 1, 1, 0, 1, 0]);
});

test("watchers of the same keys all receive the events, until they are removed", () => {
  const watchers = Array.from({ length: 5 }, () => watcher("a", "b"));
  const machine = writeWithWatchers(...watchers);
  const hub: WatchHub = machine.machine.watchHub;
  expect(hub.watcherCount).toBe(5);
  expect([hub.remove(watchers[0]!), hub.remove(watchers[0]!)]).toEqual([true, false]);
  machine.put("a", "3");
  expect(watchers.map(({ received }) => received.length)).toEqual([2, 3, 3, 3, 3]);
  for (const recorder of watchers.slice(1)) expect(hub.remove(recorder)).toBe(true);
  expect(hub.watcherCount).toBe(0);
});

test("among 20,000 ranges, a put notifies only the one that contains its key", () => {
  const hub = new WatchHub();
  let delivered = 0;
  for (let i = 0; i < 20_000; i++) {
    const from = `k/${String(i).padStart(6, "0")}`;
    hub.add({ ...watcher(`${from}/`, `${from}0`), deliver: () => (delivered += 1) });
  }
  const machine = new TestMachine();
  const { changes, revision } = machine.put("k/012345/x", "1");
  for (let i = 0; i < 1000; i++) hub.notify(changes, revision);
  expect(delivered).toBe(1000);
});

test("a key's previous version is found by revision until it is compacted", () => {
  const machine = new TestMachine();
  machine.put("a", "1");
  machine.put("a", "2");
  machine.put("a", "3");
  const { mvcc } = machine.machine;
  expect(mvcc.revisionAt(bytes("a"), 3)).toMatchObject({ main: 3, sub: 0 });
  expect(mvcc.revisionAt(bytes("a"), 1)).toBeUndefined();
  machine.compact(4);
  expect(mvcc.revisionAt(bytes("a"), 3)).toBeUndefined();
});

test("a large revision is dispatched in slices, and a watcher with many matching events reads them from history", () => {
  const machine = new TestMachine();
  const hub = machine.machine.watchHub;
  const names = Array.from({ length: 2500 }, (_, i) => `k${String(i).padStart(4, "0")}`);
  machine.apply({
    txn: {
      success: names.map((name) => ({
        request: { case: "requestPut", value: { key: bytes(name), value: bytes("1") } },
      })),
    },
  });
  const [wholeRange, twoKeys, singleKey, removed, later] = [
    watcher("k", "l"),
    watcher("k0000", "k0002"),
    watcher("k2400"),
    watcher("k2401"),
    watcher("k", "l", { minRevision: 4 }),
  ];
  for (const recorder of [wholeRange, twoKeys, singleKey, removed]) hub.add(recorder);
  const slices = hub.notifyInSlices(names.map(deletion), 3);
  let pauses = 0;
  for (; !slices.next().done; pauses++) {
    expect(hub.isNotifying).toBe(true);
    if (pauses > 0) continue;
    hub.remove(removed);
    hub.add(later);
  }
  expect(pauses).toBeGreaterThanOrEqual(2);
  expect(hub.isNotifying).toBe(false);
  const received = [wholeRange, twoKeys, singleKey, removed, later].map((recorder) => recorder.received);
  expect(received).toEqual([["3:later"], ["3:-k0000,-k0001"], ["3:-k2400"], [], []]);
});

test("events for many watchers are dispatched in slices, with one shared list per filter", () => {
  const hub = new WatchHub();
  const deliveryCounts = new Map<readonly Event[], number>();
  const deliver = (events: readonly Event[]): void =>
    void deliveryCounts.set(events, (deliveryCounts.get(events) ?? 0) + 1);
  const filters = [{}, { noPut: true }, { noDelete: true }];
  for (let i = 0; i < 9000; i++) hub.add(watcher("k", "l", { ...filters[i % 3], deliver }));
  const changes = Array.from({ length: 100 }, (_, i) => deletion(`k${String(i)}`));
  expect(hub.needsSlices(changes)).toBe(true);
  expect(hub.needsSlices(changes.slice(0, 1))).toBe(false);
  let maxPerSlice = 0;
  let before = 0;
  const total = (): number => [...deliveryCounts.values()].reduce((sum, count) => sum + count, 0);
  for (const slices = hub.notifyInSlices(changes, 3); !slices.next().done; before = total())
    maxPerSlice = Math.max(maxPerSlice, total() - before);
  expect(maxPerSlice).toBeLessThanOrEqual(10);
  // Watchers with noDelete receive nothing. The others share two lists.
  expect([...deliveryCounts.values()]).toEqual([3000, 3000]);
});

test("needsSlices inspects only as many changes as it needs to decide", () => {
  const hub = new WatchHub();
  for (let index = 0; index < 10_000; index++) hub.add(watcher(`a${String(index)}`, "z"));
  const inspected = new Set<number>();
  const changes = Array.from({ length: 1000 }, (_, index) => ({
    ...deletion("key"),
    get name() {
      inspected.add(index);
      return "key";
    },
  }));
  expect(hub.needsSlices(changes)).toBe(true);
  expect(inspected.size).toBe(2);
});

test("a few long keys with a few watchers are dispatched in many slices", () => {
  const hub = new WatchHub();
  for (let index = 0; index < 20; index++) hub.add(watcher(`a${String(index)}`, "z"));
  const changes = Array.from({ length: 20 }, (_, index) => deletion(String(index).padStart(100_000, "k")));
  expect(hub.needsSlices(changes)).toBe(true);
  expect([...hub.notifyInSlices(changes, 3)].length).toBeGreaterThanOrEqual(changes.length);
});

test("watchers of thousands of overlapping ranges read from history instead of each getting an event list", () => {
  const hub = new WatchHub();
  const watchers = Array.from({ length: 2000 }, (_, index) => watcher(`a${String(index)}`, "z"));
  const singleKeyWatcher = watcher("k999", "");
  for (const recorder of [...watchers, singleKeyWatcher]) hub.add(recorder);
  runToCompletion(
    hub.notifyInSlices(
      Array.from({ length: 1000 }, (_, index) => deletion(`k${String(index)}`)),
      3,
    ),
  );
  expect(new Set(watchers.map(({ received }) => received.join()))).toEqual(new Set(["3:later"]));
  expect(singleKeyWatcher.received).toEqual(["3:-k999"]);
});
