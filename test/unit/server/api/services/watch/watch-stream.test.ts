import { create, fromBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { WatchPace } from "#/server/api/services/watch/watch-pace.ts";
import { WatchStream } from "#/server/api/services/watch/watch-stream.ts";
import { COMPATIBILITIES } from "#/server/lib/base/compatibility.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { Fifo } from "#/server/lib/base/fifo.ts";
import { NodeStats } from "#/server/member/tasks/node-stats.ts";
import { encodeRecord } from "#/server/state/mvcc/record-codec.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import type { WatchSink } from "#/server/member/tasks/store/watch-sink.ts";
import { EventSchema } from "#/server/lib/proto/gen/kv_pb.js";
import { WatchCreateRequestSchema, WatchResponseSchema, type WatchResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { encodeWatchResponse } from "#/server/lib/proto/watch-codec.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";
import { cpuMsOf } from "#/test/support/time/cpu-time.ts";
import { checkFigure } from "#/test/support/harness/check-figure.ts";
import { testMemory } from "#/test/unit/server/lib/memory/test-memory.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const WATCHERS = 4000;
const EVENT = create(EventSchema, { kv: { key: bytes("key"), value: bytes("value"), modRevision: 2n } });

/** The key's record before each event. */
const PREVIOUS_RECORD = encodeRecord(bytes("key"), new Uint8Array(1_000_000), {
  createRevision: 1,
  modRevision: 1,
  version: 1,
  lease: 0n,
});

/** Creates a stream with watchers on one key. Its client reads nothing until the test calls `read`. */
function watchedStream({
  watchers = WATCHERS,
  prevKv = false,
  progressNotify = false,
  fragment = false,
  isGoClient = true,
} = {}) {
  const sinks: WatchSink[] = [];
  const state = { isSynced: true, syncChecks: 0, removed: 0 };
  const memory = testMemory().connect().call();
  const stats = new NodeStats();
  const node = {
    clock: new ManualClock(),
    stats,
    machine: {
      compatibility: COMPATIBILITIES["3.7"],
      mvcc: {
        currentRevision: 2,
        compactRevision: -1,
        revisionAt: (_key: Uint8Array, main: number) => ({ main, sub: 0, rowBytes: PREVIOUS_RECORD.length }),
        peek: () => PREVIOUS_RECORD,
        record: () => PREVIOUS_RECORD,
        countLookups: () => undefined,
      },
    },
    read: (work: Generator<unknown, unknown, undefined>) => {
      for (;;) {
        const step = work.next();
        if (step.done) return step.value;
      }
    },
    holdReads: () => ({ release: () => undefined }),
    config: { redirectsClients: true },
    clusterId: 1n,
    selfId: 1n,
    raftStatus: { term: 1 },
    watch(_target: unknown, _revision: number, sink: WatchSink) {
      sinks.push(sink);
      return {
        get isSynced() {
          state.syncChecks++;
          return state.isSynced;
        },
        remove: () => void state.removed++,
      };
    },
  };
  const sent: WatchResponse[] = [];
  const reading = Promise.withResolvers<void>();
  const call = {
    consumer: { memory },
    metadata: (name: string) => (isGoClient && name === "client-api-version" ? "3.6" : undefined),
    origin: { drain: vi.fn() },
    onCancelled: () => undefined,
    send: (response: WatchResponse) => sent.push(response) > watchers,
    drained: () => reading.promise,
  };
  const permissions = { revision: 0, findRevocation: (): Error | undefined => undefined };
  const limits = { fragmentBytes: 1_000_000, progressIntervalMs: 60_000 };
  const stream = new WatchStream(
    node as unknown as Node,
    call as never,
    limits,
    new WatchPace(node.clock),
    permissions as never,
  );
  for (let index = 0; index < watchers; index++)
    stream.create(create(WatchCreateRequestSchema, { key: bytes("key"), prevKv, progressNotify, fragment }));
  return {
    memory,
    clock: node.clock,
    stream,
    permissions,
    sinks,
    sent,
    state,
    watchStats: stats.watches,
    sending: stats.watchSending,
    read: reading.resolve,
    origin: call.origin,
  };
}

/**
 * Counts the reads of `queueState` on queued responses. A scan of the queue must read that property of every entry, so
 * the count reveals scans.
 */
function countQueueReads(): { count: number } {
  const reads = { count: 0 };
  const push = Reflect.get(Fifo.prototype, "push") as (item: unknown) => void;
  const spy = vi.spyOn(Fifo.prototype, "push").mockImplementation(function (
    this: unknown,
    item: { queueState: unknown },
  ) {
    const { queueState } = item;
    const get = (): unknown => {
      reads.count++;
      return queueState;
    };
    push.call(this, Object.defineProperty(item, "queueState", { get }));
  });
  onTestFinished(() => spy.mockRestore());
  return reads;
}

test.each(["read", "cancelled", "closed"])(
  "a large revision counts in full toward the client's memory use until it is %s",
  async (end) => {
    const { stream, sinks, memory, read } = watchedStream({ watchers: 2 });
    const events = Array.from({ length: 30_000 }, () => EVENT);
    for (const sink of sinks) sink.deliver(events, 2, 2);
    await new Promise(setImmediate);
    expect(memory.events.bytes).toBeGreaterThan(10_000_000);
    if (end === "cancelled") for (const id of [0n, 1n]) stream.cancel(id);
    else if (end === "closed") stream.close();
    else read();
    await expect.poll(() => memory.events.bytes).toBeLessThan(10_000);
  },
);

test("the ID of a compacted watcher counts toward the client's memory use until the client cancels the watcher", () => {
  const { stream, sinks, memory } = watchedStream({ watchers: 1 });
  sinks[0]?.onCompacted(2);
  expect(memory.connection.inputBytes + memory.connection.standingBytes).toBeGreaterThan(0);
  stream.cancel(0n);
  expect(memory.connection.inputBytes + memory.connection.standingBytes).toBe(0);
});

test("canceling thousands of watchers with thousands of unread events does not block the event loop", async () => {
  const reads = countQueueReads();
  const { stream, sinks, sent, watchStats, sending, read } = watchedStream();
  await Promise.resolve();
  for (let event = 0; event < 25; event++) for (const sink of sinks) sink.deliver([EVENT], 2, 2);
  expect(watchStats.pendingEvents).toBe(25 * WATCHERS);
  expect(reads.count).toBeGreaterThanOrEqual(WATCHERS);
  reads.count = 0;
  const tookMs = cpuMsOf(() => {
    for (let id = 1; id < WATCHERS; id++) stream.cancel(BigInt(id));
  });
  // Scanning the whole queue for each watcher would take ten seconds.
  checkFigure(tookMs < 500, `canceling the watchers took ${tookMs.toFixed()} ms of CPU time`);
  expect(reads.count).toBeLessThan(100 * WATCHERS);
  expect(watchStats.pendingEvents).toBe(25);
  read();
  await new Promise(setImmediate);
  // The remaining watcher receives its events in one response. The others receive only a cancellation.
  const withEvents = sent.filter(({ events }) => events.length > 0);
  expect(withEvents.map(({ watchId }) => watchId)).toContain(0n);
  expect(new Set(withEvents.map(({ watchId }) => watchId)).size).toBe(1);
  expect(withEvents.flatMap(({ events }) => events)).toHaveLength(25);
  expect(sent.filter(({ canceled }) => canceled)).toHaveLength(WATCHERS - 1);
  stream.close();
  expect(watchStats.pendingEvents).toBe(0);
  const batches = sent.filter(({ events }) => events.length > 0).length;
  const { eventsSeconds, perEventSeconds, controlSeconds } = sending;
  expect([eventsSeconds.count, perEventSeconds.count, controlSeconds.count]).toEqual([
    batches,
    batches,
    sent.length - batches,
  ]);
});

/**
 * The events of one revision, delivered to some of five watchers. Afterward, the test may let the stream send, or may
 * request progress.
 */
const delivery = fc.record({
  to: fc.oneof(fc.constant([0, 1, 2, 3, 4]), fc.subarray([0, 1, 2, 3, 4])),
  events: fc.constantFrom(1, 1, 2, 600),
  after: fc.constantFrom("nothing", "nothing", "nothing", "turn", "progress"),
});

test("watchers that share queued events each receive their own events, in order", async () => {
  await fc.assert(
    fc.property(fc.array(delivery, { maxLength: 20 }), async (deliveries) => {
      const { stream, sinks, sent, watchStats, read } = watchedStream({ watchers: 5 });
      const expected = sinks.map((): string[] => []);
      read();
      for (const [index, { to, events: length, after }] of deliveries.entries()) {
        const names = Array.from({ length }, (_, sub) => `${String(index)}.${String(sub)}`);
        const events = names.map((name) =>
          create(EventSchema, { kv: { key: bytes(name), modRevision: BigInt(index) } }),
        );
        for (const id of to) {
          sinks[id]!.deliver(events, index, index);
          expected[id]!.push(...names);
        }
        if (after === "turn") await new Promise(setImmediate);
        if (after === "progress") stream.requestProgress();
      }
      await new Promise(setImmediate);
      const received = sinks.map((): string[] => []);
      for (const response of sent.filter(({ events }) => events.length > 0)) {
        const { header, watchId, events } = fromBinary(WatchResponseSchema, encodeWatchResponse(response));
        expect(header?.revision).toBe(events.at(-1)?.kv?.modRevision);
        expect(events.length).toBeLessThanOrEqual(1000);
        received[Number(watchId)]!.push(...events.map(({ kv }) => text(kv!.key)));
      }
      expect(received).toEqual(expected);
      expect(watchStats.pendingEvents).toBe(0);
      stream.close();
    }),
    { numRuns: searchSize(40) },
  );
});

test("watchers of the same keys are sent one list of events, which is encoded once", async () => {
  const { stream, sinks, sent, read } = watchedStream({ watchers: 5 });
  for (const [revision, events] of [[EVENT], [EVENT]].entries())
    for (const sink of sinks) sink.deliver(events, revision, revision);
  read();
  await new Promise(setImmediate);
  const lists = sent.map(({ events }) => events).filter(({ length }) => length > 0);
  expect([lists.length, new Set(lists).size]).toEqual([5, 1]);
  stream.close();
});

test("a progress request checks only the watchers that may be behind", async () => {
  const { stream, sinks, sent, state, read } = watchedStream();
  const progressResponseCount = (): number => sent.filter(({ created, canceled }) => !created && !canceled).length;
  for (let i = 0; i < 100; i++) stream.requestProgress();
  expect(state.syncChecks).toBeLessThan(WATCHERS + 200);
  sinks[7]?.onBehind?.();
  state.isSynced = false;
  stream.requestProgress();
  state.isSynced = true;
  stream.requestProgress();
  read();
  await new Promise(setImmediate);
  expect(progressResponseCount()).toBe(101);
  stream.close();
});

test("a batch is split at revision boundaries if its previous values make it too large for the client", async () => {
  const { stream, sinks, sent, read } = watchedStream({ watchers: 1, prevKv: true });
  await Promise.resolve();
  const revisions = Array.from({ length: 20 }, (_, index) => [index + 2, index + 2]).flat();
  for (let index = 0; index < revisions.length; index += 2) {
    const events = [0, 1].map(() =>
      create(EventSchema, { kv: { key: bytes("key"), modRevision: BigInt(revisions[index] ?? 0) } }),
    );
    sinks[0]?.deliver(events, 2, 2);
  }
  read();
  await new Promise(setImmediate);
  const responses = sent.filter(({ events }) => events.length > 0);
  const received = responses.map(({ events }) => events.map(({ kv }) => Number(kv?.modRevision)));
  expect(received.flat()).toEqual(revisions);
  expect(received.every((batch) => batch.length === 2)).toBe(true);
  expect(responses.flatMap(({ events }) => events).every(({ prevKv }) => prevKv?.value.length === 1_000_000)).toBe(
    true,
  );
  stream.close();
});

test("events that a progress notification covers are sent before their watcher's cancellation", async () => {
  const { stream, sinks, sent, read } = watchedStream({ watchers: 2 });
  await Promise.resolve();
  sinks[0]?.deliver([EVENT], 2, 2);
  stream.requestProgress();
  sinks[1]?.deliver([EVENT], 2, 2);
  stream.cancel(0n);
  stream.cancel(1n);
  read();
  await new Promise(setImmediate);
  const responses = sent.filter(({ created }) => !created);
  expect(responses.map(({ watchId, events, canceled }) => [watchId, events.length, canceled])).toEqual([
    [0n, 1, false],
    [-1n, 0, false],
    [0n, 0, true],
    [1n, 0, true],
  ]);
  stream.close();
});

test.each([
  { watchers: 100, everyMs: 1, least: 10, most: 15 },
  { watchers: 100, everyMs: 5, least: 100, most: 105 },
  { watchers: 100, everyMs: 200, least: 1000, most: 1000 },
  { watchers: 10, everyMs: 1, least: 1000, most: 1000 },
])(
  "$watchers watchers receive 1000 revisions, one every $everyMs ms, in at most $most responses each",
  async (scenario) => {
    const { clock, sinks, sent, read } = watchedStream({ watchers: scenario.watchers });
    read();
    for (let revision = 2; revision < 1102; revision++) {
      if (revision < 1002) for (const sink of sinks) sink.deliver([EVENT], revision, revision);
      await new Promise(setImmediate);
      clock.advance(scenario.everyMs);
    }
    await new Promise(setImmediate);
    const counts = sent.filter(({ watchId, created }) => watchId === 0n && !created).map(({ events }) => events.length);
    expect(counts.reduce((a, b) => a + b)).toBe(1000);
    expect(counts.length).toBeGreaterThanOrEqual(scenario.least);
    expect(counts.length).toBeLessThanOrEqual(scenario.most);
  },
);

test("a revocation drops queued events, and the progress notification that covers them", async () => {
  const { stream, permissions, sinks, sent, read } = watchedStream({ watchers: 3, isGoClient: false });
  await Promise.resolve();
  for (const sink of sinks.slice(0, 2)) sink.deliver([EVENT], 2, 2);
  stream.requestProgress();
  stream.cancel(0n);
  Object.assign(permissions, { revision: 7, findRevocation: () => new DomainError("permission-denied") });
  read();
  await new Promise(setImmediate);
  const responses = sent.filter(({ created }) => !created);
  expect(responses.map(({ watchId, events, cancelReason }) => [watchId, events.length, cancelReason])).toEqual([
    [0n, 0, ""],
    [1n, 0, "rpc error: code = PermissionDenied desc = etcdserver: permission denied"],
  ]);
  stream.close();
});

test("a stream that ends for a new password sends no queued event, and no progress beyond one", async () => {
  const { stream, permissions, sinks, sent, read } = watchedStream({ watchers: 3 });
  await Promise.resolve();
  for (const sink of sinks.slice(0, 2)) sink.deliver([EVENT], 2, 2);
  stream.requestProgress();
  Object.assign(permissions, { revision: 7, findRevocation: () => new DomainError("password-changed") });
  stream.onAuthChange();
  stream.requestProgress();
  read();
  await expect(stream.closed).rejects.toMatchObject({ fault: "password-changed" });
  expect(sent.filter(({ created }) => !created)).toEqual([]);
  stream.close();
});

test("thousands of revoked watchers are canceled over many event-loop iterations", async () => {
  const { stream, permissions, state } = watchedStream({ watchers: WATCHERS, isGoClient: false });
  Object.assign(permissions, { revision: 7, findRevocation: () => new DomainError("permission-denied") });
  stream.onAuthChange();
  expect(state.removed).toBeLessThan(WATCHERS / 4);
  await expect(stream.closed).rejects.toMatchObject({ fault: "permission-denied" });
  await expect.poll(() => state.removed).toBe(WATCHERS);
});

test("the watchers of a closed stream are removed over many event-loop iterations, and queue no events in the meantime", async () => {
  const { stream, sinks, state, watchStats } = watchedStream();
  stream.close();
  expect(state.removed).toBeLessThan(WATCHERS / 4);
  for (const sink of sinks) sink.deliver([EVENT], 2, 2);
  expect(watchStats.pendingEvents).toBe(0);
  await expect.poll(() => state.removed).toBe(WATCHERS);
});

async function passProgressInterval(clock: ManualClock): Promise<void> {
  clock.advance(67_000);
  for (let slice = 0; slice < 10; slice++) await new Promise(setImmediate);
}

test("progress notifications do not accumulate for a client that does not read", async () => {
  const { clock, sent, read } = watchedStream({ progressNotify: true });
  for (let tick = 0; tick < 100; tick++) await passProgressInterval(clock);
  read();
  await new Promise(setImmediate);
  await expect.poll(() => sent.length).toBeGreaterThan(WATCHERS);
  for (let before = 0; before < sent.length; await new Promise(setImmediate)) before = sent.length;
  expect(sent.length).toBeLessThan(30 * WATCHERS);
});

test("periodic progress notifications check every watcher of a large stream, in time slices", async () => {
  const { clock, state } = watchedStream({ progressNotify: true });
  // New watchers skip the first interval.
  await passProgressInterval(clock);
  clock.advance(67_000);
  expect(state.syncChecks).toBeLessThan(WATCHERS / 4);
  await expect.poll(() => state.syncChecks).toBe(WATCHERS);
});

test("a watcher that needs an unreadable record is canceled alone, and its client is asked for a new connection", async () => {
  const { sinks, sent, origin, read } = watchedStream({ watchers: 2 });
  read();
  sinks[0].onUnreadable();
  sinks[1].deliver([EVENT], 2, 2);
  await expect
    .poll(() => sent.slice(2))
    .toMatchObject([
      { watchId: 0n, canceled: true },
      { watchId: 1n, canceled: false },
    ]);
  expect(origin.drain).toHaveBeenCalledOnce();
});

test("a watcher whose revision is compacted between two fragments ends before any other watcher's response", async () => {
  const { sinks, sent, read } = watchedStream({ watchers: 2, fragment: true });
  read();
  const nextPart = vi.fn().mockResolvedValueOnce([EVENT]).mockRejectedValue(new DomainError("compacted"));
  sinks[0].deliverStored({ isDone: false, nextPart }, 2, 2);
  sinks[1].deliver([EVENT], 2, 2);
  expect(sinks[1].isReady()).toBe(false);
  await expect.poll(() => sent.length).toBe(5);
  expect(sent.slice(2).map(({ watchId, fragment, canceled }) => [watchId, fragment, canceled])).toEqual([
    [0n, true, false],
    [0n, false, true],
    [1n, false, false],
  ]);
  expect(sinks[1].isReady()).toBe(true);
});

test("a revision that waits in the store is not read for a watcher whose password has changed", async () => {
  const { stream, permissions, sinks, sent, read } = watchedStream({ watchers: 1 });
  const nextPart = vi.fn();
  sinks[0].deliverStored({ isDone: false, nextPart }, 2, 2);
  Object.assign(permissions, { revision: 7, findRevocation: () => new DomainError("password-changed") });
  read();
  await expect(stream.closed).rejects.toMatchObject({ fault: "password-changed" });
  expect([nextPart.mock.calls, sent.filter(({ created }) => !created)]).toEqual([[], []]);
  stream.close();
});
