import { beforeEach, describe, expect, test } from "vitest";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { LogCompactor } from "#/server/consensus/driver/log-compactor.ts";
import { LocalSnapshotter } from "#/server/member/tasks/snapshots/local-snapshotter.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";
import type { Wal, WalAppend } from "#/server/storage/wal/wal.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function onFailure(error: unknown): never {
  throw error;
}

describe("the local snapshotter", () => {
  let clock: ManualClock;
  let testMachine: TestMachine;
  let log: MemoryStorage;
  let applied: AppliedIndex;
  let events: string[];
  let compactor: LogCompactor;
  let snapshotter: LocalSnapshotter;

  beforeEach(() => {
    clock = new ManualClock();
    testMachine = new TestMachine();
    log = new MemoryStorage();
    applied = new AppliedIndex(0);
    events = [];
    const store = new MemoryStore();
    const write = store.write.bind(store);
    store.write = async (operations, options) => {
      await write(operations, options);
      events.push(`store ${options.sync ? "synced" : "written"}`);
    };
    const wal = {
      append: ({ snapshot, sync }: WalAppend) =>
        Promise.resolve(events.push(`marker ${String(snapshot?.index)} ${sync ? "synced" : "written"}`)),
      releaseBelow: (index: number) => Promise.resolve(events.push(`released below ${String(index)}`)),
    } as unknown as Wal;
    const replica = { machine: testMachine.machine, store, storeFolder: "", confState };
    const flusher = new StoreFlusher(replica, clock, onFailure);
    const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
    const retention = { findFirstNeeded: () => Infinity };
    compactor = new LogCompactor({ wal, log, retention, clock, logger, catchUpEntries: 4, catchUpBytes: Infinity });
    snapshotter = new LocalSnapshotter({
      applied,
      onFailure,
      flush: () => flusher.flush(),
      log: () => compactor,
      snapshotIndex: 0,
      logBytes: Infinity,
      snapshotCount: 10,
    });
  });

  /** Applies entries, as the apply queue does. */
  async function apply(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const index = log.lastIndex() + 1;
      log.append([{ type: EntryType.Normal, term: 2, index, data: undefined }]);
      testMachine.put("a", String(index));
      applied.advanceTo(index);
    }
    snapshotter.onApplied();
    await new Promise(setImmediate);
  }

  test("releases the WAL only after it has synced the store and then a snapshot marker", async () => {
    await apply(9);
    expect(events).toEqual([]);
    await apply(1);
    expect(events).toEqual(["store synced", "marker 10 synced", "released below 10"]);
  });

  test("takes a snapshot after 32 MiB of entries regardless of their count, because a restart must read them", async () => {
    snapshotter.onCommitted([{ type: EntryType.Normal, term: 2, index: 1, data: new Uint8Array(32 * 1024 * 1024) }]);
    await apply(1);
    expect(events).toContain("marker 1 synced");
  });

  test("keeps entries for slow followers", async () => {
    await apply(10);
    expect(log.firstIndex()).toBe(7);
    expect(log.snapshot().metadata.index).toBe(10);
  });

  test("takes one early snapshot when it is forced", async () => {
    await apply(2);
    snapshotter.force();
    await apply(1);
    expect(events).toContain("marker 3 synced");
    await apply(9);
    expect(events).not.toContain("marker 12 synced");
    await apply(1);
    expect(events).toContain("marker 13 synced");
  });

  test("waits for the next entry when it is forced at the index of an existing snapshot", async () => {
    await apply(10);
    snapshotter.force();
    snapshotter.onApplied();
    await apply(0);
    expect(events.filter((line) => line.startsWith("marker"))).toEqual(["marker 10 synced"]);
    await apply(1);
    expect(events).toContain("marker 11 synced");
  });

  test("counts the entries until the next snapshot from the index of an installed snapshot", async () => {
    await apply(8);
    snapshotter.onInstalled(8);
    await apply(9);
    expect(events).toEqual([]);
    await apply(1);
    expect(events).toContain("marker 18 synced");
  });
});

test.each(["flush", "compact"])("a failed %s is fatal, and no further snapshot begins", async (failing) => {
  const [error, calls, failures] = [new Error("I/O error"), [], []];
  const step = (name) => async () => {
    calls.push(name);
    if (name === failing) throw error;
    return { index: 1, confState };
  };
  const applied = new AppliedIndex(0);
  const snapshotter = new LocalSnapshotter({
    applied,
    flush: step("flush"),
    log: () => ({ compact: step("compact") }),
    snapshotIndex: 0,
    snapshotCount: 1,
    onFailure: (failure) => failures.push(failure),
  });
  for (const index of [1, 2]) {
    applied.advanceTo(index);
    snapshotter.onApplied();
    await new Promise(setImmediate);
  }
  expect([calls, failures]).toEqual([failing === "flush" ? ["flush"] : ["flush", "compact"], [error]]);
});

test("the log is not compacted until the store has a configuration", async () => {
  const [applied, compacted] = [new AppliedIndex(0), []];
  const positions = [
    { index: 1, confState: undefined },
    { index: 2, confState },
  ];
  const snapshotter = new LocalSnapshotter({
    applied,
    flush: async () => positions.shift(),
    log: () => ({ compact: async (position) => compacted.push(position) }),
    snapshotIndex: 0,
    snapshotCount: 1,
    onFailure: expect.unreachable,
  });
  for (const index of [1, 2]) {
    applied.advanceTo(index);
    snapshotter.onApplied();
    await new Promise(setImmediate);
  }
  expect(compacted).toEqual([{ index: 2, confState }]);
});

test("the log is trimmed to the last flush after each step of bytes", () => {
  const [applied, trims] = [new AppliedIndex(0), []];
  const snapshotter = new LocalSnapshotter({
    applied,
    flushed: () => (applied.value > 1 ? { index: applied.value - 1, confState } : undefined),
    log: () => ({ trim: ({ index }, keptBytes) => trims.push([index, keptBytes]) }),
    snapshotIndex: 0,
    snapshotCount: 100,
    logBytes: Infinity,
    logTrimBytes: 100,
  });
  for (const bytes of [100, 99, 1, 100, 99]) {
    snapshotter.onCommitted([{ data: new Uint8Array(bytes) }]);
    applied.advanceTo(applied.value + 1);
    snapshotter.onApplied();
  }
  expect(trims).toEqual([
    [2, 100],
    [3, 100],
  ]);
});
