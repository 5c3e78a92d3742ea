import { beforeEach, describe, expect, test, vi } from "vitest";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { MAX_SCAN_ATTEMPTS, ScanAbortedError } from "#/server/storage/backend/scan-aborted-error.ts";
import type { Revision } from "#/server/lib/base/ids.ts";
import type { Replica } from "#/server/member/data-dir/replica.ts";
import type { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import type { WatchSink } from "#/server/member/tasks/store/watch-sink.ts";
import type { Watchers } from "#/server/member/tasks/store/watchers.ts";
import type { Event } from "#/server/lib/proto/gen/kv_pb.js";
import type { ManualClock } from "#/test/support/time/manual-clock.ts";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";
import { withUnreadableRecords } from "#/test/support/storage/unreadable-records.ts";
import { WatchedStore } from "./watched-store.ts";

/** A receiver of watch events that can be made to apply backpressure. */
class TestSink implements WatchSink {
  readonly received: string[] = [];
  compactedAt: Revision | undefined;
  hasRoom = true;
  readonly isReady = (): boolean => this.hasRoom;
  accepts = Infinity;

  readonly headers: Revision[] = [];

  deliver(events: readonly Event[], revision: Revision, headerRevision: Revision): boolean {
    this.headers.push(headerRevision);
    this.received.push(
      `${String(revision)} ${events.map(({ kv }) => `${text(kv?.key)}=${text(kv?.value)}`).join(" ")}`,
    );
    if (--this.accepts > 0) return true;
    this.hasRoom = false;
    return false;
  }

  onCompacted(revision: Revision): void {
    this.compactedAt = revision;
  }
}

const runIterations = async (): Promise<void> => {
  for (let iteration = 0; iteration < 20; iteration++) await new Promise(setImmediate);
};

describe("watchers", () => {
  let clock: ManualClock;
  let testMachine: TestMachine;
  let replica: Replica;
  let flusher: StoreFlusher;
  let watchers: Watchers;

  beforeEach(() => {
    ({ clock, testMachine, replica, flusher, watchers } = new WatchedStore());
  });

  const watch = (startRevision: Revision, sink: WatchSink) =>
    watchers.add({ key: bytes("a"), rangeEnd: bytes("z"), noPut: false, noDelete: false }, startRevision, sink);

  test("past events carry the current revision in their header, and live events carry their own revision", async () => {
    for (const value of ["1", "2", "3"]) testMachine.put("a", value);
    const sink = new TestSink();
    watch(2, sink);
    await runIterations();
    testMachine.put("a", "4");
    expect(sink.received).toEqual(["2 a=1", "3 a=2", "4 a=3", "5 a=4"]);
    expect(sink.headers).toEqual([4, 4, 4, 5]);
  });

  test("a sink learns that its watcher has fallen behind as soon as it refuses further events", async () => {
    const sink = Object.assign(new TestSink(), { accepts: 2, onBehind: vi.fn() });
    watch(0, sink);
    testMachine.put("a", "1");
    expect(sink.onBehind).not.toHaveBeenCalled();
    testMachine.put("a", "2");
    expect(sink.onBehind).toHaveBeenCalledOnce();
    await runIterations();
  });

  test("a slow watcher gets history in chunks, without repeated scans to the end of the history", async () => {
    const [rows, value] = [3000, "v".repeat(1000)];
    for (let at = 0; at < rows; at++) testMachine.put("a", value);
    await flusher.flush();
    let rowsRead = 0;
    const { store } = replica;
    const scan = store.scan.bind(store);
    store.scan = (range) => {
      const inner = scan(range);
      const next = async (maxBytes: number) => {
        const chunk = await inner.next(maxBytes);
        rowsRead += chunk.length;
        return chunk;
      };
      return { next, close: () => inner.close(), rewind: () => inner.rewind() };
    };
    const sink = new TestSink();
    watch(2, sink);
    while (sink.received.length < rows) {
      sink.accepts = 200;
      sink.hasRoom = true;
      clock.advance(100);
      await runIterations();
    }
    expect(rowsRead).toBeLessThan(5 * rows);
  });

  test("a new watcher gets its history without waiting for the retry of a blocked watcher", async () => {
    testMachine.put("a", "1");
    const [blocked, ready] = [Object.assign(new TestSink(), { hasRoom: false }), new TestSink()];
    for (const sink of [blocked, ready]) {
      watch(2, sink);
      await runIterations();
    }
    expect([blocked.received, ready.received]).toEqual([[], ["2 a=1"]]);
  });

  test("a watcher gets stored, buffered and then live events, each once and in order", async () => {
    testMachine.put("a", "1");
    testMachine.put("b", "2");
    await flusher.flush();
    testMachine.put("a", "3");
    const sink = new TestSink();
    const handle = watch(2, sink);
    await runIterations();
    expect(handle.isSynced).toBe(true);
    testMachine.put("b", "4");
    expect(sink.received).toEqual(["2 a=1", "3 b=2", "4 a=3", "5 b=4"]);
  });

  test("a watcher of a future revision gets no progress that would make its client resume earlier", () => {
    testMachine.put("a", "1");
    const [next, later] = [watch(3, new TestSink()), watch(4, new TestSink())];
    expect([next.isSynced, later.isSynced]).toEqual([true, false]);
    testMachine.put("a", "2");
    expect(later.isSynced).toBe(true);
  });

  test("one pass delivers the history that existed when it began, although flushes end during its scans", async () => {
    testMachine.put("a", "1");
    await flusher.flush();
    testMachine.put("a", "2");
    const scan = replica.store.scan.bind(replica.store);
    let value = 2;
    replica.store.scan = (range) => {
      const originalScan = scan(range);
      const close = async () => {
        await originalScan.close();
        await flusher.flush();
        if (value < 5) testMachine.put("a", String(++value));
      };
      return { ...originalScan, close };
    };
    const sink = new TestSink();
    watch(2, Object.assign(sink, { onCatchUpPass: (state) => sink.received.push(state) }));
    await runIterations();
    expect(sink.received.slice(0, 4)).toEqual(["begun", "2 a=1", "3 a=2", "ended"]);
  });

  test("history is read again if the store is reopened during the scan", async () => {
    for (const value of ["1", "2", "3"]) testMachine.put("a", value);
    await flusher.flush();
    const scan = replica.store.scan.bind(replica.store);
    let scanCount = 0;
    replica.store.scan = (range) => {
      const originalScan = scan(range);
      return scanCount++ === 0 ? { ...originalScan, next: () => Promise.reject(new ScanAbortedError()) } : originalScan;
    };
    const sink = new TestSink();
    watch(2, sink);
    await runIterations();
    expect(sink.received).toEqual(["2 a=1", "3 a=2", "4 a=3"]);
    expect(scanCount).toBe(2);
  });

  test("a watcher catches up in a later pass if its scan is aborted too often", async () => {
    testMachine.put("a", "1");
    await flusher.flush();
    const scan = replica.store.scan.bind(replica.store);
    let scanCount = 0;
    replica.store.scan = (range) => {
      const originalScan = scan(range);
      return scanCount++ < MAX_SCAN_ATTEMPTS
        ? { ...originalScan, next: () => Promise.reject(new ScanAbortedError()) }
        : originalScan;
    };
    const sink = new TestSink();
    watch(2, sink);
    for (let i = 0; i < 20; i++) await runIterations();
    clock.advance(100);
    await runIterations();
    expect(sink.received).toEqual(["2 a=1"]);
  });

  test("a watcher misses no event if its sink fills up and is ready again before the scan ends", async () => {
    for (let i = 0; i < 6; i++) testMachine.put("a", String(i));
    const sink = new TestSink();
    sink.accepts = 2;
    const deliver = sink.deliver.bind(sink);
    sink.deliver = (events, revision, headerRevision) => {
      const canAcceptMore = deliver(events, revision, headerRevision);
      // The client drains the sink in the next microtask, while the store is still being read.
      if (!canAcceptMore) queueMicrotask(() => Object.assign(sink, { hasRoom: true, accepts: 2 }));
      return canAcceptMore;
    };
    watch(2, sink);
    await runIterations();
    expect(sink.received).toEqual(["2 a=0", "3 a=1", "4 a=2", "5 a=3", "6 a=4", "7 a=5"]);
  });

  test("a watcher misses no event if its sink fills up while it reads around an unreadable record", async () => {
    for (const key of ["a", "b", "c", "zz", "d"]) testMachine.put(key, "1");
    await flusher.flush();
    replica.store = withUnreadableRecords(replica.store, [5]);
    const sink = Object.assign(new TestSink(), { accepts: 1 });
    watch(2, sink);
    // A second watcher keeps the pass going.
    watch(2, new TestSink());
    await runIterations();
    expect(sink.received).toEqual(["2 a=1"]);
    Object.assign(sink, { accepts: Infinity, hasRoom: true });
    clock.advance(100);
    await runIterations();
    expect(sink.received).toEqual(["2 a=1", "3 b=1", "4 c=1", "6 d=1"]);
  });

  test("a watcher with little history to read does not wait for one that reads the whole history", async () => {
    for (let i = 0; i < 1500; i++) testMachine.put("a", String(i));
    await flusher.flush();
    const { store } = replica;
    const scan = store.scan.bind(store);
    const scanReleased = Promise.withResolvers<void>();
    let scans = 0;
    store.scan = (range) => {
      const originalScan = scan(range);
      return ++scans > 1
        ? originalScan
        : { ...originalScan, next: (limit) => scanReleased.promise.then(() => originalScan.next(limit)) };
    };
    const [fullHistorySink, recentHistorySink] = [new TestSink(), new TestSink()];
    watch(2, fullHistorySink);
    await runIterations();
    watch(1500, recentHistorySink);
    await runIterations();
    expect([fullHistorySink.received.length, recentHistorySink.received]).toEqual([0, ["1500 a=1498", "1501 a=1499"]]);
    scanReleased.resolve();
    while (fullHistorySink.received.length < 1500) await runIterations();
  });

  test("a watcher becomes unsynced when its sink is slow, and catches up from history when the sink is ready", async () => {
    const sink = new TestSink();
    const handle = watch(0, sink);
    sink.accepts = 1;
    testMachine.put("a", "1");
    testMachine.put("a", "2");
    testMachine.put("a", "3");
    expect(sink.received).toEqual(["2 a=1"]);
    expect(handle.isSynced).toBe(false);
    expect(watchers.behindCount).toBe(1);
    await runIterations();
    Object.assign(sink, { hasRoom: true, accepts: Infinity });
    clock.advance(100);
    await runIterations();
    expect(sink.received).toEqual(["2 a=1", "3 a=2", "4 a=3"]);
    expect(handle.isSynced).toBe(true);
  });

  test("the events of one transaction are delivered together", async () => {
    testMachine.apply({
      txn: {
        success: ["a", "b", "c"].map((key) => ({
          request: { case: "requestPut", value: { key: bytes(key), value: bytes("1") } },
        })),
      },
    });
    const sink = new TestSink();
    watch(1, sink);
    await runIterations();
    expect(sink.received).toEqual(["2 a=1 b=1 c=1"]);
  });

  test("a revision with thousands of events is delivered once and in order, and watchers share its events", async () => {
    const sinks = [new TestSink(), new TestSink()];
    const shared = new Set<readonly Event[]>();
    const handles = sinks.map((sink) => {
      sink.deliver = (events, revision) => {
        sink.received.push(`${String(revision)} ${String(events.length)}`);
        if (events.length > 1) shared.add(events);
        return true;
      };
      return watch(0, sink);
    });
    const puts = Array.from({ length: 3000 }, (_, i) => ({ key: bytes(`b${String(i)}`), value: bytes("1") }));
    testMachine.put("a", "1");
    testMachine.apply({ txn: { success: puts.map((value) => ({ request: { case: "requestPut", value } })) } });
    testMachine.put("a", "2");
    expect(handles.map(({ isSynced }) => isSynced)).toEqual([false, false]);
    await runIterations();
    testMachine.put("a", "3");
    for (const { received } of sinks) expect(received).toEqual(["2 1", "3 3000", "4 1", "5 1"]);
    expect(shared.size).toBe(1);
    expect(handles.map(({ isSynced }) => isSynced)).toEqual([true, true]);
  });

  test("a synced watcher that is ready gets a revision with thousands of events even if it is compacted first", async () => {
    for (let i = 0; i < 1500; i++) testMachine.put(`k${String(i)}`, "1");
    const [quick, slow] = [new TestSink(), new TestSink()];
    watch(0, quick);
    watch(0, slow);
    await runIterations();
    slow.hasRoom = false;
    testMachine.delete("k", "l");
    testMachine.put("b", "1");
    testMachine.apply({ compaction: { revision: BigInt(testMachine.machine.mvcc.currentRevision), physical: false } });
    await runIterations();
    expect(quick.received.map((line) => line.split(" ").length - 1)).toEqual([1500, 1]);
    expect(quick.compactedAt).toBeUndefined();
    slow.hasRoom = true;
    clock.advance(100);
    await runIterations();
    expect([slow.received, slow.compactedAt]).toEqual([[], 1503]);
  });

  test("a watcher is notified and removed when its history is compacted", async () => {
    for (let i = 0; i < 5; i++) testMachine.put("a", String(i));
    testMachine.apply({ compaction: { revision: 4n } });
    const sink = new TestSink();
    watch(3, sink);
    await runIterations();
    expect(sink.compactedAt).toBe(4);
    expect(watchers.watcherCount).toBe(0);
  });

  test("a watcher that starts at a future revision gets no earlier events", async () => {
    const sink = new TestSink();
    const handle = watch(4, sink);
    for (let i = 0; i < 4; i++) testMachine.put("a", String(i));
    await runIterations();
    expect(sink.received).toEqual(["4 a=2", "5 a=3"]);
    expect(handle.isSynced).toBe(true);
  });

  test("a watcher that is removed while it receives history stays removed", async () => {
    testMachine.put("a", "1");
    testMachine.put("a", "2");
    const sink = new TestSink();
    const handle = watch(1, sink);
    sink.deliver = (events, revision) => {
      handle.remove();
      sink.received.push(String(revision));
      return events.length > 0;
    };
    await runIterations();
    testMachine.put("a", "3");
    expect(watchers.watcherCount).toBe(0);
    expect(sink.received).not.toContain("4");
  });

  test("a synced watcher is not canceled when a compacted snapshot replaces the state", async () => {
    testMachine.put("a", "1");
    const sink = new TestSink();
    watch(0, sink);
    for (let i = 0; i < 5; i++) testMachine.put("z", "not watched");
    const previousRevision = testMachine.machine.mvcc.currentRevision;
    const successor = new TestMachine();
    successor.put("a", "1");
    for (let i = 0; i < 5; i++) successor.put("z", "not watched");
    successor.put("a", "2");
    successor.apply({ compaction: { revision: 6n } });
    replica.machine = successor.machine;
    replica.store = new MemoryStore();
    watchers.onReplicaReplaced(previousRevision);
    await runIterations();
    expect(sink.compactedAt).toBeUndefined();
    expect(sink.received).toEqual(["8 a=2"]);
  });
});
