import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { LogBacklog } from "../../../server/consensus/log-backlog.ts";
import { LogCompactor } from "../../../server/consensus/log-compactor.ts";
import { LogRetention } from "../../../server/consensus/log-retention.ts";
import { raftStorage } from "../../../server/consensus/raft-storage.ts";
import { EntryType, type Entry } from "../../../server/proto/raft-message.ts";
import { MemoryStorage } from "../../../server/raft/memory-storage.ts";
import { ManualClock } from "../../support/time/manual-clock.ts";
import { SimulatedDisk } from "../../support/storage/simulated-disk.ts";

const confState = { voters: [1n], learners: [2n], votersOutgoing: [], learnersNext: [], autoLeave: false };
const HOUR_MS = 3_600_000;

function entry(index: number): Entry {
  return { type: EntryType.Normal, term: Math.ceil(index / 7), index, data: new Uint8Array(150_000).fill(index) };
}

/**
 * Creates a leader that began to send a snapshot at index 10, and has since compacted its log at 20 and 30. The backlog
 * is a set of files that keep the compacted entries which the follower needs after the snapshot.
 */
async function createLeaderSendingSnapshot(catchUpBytes = 0) {
  const [log, clock, disk] = [new MemoryStorage(), new ManualClock(), new SimulatedDisk()];
  await disk.makeFolder("/snap");
  const state: { match: number | undefined; hasFreeSpace: boolean } = { match: 0, hasFreeSpace: true };
  const shared = { log, clock, logger: { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() } };
  const backlog = new LogBacklog({
    ...shared,
    disk,
    folder: "/snap",
    hasFreeSpace: async () => state.hasFreeSpace,
    onLoaded: vi.fn(),
  });
  const retention = new LogRetention({ ...shared, backlog, matchIndex: () => state.match });
  const wal = { append: async () => {}, releaseBelow: async () => {} };
  const compactor = new LogCompactor({ ...shared, wal, retention, catchUpEntries: 0, catchUpBytes });
  const appendTenAndCompact = (): Promise<void> => {
    log.append(Array.from({ length: 10 }, (_, i) => entry(log.lastIndex() + 1 + i)));
    return compactor.compact({ index: log.lastIndex(), confState });
  };
  const filesAfter = async (ms: number): Promise<readonly string[]> => {
    clock.advance(ms);
    retention.tick();
    await nextIteration();
    return disk.list("/snap");
  };
  await appendTenAndCompact();
  const transfer = retention.hold(2n);
  await appendTenAndCompact();
  await appendTenAndCompact();
  return {
    ...shared,
    disk,
    state,
    backlog,
    transfer,
    writeTen: appendTenAndCompact,
    filesAfter,
    storage: raftStorage(log, backlog, confState),
  };
}

test("entries that are written during a snapshot transfer move from memory to the backlog, where Raft can still read them", async () => {
  const { log, storage } = await createLeaderSendingSnapshot();
  expect([log.firstIndex(), storage.firstIndex(), storage.term(9), storage.term(10)]).toEqual([31, 11, undefined, 2]);
  expect(storage.entries(11, 31, 0)).toEqual([]);
  for (let index = 11; index <= 30; index++) {
    storage.entries(index, 31, 0);
    await nextIteration();
    const { term } = entry(index);
    expect(storage.entries(index, 31, 0)?.map((stored) => [stored.index, stored.term, stored.data?.at(-1)])).toEqual([
      [index, term, index],
    ]);
    expect(storage.term(index)).toBe(term);
  }
});

test("the backlog is kept however long the follower takes to load the snapshot, and shrinks as it catches up", async () => {
  const { state, transfer, filesAfter } = await createLeaderSendingSnapshot();
  expect(await filesAfter(HOUR_MS)).toHaveLength(2);
  transfer.isSending = false;
  expect(await filesAfter(HOUR_MS)).toHaveLength(2);
  state.match = 25;
  expect(await filesAfter(0)).toHaveLength(1);
  state.match = 30;
  expect(await filesAfter(0)).toEqual([]);
});

test("the backlog is deleted 30 seconds after the follower disconnects", async () => {
  const { state, transfer, filesAfter } = await createLeaderSendingSnapshot();
  transfer.isSending = false;
  state.match = undefined;
  expect(await filesAfter(29_999)).toHaveLength(2);
  expect(await filesAfter(1)).toEqual([]);
});

test.each(["the disk is almost full", "it outgrows the snapshot"])("the backlog is dropped if %s", async (cause) => {
  const {
    state,
    backlog,
    transfer,
    storage,
    logger,
    writeTen: appendTenAndCompact,
    filesAfter,
  } = await createLeaderSendingSnapshot();
  transfer.sizeBytes = 10e9;
  const bytes = vi.spyOn(backlog, "bytes", "get").mockReturnValue(9e9);
  await appendTenAndCompact();
  expect(storage.firstIndex()).toBe(11);
  if (cause === "the disk is almost full") state.hasFreeSpace = false;
  else bytes.mockReturnValue(10e9);
  await appendTenAndCompact();
  expect([storage.firstIndex(), await filesAfter(0)]).toEqual([51, []]);
  expect(logger.warn).toHaveBeenCalledOnce();
});

test("corrupt entries in the backlog count as compacted", async () => {
  const { disk, storage, filesAfter } = await createLeaderSendingSnapshot();
  const [name = ""] = await filesAfter(0);
  await (await disk.open(`/snap/${name}`, "existing")).write([Uint8Array.of(0)], 1000);
  storage.entries(11, 31, 0);
  await nextIteration();
  expect(storage.entries(11, 31, 0)).toBeUndefined();
});

test("a snapshot from a newer leader hides the backlog", async () => {
  const { log, storage } = await createLeaderSendingSnapshot();
  log.applySnapshot({ data: undefined, metadata: { index: 50, term: 9, confState } });
  expect([storage.firstIndex(), storage.term(20), storage.entries(20, 21, 0)]).toEqual([51, undefined, undefined]);
});

test.each([
  ["move to the backlog once the disk has free space", true, 11],
  ["are dropped at the memory limit", false, 51],
])("entries that stay in memory because the disk is full %s", async (_, hasFreeSpace, expectedFirstIndex) => {
  const { state, log, storage, writeTen: appendTenAndCompact } = await createLeaderSendingSnapshot(1_000_000);
  state.hasFreeSpace = false;
  await appendTenAndCompact();
  expect([log.firstIndex(), storage.firstIndex()]).toEqual([31, 11]);
  state.hasFreeSpace = hasFreeSpace;
  await appendTenAndCompact();
  expect([log.firstIndex(), storage.firstIndex()]).toEqual([51, expectedFirstIndex]);
});
