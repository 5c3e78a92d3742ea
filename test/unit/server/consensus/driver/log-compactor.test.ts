import { expect, test, vi } from "vitest";
import { LogCompactor } from "#/server/consensus/driver/log-compactor.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** A log of ten entries with 100 bytes each. A peer needs the WAL from entry 3 on. */
function setUp(catchUpEntries = 0, catchUpBytes = Infinity) {
  const log = new MemoryStorage();
  const data = new Uint8Array(100);
  log.append(Array.from({ length: 10 }, (_, at) => ({ type: EntryType.Normal, term: 1, index: at + 1, data })));
  const wal = { append: vi.fn(), releaseBelow: vi.fn() };
  const retention = { findFirstNeeded: () => 3, sharedIndex: Infinity };
  const options = { log, wal, retention, clock: new ManualClock(), logger: silentLogger };
  const compactor = new LogCompactor({ ...options, catchUpEntries, catchUpBytes });
  const trim = (index, keptBytes) => compactor.trim({ index, confState: {} }, keptBytes);
  return { log, wal, retention, trim, compact: (index) => compactor.compact({ index, confState: {} }) };
}

test.each([
  [0, Infinity, 9],
  [3, Infinity, 6],
  [100, Infinity, 1],
  [100, 300, 6],
  [100, 299, 7],
  [100, 750, 2],
  [2, 300, 7],
])(
  "with limits of %i entries and %d bytes, a compaction at 8 keeps the log from %i on",
  async (count, bytes, first) => {
    const { log, compact } = setUp(count, bytes);
    await compact(8);
    expect(log.firstIndex()).toBe(first);
  },
);

test("segments are released only after the marker is synced, and entries only after the segments", async () => {
  const { log, wal, compact } = setUp();
  const [marker, release] = [Promise.withResolvers(), Promise.withResolvers()];
  wal.append.mockReturnValue(marker.promise);
  wal.releaseBelow.mockReturnValue(release.promise);
  void compact(8);
  const states = [];
  for (const finish of [() => undefined, marker.resolve, release.resolve]) {
    finish();
    await new Promise(setImmediate);
    states.push([wal.releaseBelow.mock.calls.flat(), log.firstIndex()]);
  }
  expect(states).toEqual([
    [[], 1],
    [[8, 3], 1],
    [[8, 3], 9],
  ]);
});

test("a position that is no later than the last snapshot writes no marker", async () => {
  const { wal, compact } = setUp();
  for (const index of [8, 8, 7, 9]) await compact(index);
  expect(wal.append.mock.calls.flat()).toMatchObject([8, 9].map((index) => ({ snapshot: { index }, sync: true })));
});

test.each([
  { stored: 8, shared: Infinity, kept: 200, first: 7, snapshot: 8 },
  { stored: 8, shared: 5, kept: 200, first: 4, snapshot: 8 },
  { stored: 8, shared: 5, kept: 499, first: 2, snapshot: 8 },
  { stored: 8, shared: 5, kept: 500, first: 1, snapshot: 0 },
  { stored: 8, shared: 0, kept: 0, first: 1, snapshot: 0 },
  { stored: 11, shared: 5, kept: 0, first: 1, snapshot: 0 },
])(
  "if every member has $shared entries, a trim at $stored that keeps $kept bytes keeps the log from $first on",
  ({ stored, shared, kept, first, snapshot }) => {
    const { log, retention, trim } = setUp(100);
    retention.sharedIndex = shared;
    trim(stored, kept);
    expect([log.firstIndex(), log.snapshot().metadata.index]).toEqual([first, snapshot]);
  },
);

test("a trim writes no marker, and does not keep a compaction at its index from writing one", async () => {
  const { wal, trim, compact } = setUp();
  trim(8, 0);
  await compact(7);
  expect(wal.append).not.toHaveBeenCalled();
  for (const index of [8, 8]) await compact(index);
  expect(wal.append.mock.calls.flat()).toMatchObject([{ snapshot: { index: 8 } }]);
});
