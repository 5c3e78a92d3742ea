import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { bucketKey, META } from "#/server/storage/backend/buckets.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { readSmallFile } from "#/server/storage/disk/durable-file.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { hasStoredMembership } from "#/server/member/data-dir/safeguards/inspect-data.ts";
import { recover } from "#/server/member/data-dir/recover.ts";
import type { Recovered, RecoverOptions } from "#/server/member/data-dir/recovered.ts";
import type { Logger } from "#/server/lib/ports/logger.ts";
import type { PeerCalls } from "#/server/lib/ports/network.ts";
import { walExists } from "#/server/storage/wal/wal.ts";
import { MACHINE_OPTIONS } from "#/test/support/storage/test-machine.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { processDisk } from "#/test/simulation/server/member/process-disk.ts";
import { SimulatedProcess } from "#/test/simulation/server/member/simulated-process.ts";
import { SimulatedStores } from "#/test/simulation/server/member/simulated-stores.ts";
import { VirtualTime } from "#/test/simulation/server/member/virtual-time.ts";
import { watchOrder } from "./watch-order.ts";
import { DiskError, noSpaceError } from "#/server/lib/ports/disk-error.ts";
import { toOlderFormat } from "#/test/support/storage/older-format.ts";
import { openSimulatedStore } from "#/test/simulation/server/member/open-simulated-store.ts";
import { diskRangeReader } from "#/test/support/storage/disk-range-reader.ts";
import { encodeTombstone } from "#/server/state/mvcc/record-codec.ts";
import { rowKey } from "#/server/storage/backend/revision.ts";

const logger: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
const unreachable = (): Promise<never> => Promise.reject(new Error("peer is unreachable"));
const calls: PeerCalls = {
  version: unreachable,
  members: unreachable,
  downgradeEnabled: unreachable,
  renewLease: unreachable,
  renewLeases: unreachable,
  leaseTimeToLive: unreachable,
  promote: unreachable,
  hashKv: unreachable,
  entryOutcome: unreachable,
  record: unreachable,
};
const self = { name: "m0", peerUrls: ["http://m0:2380"] };
const NEW_CLUSTER: StartOptions = {
  clusterState: "new",
  cluster: { selfName: "m0", token: "t", members: [self] },
  calls,
};

/** The options that start the member as a learner of a running cluster, so its log is initially empty. */
const EXISTING_CLUSTER: StartOptions = {
  clusterState: "existing",
  cluster: {
    selfName: "m0",
    token: "t",
    members: [self, { name: "m1", peerUrls: ["http://m1:2380"] }],
    expectedIdentity: { selfId: 5n, clusterId: 9n },
  },
  calls: {
    ...calls,
    version: async () => ({ etcdserver: "3.6.16", etcdcluster: "3.6.0", storage: "3.6.0" }),
    members: async () => ({
      clusterId: 9n,
      members: [
        { ...self, id: 5n, clientUrls: [], isLearner: true },
        { id: 6n, name: "m1", peerUrls: ["http://m1:2380"], clientUrls: [], isLearner: false },
      ],
    }),
  },
};

type StartOptions = Pick<RecoverOptions, "cluster" | "clusterState" | "calls">;

/** A simulated host whose disk and stores outlive the member's processes. */
class TestHost {
  readonly #random = seededRandom(1);
  readonly #stores = new SimulatedStores();
  readonly #startOptions: StartOptions;
  #disk = new SimulatedDisk();
  calls = 0;
  isOldRelease = false;
  isDiskFull = false;

  constructor(startOptions: StartOptions) {
    this.#startOptions = startOptions;
  }

  format(): Promise<string | undefined> {
    return readSmallFile(this.#disk, "/data/member/format");
  }

  toOlderFormat(format: number): Promise<string> {
    return toOlderFormat(this.#disk, dataFolder("/data", undefined), format);
  }

  /** Lists the stores, and any other folder with a store's name. */
  async stores(): Promise<readonly string[]> {
    const folders = ["/data/member", "/data/member/snap", "/data/member/snap/db"];
    const lists = await Promise.all(
      folders.map(async (path) => (await this.#disk.list(path)).map((name) => join(path, name))),
    );
    return lists.flat().filter((path) => path.includes("store-"));
  }

  hasLog(): Promise<boolean> {
    return walExists(this.#disk, dataFolder("/data", undefined).wal);
  }

  hasMembership(): Promise<boolean> {
    return hasStoredMembership(this.#disk, dataFolder("/data", undefined));
  }

  /** Replaces the WAL files with empty ones, as an interrupted copy would leave them. */
  async emptyLog(): Promise<void> {
    const { wal } = dataFolder("/data", undefined);
    for (const name of (await this.#disk.list(wal)).filter((fileName) => fileName.endsWith(".wal"))) {
      await this.#disk.remove(join(wal, name));
      await (await this.#disk.open(join(wal, name), "create")).close();
    }
  }

  watchOrder(): () => readonly string[] {
    return watchOrder(this.#disk);
  }

  cutPower(): void {
    this.#disk = this.#disk.cutPower(this.#random);
    this.#stores.cutPower(this.#random);
  }

  /**
   * Runs `recover` in a new process. Returns undefined if the process crashed at disk or store call number `crashAt`.
   */
  async recover(crashAt = Infinity, forcesNewCluster = false): Promise<Recovered | undefined> {
    this.calls = 0;
    const time = new VirtualTime();
    const process = new SimulatedProcess({
      time,
      random: { below: () => 1 },
      skew: { rate: 1, unixOffsetMs: 0 },
      diesAt: () => ++this.calls >= crashAt,
    });
    const disk = processDisk(this.#disk, process, { doesSyncLie: false });
    const open = disk.open.bind(disk);
    disk.open = (path, mode) =>
      this.isDiskFull && mode !== "read"
        ? Promise.reject(new DiskError("open", path, noSpaceError()))
        : open(path, mode);
    const { memberId: _, ...machine } = MACHINE_OPTIONS;
    const recovering = recover({
      disk,
      machine,
      logger,
      clock: process,
      random: this.#random,
      forcesNewCluster,
      ...this.#startOptions,
      folder: dataFolder("/data", undefined),
      walSegmentBytes: 4096,
      lock: (path) => disk.lock(path),
      openStore: (path) =>
        openSimulatedStore(path, {
          openRows: (folder) => this.#stores.open(disk, process, folder, { doesSyncLie: false }),
          disk,
          rangeReader: diskRangeReader(disk),
          clock: process,
          isOldRelease: this.isOldRelease,
          onFailure: expect.unreachable,
        }),
    });
    return Promise.race([recovering, process.death.catch(() => undefined)]);
  }
}

describe("recover", () => {
  test("completes the bootstrap of a member that crashed at any point of its first start", async () => {
    const host = new TestHost(NEW_CLUSTER);
    await host.recover();
    const { calls: totalCalls } = host;
    expect(totalCalls).toBeGreaterThan(30);
    for (let crashAt = 1; crashAt <= totalCalls; crashAt++) {
      for (const isPowerCut of [false, true]) {
        const crashed = new TestHost(NEW_CLUSTER);
        await crashed.recover(crashAt);
        if (isPowerCut) crashed.cutPower();
        const hasMembership = await crashed.hasMembership();
        const recovered = must(await crashed.recover(), "the second start succeeds");
        expect([crashAt, recovered.log.entries.length, recovered.log.hardState.commit]).toEqual([crashAt, 1, 1]);
        expect([crashAt, hasMembership], "a member that starts fresh has no stored membership").toEqual([
          crashAt,
          !recovered.isFirstStart,
        ]);
      }
    }
  });

  test.each([
    ["an initial member", NEW_CLUSTER],
    ["a learner", EXISTING_CLUSTER],
  ])("finishes each change of the disk before it goes on, in the first starts of %s", async (_, options) => {
    const host = new TestHost(options);
    const unordered = host.watchOrder();
    for (const forcesNewCluster of [false, false, options === NEW_CLUSTER]) {
      const { lock } = must(await host.recover(Infinity, forcesNewCluster));
      expect(unordered()).toEqual([]);
      await lock.release();
    }
  });

  test("syncs files that the previous process renamed but did not sync", async () => {
    const host = new TestHost(NEW_CLUSTER);
    await host.recover();
    const { calls: totalCalls } = host;
    for (let crashAt = 1; crashAt <= totalCalls; crashAt++) {
      const crashed = new TestHost(NEW_CLUSTER);
      await crashed.recover(crashAt);
      await crashed.recover();
      crashed.cutPower();
      const recovered = must(await crashed.recover(), "the third start succeeds");
      expect([crashAt, recovered.isFirstStart, recovered.log.entries.length]).toEqual([crashAt, false, 1]);
    }
  });

  test("keeps the removal marker until a new cluster is forced", async () => {
    const host = new TestHost(NEW_CLUSTER);
    await (await host.recover())?.removalMarker.recordRemoval([2n]);
    for (const isForced of [false, true]) {
      const { removalMarker } = must(await host.recover(Infinity, isForced));
      expect(removalMarker.pastRemoval === undefined).toBe(isForced);
    }
    expect((await host.recover())?.removalMarker.pastRemoval).toBeUndefined();
  });

  test("rejects an empty WAL and explains what to do", async () => {
    const host = new TestHost(NEW_CLUSTER);
    await host.recover();
    await host.emptyLog();
    await expect(host.recover()).rejects.toThrow(
      "data directory /data: wal: the member metadata is missing in /data/member/wal at offset 0: restore an intact copy",
    );
  });

  test("rejects a store from a later release and leaves it unchanged", async () => {
    const host = new TestHost(NEW_CLUSTER);
    const row = { key: bucketKey("meta", META.storageVersion), value: Buffer.from("3.8.0") };
    const { store } = must(await host.recover(), "the first start succeeds").replica;
    await store.write([row], { sync: true });
    for (const _ of ["once", "again"]) {
      await expect(host.recover()).rejects.toThrow(
        'data directory /data: its store cannot be used: version "3.8.0" is not supported. Start the release that wrote it',
      );
    }
    await store.write([{ ...row, value: Buffer.from("3.6.0") }], { sync: true });
    expect((await host.recover())?.isFirstStart).toBe(false);
  });

  test("reuses the WAL of a learner that stopped before it held any entries, and never loses it in a crash", async () => {
    const reference = new TestHost(EXISTING_CLUSTER);
    await reference.recover();
    await reference.recover();
    const { calls: totalCalls } = reference;
    for (let crashAt = 1; crashAt <= totalCalls; crashAt++) {
      for (const isPowerCut of [false, true]) {
        const host = new TestHost(EXISTING_CLUSTER);
        await host.recover();
        await host.recover(crashAt);
        if (isPowerCut) host.cutPower();
        expect([crashAt, isPowerCut, await host.hasLog()]).toEqual([crashAt, isPowerCut, true]);
        const recovered = must(await host.recover(), "the third start succeeds");
        expect([recovered.selfId, recovered.clusterId, recovered.isFirstStart, recovered.log.entries.length]).toEqual([
          5n,
          9n,
          true,
          0,
        ]);
      }
    }
  });
});

const STORE = "store-0000000000000000";
const RECORD = { key: rowKey({ main: 2, sub: 0, isTombstone: true }), value: encodeTombstone(Buffer.from("kept")) };

async function hostOfFormat(format: number, row = RECORD) {
  const host = Object.assign(new TestHost(NEW_CLUSTER), { isOldRelease: true });
  await must(await host.recover()).replica.store.write([row], { sync: true });
  const oldStore = await host.toOlderFormat(format);
  host.isOldRelease = false;
  return { host, oldStore };
}

describe("a data directory of an older format", () => {
  test.each([1, 3, 4])("goes from format %i to 5 and keeps its store, wherever the power fails", async (format) => {
    const { host: complete } = await hostOfFormat(format);
    await complete.recover();
    for (let crashAt = 1; crashAt <= complete.calls + 1; crashAt++) {
      const { host, oldStore } = await hostOfFormat(format);
      await host.recover(crashAt);
      host.cutPower();
      // An older release opens the directory as long as it has that release's format.
      const visible = (await host.stores()).filter((path) => !path.endsWith("store-migrating"));
      if ((await host.format()) !== "5\n") expect([await host.format(), visible]).toEqual([`${format}\n`, [oldStore]]);
      const { isFirstStart, hasHadStandby, replica } = must(await host.recover());
      expect([isFirstStart, hasHadStandby, await host.format()]).toEqual([false, format === 3, "5\n"]);
      expect([await host.stores(), replica.storeFolder]).toEqual([
        [replica.storeFolder],
        `/data/member/snap/db/${STORE}`,
      ]);
      expect([replica.store.migrate, await replica.store.getMany([RECORD.key])]).toEqual([undefined, [RECORD.value]]);
    }
  });

  test("keeps its format if the start is refused", async () => {
    const { host, oldStore } = await hostOfFormat(1, {
      key: bucketKey("meta", META.storageVersion),
      value: Buffer.from("9.9.0"),
    });
    await expect(host.recover()).rejects.toThrow("its store cannot be used");
    expect([await host.format(), await host.stores()]).toEqual(["1\n", [oldStore]]);
  });

  test("stays as it is on a full disk, and is migrated by a start that has the space", async () => {
    const { host, oldStore } = await hostOfFormat(4);
    host.isDiskFull = true;
    await expect(host.recover()).rejects.toThrow(/needs up to 64 MiB of free space: .* The data is unchanged/);
    expect([await host.format(), await host.stores()]).toEqual(["4\n", [oldStore]]);
    host.isDiskFull = false;
    await host.recover();
    expect(await host.format()).toBe("5\n");
  });
});
