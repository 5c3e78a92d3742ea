import { create, type MessageInitShape } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Event_EventType as EventType } from "#/server/lib/proto/gen/kv_pb.js";
import { WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { WatchRanges, type WatchSink } from "#/server/api/proxy/watch/watch-ranges.ts";
import {
  WatchReceiver,
  type WatchNotification,
  type WatchReceiverOptions,
} from "#/server/api/proxy/watch/watch-receiver.ts";

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text));
const KEYS = { key: Uint8Array.of(97), rangeEnd: new Uint8Array() };

interface FakeWatch {
  readonly sink: WatchSink;
  readonly token: string | undefined;
  isOpen: boolean;
  send(response: MessageInitShape<typeof WatchResponseSchema>): void;
}

/**
 * Creates a fake cluster whose watch responses the test controls. A watcher is a client's watch on the proxy. Watchers
 * of the same range can join one upstream watch on the cluster, and share its events.
 */
function fakeCluster(): { readonly ranges: WatchRanges; readonly watches: FakeWatch[] } {
  const watches: FakeWatch[] = [];
  const ranges = new WatchRanges((_keys, token, sink) => {
    const watch: FakeWatch = {
      sink,
      token,
      isOpen: true,
      send: (response) => sink.deliver(create(WatchResponseSchema, response)),
    };
    watches.push(watch);
    return {
      close: () => {
        watch.isOpen = false;
      },
    };
  });
  return { ranges, watches };
}

interface Watcher {
  readonly receiver: WatchReceiver;
  readonly notifications: WatchNotification[];
  /** Returns the revisions of the events received so far. */
  readonly revisions: () => bigint[];
}

function watcher(overrides: Partial<WatchReceiverOptions> = {}): Watcher {
  const notifications: WatchNotification[] = [];
  const options = {
    startRevision: 0n,
    progressNotify: false,
    includePrevKv: false,
    noPut: false,
    noDelete: false,
    ...overrides,
  };
  const receiver = new WatchReceiver(options, (item) => notifications.push(item));
  return {
    receiver,
    notifications,
    revisions: () => notifications.flatMap(({ events }) => events.map(({ kv }) => kv!.modRevision)),
  };
}

const created = (revision: bigint) => ({ header: { revision }, created: true });
const put = (...revisions: bigint[]) => ({
  header: { revision: revisions.at(-1)! },
  events: revisions.map((modRevision) => ({ kv: { modRevision }, prevKv: { modRevision: 1n } })),
});

test("a watcher moves to a new upstream watch when compaction cancels the watch that it shared with an older watcher", () => {
  const { ranges, watches } = fakeCluster();
  const [historicalWatcher, recentWatcher] = [watcher({ startRevision: 2n }), watcher({ startRevision: 5n })];
  ranges.add(KEYS, historicalWatcher.receiver, "token");
  ranges.add(KEYS, recentWatcher.receiver, "token");
  watches[0]!.send(created(10n));
  watches[0]!.send({ canceled: true, compactRevision: 5n });
  expect(historicalWatcher.notifications.at(-1)).toMatchObject({ canceled: true, compactRevision: 5n });
  expect(watches[1]).toMatchObject({ token: "token", sink: { nextRevision: 5n } });
  watches[1]!.send(created(10n));
  watches[1]!.send(put(5n));
  expect(recentWatcher.notifications.map((notification) => [notification.created, notification.canceled])).toEqual([
    [true, false],
    [false, false],
  ]);
  expect(recentWatcher.revisions()).toEqual([5n]);
});

test("watchers with different tokens share no watch, and a rejected one gets no second creation response", () => {
  const { ranges, watches } = fakeCluster();
  const [first, second] = [watcher(), watcher()];
  ranges.add(KEYS, first.receiver, "expired");
  ranges.add(KEYS, second.receiver, "good");
  for (const watch of watches) watch.send(created(10n));
  watches[0]!.send({ created: true, canceled: true, cancelReason: "invalid auth token" });
  expect(first.notifications.map((notification) => notification.created)).toEqual([true, false]);
  expect([first, second].map(({ notifications }) => notifications.at(-1)?.canceled)).toEqual([true, false]);
  expect(watches[1]).toMatchObject({ token: "good", sink: { nextRevision: 11n } });
});

test("two watchers that start together share one upstream watch, and both get a creation response", () => {
  const { ranges, watches } = fakeCluster();
  const [first, second] = [watcher(), watcher()];
  for (const { receiver } of [first, second]) ranges.add(KEYS, receiver, undefined);
  watches[0]!.send(created(10n));
  watches[0]!.send(put(11n));
  expect(watches).toHaveLength(1);
  for (const { notifications, revisions } of [first, second]) {
    expect([notifications.map((item) => item.created), revisions()]).toEqual([[true, false], [11n]]);
  }
  expect([ranges.coalescedWatchers, ranges.coalescedEvents]).toEqual([1, 2]);
});

test("a later watcher without a start revision gets its own watch until both reach the same revision", () => {
  const { ranges, watches } = fakeCluster();
  const [first, second] = [watcher(), watcher()];
  ranges.add(KEYS, first.receiver, undefined);
  watches[0]!.send(created(10n));
  ranges.add(KEYS, second.receiver, undefined);
  expect(watches).toHaveLength(2);
  watches[1]!.send(created(10n));
  expect(watches.filter(({ isOpen }) => isOpen)).toHaveLength(1);
  watches.find(({ isOpen }) => isOpen)!.send(put(11n));
  expect([first.revisions(), second.revisions()]).toEqual([[11n], [11n]]);
  expect(ranges.coalescedWatchers).toBe(1);
});

test("a watcher with a future start revision joins immediately and gets a creation response", () => {
  const { ranges, watches } = fakeCluster();
  const [first, second] = [watcher(), watcher({ startRevision: 12n })];
  ranges.add(KEYS, first.receiver, undefined);
  watches[0]!.send(created(10n));
  ranges.add(KEYS, second.receiver, undefined);
  expect(second.notifications).toMatchObject([{ created: true, header: { revision: 10n } }]);
  watches[0]!.send(put(11n));
  watches[0]!.send(put(12n, 12n));
  expect([first.revisions(), second.revisions()]).toEqual([
    [11n, 12n, 12n],
    [12n, 12n],
  ]);
  expect(watches).toHaveLength(1);
});

test("a watcher that replays history joins the shared upstream watch only after it has caught up", () => {
  const { ranges, watches } = fakeCluster();
  const [liveWatcher, historicalWatcher] = [watcher(), watcher({ startRevision: 2n })];
  ranges.add(KEYS, liveWatcher.receiver, undefined);
  watches[0]!.send(created(10n));
  ranges.add(KEYS, historicalWatcher.receiver, undefined);
  watches[1]!.send(created(10n));
  // The header has the store's revision, which is far ahead of the events.
  watches[1]!.send({ ...put(2n, 3n), header: { revision: 10n } });
  watches[0]!.send(put(11n));
  expect(watches.map(({ isOpen }) => isOpen)).toEqual([true, true]);
  watches[1]!.send(put(4n, 11n));
  expect(watches.map(({ isOpen }) => isOpen)).toEqual([true, false]);
  expect(historicalWatcher.revisions()).toEqual([2n, 3n, 4n, 11n]);
  expect(liveWatcher.revisions()).toEqual([11n]);
});

test("applies each watcher's own options for filters, previous values and progress notifications", () => {
  const { ranges, watches } = fakeCluster();
  const all = watcher({ includePrevKv: true, progressNotify: true });
  const deletes = watcher({ noPut: true });
  for (const { receiver } of [all, deletes]) ranges.add(KEYS, receiver, undefined);
  watches[0]!.send(created(10n));
  watches[0]!.send(put(11n));
  watches[0]!.send({ header: { revision: 12n }, events: [{ type: EventType.DELETE, kv: { modRevision: 12n } }] });
  watches[0]!.send({ header: { revision: 20n } });
  expect(all.notifications.map(({ events }) => events.map(({ prevKv }) => prevKv?.modRevision))).toEqual([
    [],
    [1n],
    [undefined],
    [],
  ]);
  expect(deletes.notifications.map(({ created: isCreated, events }) => [isCreated, events.length])).toEqual([
    [true, 0],
    [false, 1],
  ]);
});

test("closes the upstream watch only when its last watcher is removed", () => {
  const { ranges, watches } = fakeCluster();
  const [first, second] = [watcher(), watcher()];
  for (const { receiver } of [first, second]) ranges.add(KEYS, receiver, undefined);
  watches[0]!.send(created(10n));
  ranges.remove(first.receiver);
  expect(watches[0]!.isOpen).toBe(true);
  ranges.remove(second.receiver);
  ranges.remove(second.receiver);
  expect(watches[0]!.isOpen).toBe(false);
  expect(ranges.coalescedWatchers).toBe(0);
});

test("reports an upstream cancellation to all watchers, and opens a new watch for the next one", () => {
  const { ranges, watches } = fakeCluster();
  const [first, second] = [watcher({ startRevision: 3n }), watcher({ startRevision: 3n })];
  for (const { receiver } of [first, second]) ranges.add(KEYS, receiver, undefined);
  watches[0]!.send(created(10n));
  watches[0]!.send({ header: { revision: 10n }, canceled: true, compactRevision: 5n });
  for (const { notifications } of [first, second])
    expect(notifications.at(-1)).toMatchObject({ canceled: true, compactRevision: 5n });
  ranges.remove(first.receiver);
  ranges.add(KEYS, watcher({ startRevision: 20n }).receiver, undefined);
  expect(watches.map(({ isOpen }) => isOpen)).toEqual([false, true]);
});

test("a watcher does not join a watch that starts at a later revision, regardless of that watch's progress notifications", () => {
  const { ranges, watches } = fakeCluster();
  const [futureWatcher, currentWatcher] = [watcher({ startRevision: 7n }), watcher({ startRevision: 6n })];
  ranges.add(KEYS, futureWatcher.receiver, undefined);
  watches[0]!.send(created(5n));
  watches[0]!.send({ header: { revision: 5n } });
  ranges.add(KEYS, currentWatcher.receiver, undefined);
  expect(watches).toHaveLength(2);
  watches[1]!.send(created(5n));
  watches[1]!.send(put(6n));
  expect([futureWatcher.revisions(), currentWatcher.revisions()]).toEqual([[], [6n]]);
});

test("different ranges get separate watches, even if their key and range end concatenate to the same bytes", () => {
  const { ranges, watches } = fakeCluster();
  ranges.add({ key: bytes("a"), rangeEnd: bytes("bc") }, watcher().receiver, undefined);
  ranges.add({ key: bytes("ab"), rangeEnd: bytes("c") }, watcher().receiver, undefined);
  expect(watches).toHaveLength(2);
});

test("each watcher gets every event from its start revision exactly once, despite joins, removals, delays and reconnects", async () => {
  const action = fc.oneof(
    fc.record({ kind: fc.constant("join" as const), back: fc.nat(4), isNow: fc.boolean() }),
    fc.record({ kind: fc.constant("leave" as const), which: fc.nat(5) }),
    fc.record({ kind: fc.constant("write" as const) }),
    fc.record({ kind: fc.constant("break" as const), which: fc.nat(5) }),
    fc.record({ kind: fc.constant("run" as const), which: fc.nat(5), steps: fc.integer({ min: 1, max: 3 }) }),
  );
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 60 }), (actions) => {
      let revision = 5n;
      const positions = new Map<FakeWatch, bigint>();
      const { ranges, watches } = fakeCluster();
      const active: { watcher: Watcher; requestedRevision: bigint | undefined }[] = [];
      const advance = (watch: FakeWatch, steps: number): void => {
        for (let step = 0; step < steps && watch.isOpen; step++) {
          const position = positions.get(watch);
          if (position === undefined) {
            const start = watch.sink.nextRevision;
            positions.set(watch, start === 0n ? revision + 1n : start);
            watch.send(created(revision));
          } else if (position <= revision) {
            positions.set(watch, position + 1n);
            watch.send({ ...put(position), header: { revision } });
          } else watch.send({ header: { revision } });
        }
      };
      for (const nextAction of actions) {
        if (nextAction.kind === "write") revision++;
        else if (nextAction.kind === "join") {
          const requestedRevision = nextAction.isNow ? undefined : revision + 2n - BigInt(nextAction.back);
          const joined = watcher({ startRevision: requestedRevision ?? 0n });
          active.push({ watcher: joined, requestedRevision });
          ranges.add(KEYS, joined.receiver, undefined);
        } else if (nextAction.kind === "leave") {
          for (const { watcher: removed } of active.splice(nextAction.which, 1)) ranges.remove(removed.receiver);
        } else if (nextAction.kind === "break") {
          // An established watch resumes at its sink's `nextRevision`.
          const broken = watches.filter(({ isOpen }) => isOpen)[nextAction.which];
          if (broken && positions.has(broken)) positions.set(broken, broken.sink.nextRevision);
        } else
          for (const watch of watches.filter(({ isOpen }) => isOpen).slice(nextAction.which))
            advance(watch, nextAction.steps);
      }
      for (let round = 0; round < 100; round++) for (const watch of watches) advance(watch, 1);
      for (const { watcher: remaining, requestedRevision } of active) {
        const from =
          requestedRevision ??
          remaining.notifications.find(({ created: isCreated }) => isCreated)!.header!.revision + 1n;
        const expected: bigint[] = [];
        for (let position = from; position <= revision; position++) expected.push(position);
        expect(remaining.revisions()).toEqual(expected);
        expect(remaining.notifications.filter(({ created: isCreated }) => isCreated)).toHaveLength(1);
      }
      const open = watches.filter(({ isOpen }) => isOpen).length;
      expect(ranges.coalescedWatchers).toBe(active.length - open);
    }),
    { numRuns: 300 },
  );
});
