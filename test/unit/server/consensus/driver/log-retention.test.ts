import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { LogBacklog } from "#/server/consensus/driver/log-backlog.ts";
import { LogCompactor } from "#/server/consensus/driver/log-compactor.ts";
import { LogRetention, type PeerPosition } from "#/server/consensus/driver/log-retention.ts";
import { buildInMemoryLog, raftStorage } from "#/server/consensus/driver/raft-storage.ts";
import { EntryType, type Entry } from "#/server/lib/proto/raft-message.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";
import { Wal } from "#/server/storage/wal/wal.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const confState = { voters: [1n], learners: [2n], votersOutgoing: [], learnersNext: [], autoLeave: false };
const HOUR_MS = 3_600_000;
const MIB = 1024 * 1024;
const SEGMENT_BYTES = 10_000;
/** The retention sees each segment, which holds ten entries, as 64 MiB. */
const SCALE = (64 * MIB) / SEGMENT_BYTES;

function entry(index: number): Entry {
  return { type: EntryType.Normal, term: Math.ceil(index / 7), index, data: new Uint8Array(1000).fill(index) };
}

/** A member with a real WAL. It compacts its log after every ten entries. */
class Member {
  readonly clock = new ManualClock();
  readonly disk = new SimulatedDisk();
  readonly logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  peers: PeerPosition[] = [];
  snapshotBytes = 10_000 * MIB;
  /** The free space without the retained segments. */
  availableBytes = Infinity;
  log = new MemoryStorage();
  wal!: Wal;
  retention!: LogRetention;
  storage!: ReturnType<typeof raftStorage>;
  #compactor!: LogCompactor;

  static async with(...positions: readonly number[]): Promise<Member> {
    const member = new Member();
    member.#connect(await Wal.create(member.disk, "/wal", { metadata: Uint8Array.of(1), segmentBytes: SEGMENT_BYTES }));
    member.peers = positions.map((index, n) => ({ id: BigInt(n + 2), index, isBehind: true, isConnected: false }));
    return member;
  }

  async restart(): Promise<void> {
    await this.wal.close();
    const { metadata } = this.log.snapshot();
    const { wal, ...contents } = await Wal.open(this.disk, "/wal", { from: metadata, segmentBytes: SEGMENT_BYTES });
    this.log = buildInMemoryLog({ ...contents, snapshot: metadata, appliedIndex: metadata.index, confState });
    this.#connect(wal);
    await this.after(0);
  }

  async writeUpTo(last: number): Promise<void> {
    while (this.log.lastIndex() < last) {
      const entries = Array.from({ length: 10 }, (_, n) => entry(this.log.lastIndex() + 1 + n));
      const { index, term } = entries[9];
      await this.wal.append({ entries, hardState: { term, vote: 0n, commit: index }, sync: true });
      this.log.append(entries);
      await this.#compactor.compact({ index, confState });
      await this.after(1000);
    }
  }

  /** Returns the number of retained segments after some time. */
  async after(ms: number): Promise<number> {
    this.clock.advance(ms);
    this.retention.tick();
    await nextIteration();
    return (await this.disk.list("/wal")).filter((name) => name.endsWith(".retained")).length;
  }

  /** Reads as Raft does for a follower that has `after`, and returns the indexes of the entries that are right. */
  async readAfter(after: number): Promise<readonly number[]> {
    const indexes: number[] = [];
    for (
      let next = after + 1;
      next <= this.log.lastIndex() && next >= this.storage.firstIndex();
      await nextIteration()
    ) {
      if (this.storage.term(next - 1) === undefined) continue;
      expect(this.storage.term(next - 1)).toBe(entry(next - 1).term);
      for (const stored of this.storage.entries(next, this.log.lastIndex() + 1, 3000) ?? []) {
        expect(stored).toEqual(entry(next));
        indexes.push(next++);
      }
    }
    return indexes;
  }

  #connect(wal: Wal): void {
    this.wal = wal;
    const shared = { log: this.log, clock: this.clock, logger: this.logger };
    const backlog = new LogBacklog({ ...shared, wal, onLoaded: vi.fn() });
    const scaled = {
      get retainedBytes() {
        return wal.retainedBytes * SCALE;
      },
      dropRetained: (index: number) => wal.dropRetained(index),
      sizeFrom(index: number) {
        const size = wal.sizeFrom(index);
        return size && { bytes: size.bytes * SCALE, retainedBytes: size.retainedBytes * SCALE };
      },
    };
    this.retention = new LogRetention({
      ...shared,
      wal: scaled,
      backlog,
      peers: () => this.peers,
      snapshotBytes: () => this.snapshotBytes,
      freeBytes: async () => this.availableBytes - scaled.retainedBytes,
    });
    this.#compactor = new LogCompactor({
      ...shared,
      wal,
      retention: this.retention,
      catchUpEntries: 0,
      catchUpBytes: 0,
    });
    this.storage = raftStorage(this.log, backlog, confState);
  }
}

const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, n) => first + n);

test("the entries of an absent member stay readable after a restart, and are deleted as it catches up", async () => {
  const member = await Member.with(15);
  await member.writeUpTo(60);
  await member.restart();
  expect([member.log.firstIndex(), member.storage.firstIndex(), await member.after(HOUR_MS)]).toEqual([61, 16, 4]);
  expect(await member.readAfter(15)).toEqual(range(16, 60));
  member.peers = [{ id: 2n, index: 35, isBehind: true, isConnected: true }];
  expect(await member.after(0)).toBe(2);
  member.peers = [];
  expect([await member.after(0), member.storage.firstIndex()]).toEqual([0, 61]);
});

test.each([
  [[], Infinity],
  [[42, 15], 15],
  [[42, 0], 0],
])("members at %j share the log up to %d", async (indexes, shared) => {
  expect((await Member.with(...indexes)).retention.sharedIndex).toBe(shared);
});

test("two followers at different places read at the same time", async () => {
  const member = await Member.with(15, 42);
  await member.writeUpTo(60);
  expect(await Promise.all([member.readAfter(15), member.readAfter(42)])).toEqual([range(16, 60), range(43, 60)]);
});

test.each([
  ["a snapshot of 642 MiB", { snapshotBytes: 642 * MIB }, 11, []],
  ["a snapshot of 638 MiB", { snapshotBytes: 638 * MIB }, 41, ["a snapshot is cheaper"]],
  ["513 MiB of space", { availableBytes: 513 * MIB }, 11, []],
  ["511 MiB of space", { availableBytes: 511 * MIB }, 41, ["the disk is too full"]],
])("with %s, 320 MiB for one member cost another nothing", async (_, sizes, oldest, reasons) => {
  const member = Object.assign(await Member.with(11, 41), sizes);
  await member.writeUpTo(60);
  expect(member.storage.firstIndex()).toBe(oldest + 1);
  expect(await member.readAfter(41)).toEqual(range(42, 60));
  expect(member.logger.warn.mock.calls.map(([, { reason }]) => reason)).toEqual(reasons);
});

test.each([
  [321, 1],
  [319, 0],
])("with %i MiB of space, %i segments of 64 MiB are retained", async (availableMib, count) => {
  const member = Object.assign(await Member.with(11), { availableBytes: availableMib * MIB });
  await member.writeUpTo(30);
  expect(await member.after(1000)).toBe(count);
});

test.each([
  [32 * MIB, 20],
  [32 * MIB - 1, 21],
])("with a snapshot of %i bytes, the log begins at %i", async (snapshotBytes, firstIndex) => {
  const member = Object.assign(await Member.with(19), { snapshotBytes });
  await member.writeUpTo(20);
  expect(member.storage.firstIndex()).toBe(firstIndex);
});

async function leaderSendingSnapshot() {
  const member = Object.assign(await Member.with(0), { snapshotBytes: MIB });
  await member.writeUpTo(20);
  const transfer = member.retention.hold(2n);
  await member.writeUpTo(50);
  return { member, transfer };
}

test("a snapshot's receiver keeps its entries however long it takes, until 30 s after it disconnects", async () => {
  const { member, transfer } = await leaderSendingSnapshot();
  expect(await member.after(HOUR_MS)).toBe(3);
  transfer.isSending = false;
  member.peers = [{ id: 2n, index: 0, isBehind: true, isConnected: true }];
  expect(await member.after(HOUR_MS)).toBe(3);
  expect(await member.readAfter(20)).toEqual(range(21, 50));
  member.peers = [{ id: 2n, index: 0, isBehind: true, isConnected: false }];
  expect([await member.after(29_999), await member.after(1)]).toEqual([3, 0]);
});

test("a snapshot's receiver that leaves before it has reported its position is treated like any absent member", async () => {
  const { member, transfer } = await leaderSendingSnapshot();
  member.snapshotBytes = 1000 * MIB;
  transfer.isSending = false;
  expect(await member.after(HOUR_MS)).toBe(3);
  expect(await member.readAfter(20)).toEqual(range(21, 50));
  await member.writeUpTo(100);
  expect(await member.after(0)).toBe(0);
});

test("a snapshot's receiver loses its entries once they outgrow both the snapshot and 1 GiB", async () => {
  const { member } = await leaderSendingSnapshot();
  await member.writeUpTo(170);
  expect(member.storage.firstIndex()).toBe(21);
  await member.writeUpTo(190);
  expect([member.storage.firstIndex(), await member.after(0)]).toEqual([191, 0]);
});

test("a follower keeps the entries for another member's snapshot, and still has them as the next leader", async () => {
  const member = await Member.with(0);
  await member.writeUpTo(20);
  member.peers = [{ id: 2n, index: 0, isBehind: true, isConnected: true }];
  await member.after(0);
  await member.writeUpTo(50);
  member.retention.hold(2n);
  await member.writeUpTo(60);
  expect(member.retention.logBeginsAfter).toBe(20);
});

test("a damaged retained segment costs a snapshot, and only to the members that need it", async () => {
  const member = await Member.with(11, 35);
  await member.writeUpTo(60);
  const [name] = (await member.disk.list("/wal")).filter((file) => file.endsWith(".retained"));
  await (await member.disk.open(`/wal/${name}`, "existing")).write([Uint8Array.of(0)], 5000);
  await member.restart();
  expect(await member.readAfter(11)).toEqual([]);
  expect(await member.readAfter(35)).toEqual(range(36, 60));
  expect(member.logger.warn).toHaveBeenCalledOnce();
});

test("a failure to delete retained segments is logged, and the next tick deletes them", async () => {
  const member = await Member.with(15);
  await member.writeUpTo(60);
  member.peers = [];
  vi.spyOn(member.wal, "dropRetained").mockRejectedValueOnce(new Error("I/O error"));
  expect([await member.after(0), await member.after(0)]).toEqual([4, 0]);
  expect(member.logger.warn.mock.calls).toEqual([["failed to delete retained WAL segments", { error: "I/O error" }]]);
});
