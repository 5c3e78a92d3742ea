import { beforeEach, describe, expect, test, vi } from "vitest";
import { prepareDataFolder } from "#/server/member/data-dir/prepare-data-folder.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import type { Store } from "#/server/storage/backend/store.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { Pins } from "#/server/lib/base/pins.ts";
import type { Replica } from "#/server/member/data-dir/replica.ts";
import { NodeStats } from "#/server/member/tasks/node-stats.ts";
import { SnapshotInstaller } from "#/server/member/tasks/snapshots/snapshot-installer.ts";
import { SnapshotSource } from "#/server/member/tasks/snapshots/snapshot-source.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import type { Logger } from "#/server/lib/ports/logger.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { MACHINE_OPTIONS, TestMachine } from "#/test/support/storage/test-machine.ts";
import { NO_KNOWN_DAMAGE } from "#/server/lib/ports/known-damage.ts";

const logger: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const folder = dataFolder("/data", undefined);
const rethrow = (error: unknown): never => {
  throw error;
};

function diskFullError(operation: string, path: string): DiskError {
  return new DiskError(operation, path, Object.assign(new Error("no space left"), { code: "ENOSPC" }));
}

/**
 * Creates in-memory stores. A file in each store's folder identifies the store, so that it follows renames and
 * removals.
 */
function createStores(disk: SimulatedDisk): { open: (path: string) => Promise<Store>; closed: Store[] } {
  const stores: Store[] = [];
  const closed: Store[] = [];
  const open = async (path: string): Promise<Store> => {
    const markerName = (await disk.exists(path)) ? (await disk.list(path))[0] : undefined;
    if (markerName !== undefined) return stores[Number(markerName)] ?? rethrow(new Error(`no store ${markerName}`));
    const store = new MemoryStore();
    store.close = () => {
      closed.push(store);
      return Promise.resolve();
    };
    await disk.makeFolder(path);
    await disk.open(`${path}/${String(stores.length)}`, "create");
    stores.push(store);
    return store;
  };
  return { open, closed };
}

describe("a received snapshot", () => {
  let disk: SimulatedDisk;
  let replica: Replica;
  let pins: Pins;
  let stats: NodeStats;
  let installer: SnapshotInstaller;
  let closed: Store[];
  let snapshotBytes: Uint8Array;
  let index: number;
  let leader: TestMachine;
  let takeSnapshot: () => Promise<void>;

  beforeEach(async () => {
    disk = new SimulatedDisk();
    await prepareDataFolder(disk, folder);
    leader = new TestMachine();
    for (let i = 0; i < 5; i++) leader.put(`k${String(i)}`, "of the leader");
    const source: Replica = { machine: leader.machine, store: new MemoryStore(), storeFolder: "", confState };
    const flusher = new StoreFlusher(source, new ManualClock(), rethrow);
    const clock = new ManualClock();
    const options = {
      replica: source,
      flusher,
      scanPins: new Pins(),
      workQueue: new WorkQueue(clock, SLICED_WORK),
      clock,
      logger,
    };
    takeSnapshot = async () => {
      const snapshot = await new SnapshotSource({ ...options, knownDamage: NO_KNOWN_DAMAGE }).take();
      index = snapshot.position.index;
      const chunks: Uint8Array[] = [];
      for await (const chunk of snapshot.read()) chunks.push(chunk.slice());
      snapshotBytes = Buffer.concat(chunks);
    };
    await takeSnapshot();

    const stores = createStores(disk);
    closed = stores.closed;
    const { machine } = new TestMachine();
    const path = "/data/member/snap/db/store-0";
    replica = { machine, store: await stores.open(path), storeFolder: path, confState };
    pins = new Pins();
    stats = new NodeStats();
    installer = new SnapshotInstaller({
      stats,
      disk,
      folder,
      logger,
      openStore: stores.open,
      reclaim: (bytes) => replica.store.reclaim(bytes),
      logIdentity: { selfId: 1n, clusterId: 2n, logId: 3n },
      machine: MACHINE_OPTIONS,
      workQueue: options.workQueue,
      readers: [pins],
      onFailure: rethrow,
    });
  });

  const metadata = () => ({ index, term: 2, confState });

  test.each([0, 1])("shows its progress until it ends, with %i bytes missing", async (missing) => {
    let task: unknown;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield snapshotBytes.subarray(0, 8192);
      task = { ...stats.catchUp.task };
      yield snapshotBytes.subarray(8192, snapshotBytes.length - missing);
    }
    const [{ status }] = await Promise.allSettled([installer.receive(metadata(), chunks())]);
    expect(task).toEqual({ step: "ReceivingSnapshot", doneBytes: 8192, totalBytes: snapshotBytes.length });
    expect([status, stats.catchUp.task]).toEqual([missing > 0 ? "rejected" : "fulfilled", undefined]);
  });

  async function* body(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < snapshotBytes.length; at += 4096) {
      await new Promise(setImmediate);
      yield snapshotBytes.subarray(at, at + 4096);
    }
  }

  const install = () => installer.install({ data: undefined, metadata: metadata() }, replica);

  test.each([
    ["a disk error", "fulfilled", diskFullError("write", "store")],
    ["a bug", "rejected", new TypeError("a bug")],
  ])("after %s while the old store makes space, its transfer is %s", async (_, expected, error) => {
    const reclaim = vi.spyOn(replica.store, "reclaim").mockRejectedValue(error);
    const [{ status }] = await Promise.allSettled([installer.receive(metadata(), body())]);
    expect([status, reclaim.mock.calls.length]).toEqual([expected, 1]);
  });

  test("installing a snapshot replaces the state and deletes the old store", async () => {
    installer.accept(index, await installer.receive(metadata(), body()));
    await install();
    expect(replica.machine.mvcc.keyCount).toBe(5);
    expect(replica.machine.consistentIndex).toBe(index);
    await new Promise(setImmediate);
    expect(closed).toHaveLength(2);
    expect((await disk.list("/data/member/snap/db")).filter((name) => name.startsWith("store-"))).toEqual([
      `store-${index.toString(16).padStart(16, "0")}`,
    ]);
    expect(await disk.list(folder.snapshots)).toEqual(["db"]);
  });

  test.each([
    ["its database is ahead, as etcd's may be", -2, 0],
    ["its message is ahead", 2, 2],
  ])("has the later of its two log positions: %s", async (_, messageOffset, expectedOffset) => {
    const expected = index + expectedOffset;
    index += messageOffset;
    installer.accept(index, await installer.receive(metadata(), body()));
    await install();
    expect(replica.machine.consistentIndex).toBe(expected);
  });

  test("is refused if its database is ahead by a change of the members, which Raft would never learn", async () => {
    const earlier = { ...metadata(), index: index - 2, confState: { ...confState, learners: [2n] } };
    await expect(installer.receive(earlier, body())).rejects.toThrow("the members have changed");
  });

  test("does not take an alarm for one that index memory caused, unless the old state did", async () => {
    leader.apply({ alarm: { action: 1, memberID: 1n, alarm: 1 } });
    await takeSnapshot();
    installer.accept(index, await installer.receive(metadata(), body()));
    await install();
    expect(replica.machine.indexMemory.hasCausedNoSpaceAlarm).toBe(false);
  });

  test("is installed with its own state and configuration, although a later one has arrived since", async () => {
    const first = { ...metadata(), confState: { ...confState, learners: [2n] } };
    installer.accept(index, await installer.receive(first, body()));
    leader.put("later", "");
    await takeSnapshot();
    installer.accept(index, await installer.receive(metadata(), body()));
    await installer.install({ data: undefined, metadata: first }, replica);
    expect([replica.machine.mvcc.keyCount, replica.confState, stats.catchUp.task]).toEqual([
      5,
      first.confState,
      undefined,
    ]);
    await install();
    await new Promise(setImmediate);
    expect([replica.machine.mvcc.keyCount, replica.confState]).toEqual([6, confState]);
    expect((await disk.list("/data/member/snap/db")).filter((name) => name.startsWith("store-"))).toHaveLength(1);
  });

  test("replaces the state only after the rename of its store is synced", async () => {
    installer.accept(index, await installer.receive(metadata(), body()));
    const { machine } = replica;
    const sync = Promise.withResolvers<void>();
    const syncFolder = vi.spyOn(disk, "syncFolder").mockReturnValue(sync.promise);
    const installed = install();
    for (let i = 0; i < 10; i++) await new Promise(setImmediate);
    expect([syncFolder.mock.calls, replica.machine === machine]).toEqual([[["/data/member/snap/db"]], true]);
    sync.resolve();
    await installed;
    expect(replica.machine).not.toBe(machine);
  });

  test("installing a snapshot reads nothing from the new store", async () => {
    const newFolder = await installer.receive(metadata(), body());
    installer.accept(index, newFolder);
    const scan = vi.spyOn(closed[0] as Store, "scan");
    await install();
    expect(replica.store).toBe(closed[0]);
    expect(scan).not.toHaveBeenCalled();
  });

  test.each([true, false])(
    "the member remembers that index memory caused an alarm only if the snapshot contains the alarm (%s)",
    async (hasAlarm) => {
      if (hasAlarm) leader.apply({ alarm: { action: 1, memberID: 1n, alarm: 1 } });
      await takeSnapshot();
      replica.machine.indexMemory.setCausedNoSpaceAlarm(true);
      installer.accept(index, await installer.receive(metadata(), body()));
      await install();
      expect(replica.machine.indexMemory.hasCausedNoSpaceAlarm).toBe(hasAlarm);
    },
  );

  test("a snapshot is installed intact even if it arrives twice concurrently and one copy is discarded", async () => {
    const [first, second] = await Promise.all([
      installer.receive(metadata(), body()),
      installer.receive(metadata(), body()),
    ]);
    installer.accept(index, first);
    await installer.discard(second);
    await install();
    expect(replica.machine.mvcc.keyCount).toBe(5);
    expect(await disk.list(folder.snapshots)).toEqual(["db"]);
  });

  test("an interrupted transfer leaves no files behind", async () => {
    const [chunk] = [snapshotBytes.subarray(0, 4096)];
    async function* interruptedBody(): AsyncGenerator<Uint8Array> {
      if (chunk) yield chunk;
      throw new Error("connection reset");
    }
    await expect(installer.receive(metadata(), interruptedBody())).rejects.toThrow("connection reset");
    expect(await disk.list(folder.snapshots)).toEqual(["db"]);
  });

  test.each(["snap.db", "store-"])(
    "only the old state remains if the disk fills up while %s is being written",
    async (part) => {
      disk.hook = (operation, path) => {
        const isWrite = operation === "write" || operation === "open";
        if (isWrite && path.includes("/snap") && path.includes(part)) throw diskFullError(operation, path);
      };
      const received = installer.receive(metadata(), body());
      await expect(received).rejects.toThrow("the disk is full: free up disk space");
      await expect(received).rejects.toBeInstanceOf(DiskError);
      expect(await disk.list(folder.snapshots)).toEqual(["db"]);
      expect(replica.storeFolder).toBe("/data/member/snap/db/store-0");
    },
  );

  test("a snapshot that is never installed is discarded once its index is applied", async () => {
    installer.accept(index, await installer.receive(metadata(), body()));
    await installer.discardObsolete(index - 1);
    expect(await disk.list(folder.snapshots)).toHaveLength(2);
    await installer.discardObsolete(index);
    expect(await disk.list(folder.snapshots)).toEqual(["db"]);
  });

  test("the old store stays open for reads that are in progress", async () => {
    const oldStore = replica.store;
    const unpin = pins.pin();
    installer.accept(index, await installer.receive(metadata(), body()));
    await install();
    expect(closed).not.toContain(oldStore);
    unpin();
    await new Promise(setImmediate);
    expect(closed).toContain(oldStore);
  });
});
