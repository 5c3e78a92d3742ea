import { beforeEach, describe, expect, test, vi } from "vitest";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { Pins } from "#/server/lib/base/pins.ts";
import type { Replica } from "#/server/member/data-dir/replica.ts";
import { MAX_CLIENT_SNAPSHOTS } from "#/server/member/tasks/snapshots/snapshot-slots.ts";
import { SnapshotSource, type TakenSnapshot } from "#/server/member/tasks/snapshots/snapshot-source.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import type { Logger } from "#/server/lib/ports/logger.ts";
import { readDatabase } from "#/server/storage/snapshot/snapshot-file.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { gather } from "#/test/support/storage/snapshot-rows.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { recordSource, withUnreadableRecords } from "#/test/support/storage/unreadable-records.ts";
import { DamageError, type Damage } from "#/server/lib/ports/damage-error.ts";

const logger: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
let hosts = 0;
const newReader = () => ({ host: String(hosts++), connection: {}, onFinished: () => {} });
const alwaysNeeded = (): boolean => true;

async function readAll(snapshot: TakenSnapshot): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of snapshot.read()) chunks.push(chunk.slice());
  return Buffer.concat(chunks);
}

async function countKeys(snapshotBytes: Uint8Array): Promise<number> {
  const file = await new SimulatedDisk().open("/db", "create");
  await file.write([snapshotBytes], 0);
  return (await gather(readDatabase(file))).filter(({ bucket }) => bucket === "key").length;
}

describe("an outgoing snapshot", () => {
  let clock: ManualClock;
  let member: TestMachine;
  let store: MemoryStore;
  let replica: Replica;
  let scanPins: Pins;
  let source: SnapshotSource;
  let flusher: StoreFlusher;
  let damage: Damage[];

  beforeEach(() => {
    clock = new ManualClock();
    member = new TestMachine();
    for (let i = 0; i < 100; i++) member.put(`k${String(i)}`, "v".repeat(10_000));
    const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    store = new MemoryStore();
    replica = { machine: member.machine, store, storeFolder: "", confState };
    flusher = new StoreFlusher(replica, clock, (error) => {
      throw error;
    });
    scanPins = new Pins();
    damage = [];
    source = new SnapshotSource({
      knownDamage: { damage, lastDamagedRevision: 0 },
      records: recordSource(replica, async (_, revision) => (await store.getMany([rowKey(revision)]))[0]),
      replica,
      flusher,
      scanPins,
      workQueue: new WorkQueue(clock, SLICED_WORK),
      clock,
      logger,
    });
  });

  async function sendTo(isStillNeeded: () => boolean): Promise<void> {
    const snapshot = await source.takeForClient(newReader(), isStillNeeded);
    try {
      await readAll(snapshot);
    } finally {
      await snapshot.release();
    }
  }

  test("a snapshot shows one point in time despite later writes, and is identical on every read", async () => {
    const snapshot = await source.take();
    member.put("later", "value");
    await flusher.flush();
    const snapshotBytes = await readAll(snapshot);
    expect([snapshotBytes.length, await countKeys(snapshotBytes)]).toEqual([snapshot.sizeBytes, 100]);
    expect((await readAll(snapshot)).equals(snapshotBytes)).toBe(true);
    await snapshot.release();
    expect(scanPins.count).toBe(0);
  });

  test("a snapshot is logged as slow every 30 seconds until it is released", async () => {
    using warn = vi.spyOn(logger, "warn");
    const snapshot = await source.take();
    clock.advance(89_999);
    await snapshot.release();
    clock.advance(60_000);
    expect(warn.mock.calls).toEqual(
      ["30s", "1m0s"].map((taking) => [
        "snapshotting taking too long to transfer",
        { taking, bytes: snapshot.sizeBytes, size: expect.stringMatching(/^1\.\d MB$/) },
      ]),
    );
  });

  test("a snapshot is the same if unreadable records come from a peer, despite later writes", async () => {
    // Several slices of records separate the unreadable ones, and one revision spans two of those slices.
    for (let i = 0; i < 25_000; i++) member.put(`small${String(i % 9000)}`, "");
    member.delete("small", "smalm");
    member.put("last", "");
    const intact = await source.take();
    replica.store = withUnreadableRecords(store, [2, 22_000, member.machine.mvcc.currentRevision]);
    const damaged = await source.take();
    member.put("later", "value");
    await flusher.flush();
    expect((await readAll(damaged)).equals(await readAll(intact))).toBe(true);
  });

  test("a snapshot fails at an unreadable record if a compaction has changed the key index since", async () => {
    member.delete("k0", "");
    member.put("last", "");
    replica.store = withUnreadableRecords(store, [90]);
    const snapshot = await source.take();
    const { mvcc } = member.machine;
    member.apply({ compaction: { revision: BigInt(mvcc.currentRevision) } });
    for (const rows of mvcc.compactionSlices(mvcc.compactionJobs[0])) mvcc.deleteRows(rows);
    await expect(readAll(snapshot)).rejects.toThrow(DamageError);
  });

  test("a snapshot is canceled and released if its client disconnects before it starts, during layout, or during sending", async () => {
    let totalChecks = 0;
    await sendTo(() => ++totalChecks > 0);
    expect(totalChecks).toBeGreaterThan(6);
    for (let checks = 0; checks < totalChecks; checks++) {
      let remaining = checks;
      const failure = await sendTo(() => remaining-- > 0).then(
        () => "sent",
        (error: unknown) => error,
      );
      expect([checks, failure]).toEqual([checks, new DomainError("canceled")]);
      expect(scanPins.count).toBe(0);
    }
  });

  test("a client waits while the maximum number of client snapshots is open, but a follower does not", async () => {
    const running = await Promise.all(
      Array.from({ length: MAX_CLIENT_SNAPSHOTS }, () => source.takeForClient(newReader(), alwaysNeeded)),
    );
    let isTaken = false;
    const next = source.takeForClient(newReader(), alwaysNeeded).then((snapshot) => {
      isTaken = true;
      return snapshot;
    });
    await (await source.take()).release();
    expect([isTaken, scanPins.count]).toEqual([false, MAX_CLIENT_SNAPSHOTS]);
    await running[0]?.release();
    await (await next).release();
    for (const snapshot of running.slice(1)) await snapshot.release();
    await (await source.takeForClient(newReader(), alwaysNeeded)).release();
    expect(scanPins.count).toBe(0);
  });

  test("a snapshot has no deadline while it is being read", async () => {
    const snapshot = await source.take();
    let bytes = 0;
    for await (const chunk of snapshot.read()) {
      bytes += chunk.length;
      clock.advance(60 * 60 * 1000);
    }
    expect(bytes).toBe(snapshot.sizeBytes);
  });

  test("a snapshot reads each record once, apart from those in the first two slices", async () => {
    for (let i = 0; i < 900; i++) member.put(`k${String(i)}`, "v".repeat(10_000));
    const open = store.scan.bind(store);
    let rows = 0;
    vi.spyOn(store, "scan").mockImplementation((range) => {
      const scan = open(range);
      const next = async (limit: number) => {
        const slice = await scan.next(limit);
        rows += slice.length;
        return slice;
      };
      return { ...scan, next };
    });
    expect(await countKeys(await readAll(await source.take()))).toBe(1000);
    expect(rows).toBeLessThan(1100);
  });

  test("a snapshot fails if the store has records that are not in the index, and the next snapshot includes them", async () => {
    const key = rowKey({ main: 1, sub: 0, isTombstone: false });
    await store.write([{ key, value: new Uint8Array(500_000) }], { sync: true });
    await expect(sendTo(alwaysNeeded)).rejects.toThrow("canceled");
    expect(await countKeys(await readAll(await source.take()))).toBe(101);
  });

  test.each([
    ["has not begun", false, 100],
    ["has begun", true, "DamageError"],
  ])(
    "an unreadable record comes from a peer only before a compaction drops versions: it %s",
    async (_, hasBegun, expected) => {
      const { mvcc } = member.machine;
      member.apply({ compaction: { revision: 50n } });
      if (hasBegun) mvcc.compactionSlices(mvcc.compactionJobs[0]).next();
      replica.store = withUnreadableRecords(store, [90]);
      const outcome = readAll(await source.take()).then(countKeys, (error) => error.constructor.name);
      expect(await outcome).toBe(expected);
    },
  );

  test("a snapshot fails at an unreadable record if the leader's snapshot has replaced the state since", async () => {
    replica.store = withUnreadableRecords(store, [90]);
    const snapshot = await source.take();
    replica.machine = new TestMachine().machine;
    await expect(readAll(snapshot)).rejects.toThrow(DamageError);
  });

  test.each([
    ["a value that a peer has", "000001.val", undefined, "taken"],
    ["a value that no peer has", "000001.val", 1, "DamageError"],
    ["a table", "000001.ldb", 1, "taken"],
  ])("known damage fails a snapshot before it begins only if a value is lost: %s", async (_, file, crc, expected) => {
    damage.push({ file, reason: "corrupt", revision: 90 });
    // The peer's copy is refused if it does not have the expected checksum.
    replica.store = withUnreadableRecords(store, [90], crc);
    const outcome = await source.take().then(
      (snapshot) => snapshot.release().then(() => "taken"),
      (error) => error.constructor.name,
    );
    expect([outcome, scanPins.count]).toEqual([expected, 0]);
  });
});
