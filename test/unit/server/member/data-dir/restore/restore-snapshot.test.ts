import { describe, expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { CLUSTER, META } from "#/server/storage/backend/buckets.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { readKeptCompatibility } from "#/server/member/data-dir/conversion/kept-compatibility.ts";
import { checkDataFolder } from "#/server/member/data-dir/prepare-data-folder.ts";
import { checkRestoreTarget, restoreRows, restoreSnapshot } from "#/server/member/data-dir/restore/restore-snapshot.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { makeDurableFolder } from "#/server/storage/disk/durable-folder.ts";
import { inspectData } from "#/server/member/data-dir/safeguards/inspect-data.ts";
import { hashFilePrefix } from "#/server/storage/snapshot/snapshot-file.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { ETCD_BUCKETS, metaRows, putRow, slicesOf } from "#/test/support/storage/snapshot-rows.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { appendTrailer, writeDatabase } from "#/test/support/storage/write-database.ts";
import { restoreTarget, valuesOf } from "../stopped-member.ts";
import { watchOrder } from "../watch-order.ts";

const WRONG_HASH = /^expected sha256 \[[\d ]+\], got \[[\d ]+\]$/;
/** The hash of a database of this size is checked during the import. */
const LARGE_BYTES = 4 * 1024 * 1024;
const failList = (operation) => (operation === "list" ? Promise.reject(new Error("EACCES")) : undefined);
const restoreInto = (options) => restoreRows(options, slicesOf([putRow(2, "k", bytes("v"))]), "rows");
const wrongHash = async () => new Uint8Array(32);
const slowWrongHash = () => new Promise(setImmediate).then(wrongHash);

async function check(paths, { hasSeparateWal = true, isListable = true } = {}) {
  const disk = new SimulatedDisk();
  for (const path of paths) await disk.makeFolder(path);
  if (!isListable) disk.hook = failList;
  return checkRestoreTarget(disk, dataFolder("/data", "/wal"), hasSeparateWal);
}

/** Returns the options that restore a snapshot of one key. Zeros extend its database to `minBytes`. */
async function snapshot({ minBytes = 0, hasHash = true } = {}) {
  const target = restoreTarget(undefined, { file: "/db", skipHashCheck: false });
  const rows = [putRow(2, "k", bytes("value")), ...metaRows()];
  const { databaseBytes } = await writeDatabase(target.disk, "/db", ETCD_BUCKETS, () => slicesOf(rows));
  const file = await target.disk.open("/db", "existing");
  await file.write([], Math.max(minBytes, databaseBytes));
  if (hasHash) await appendTrailer(target.disk, "/db");
  const overwrite = async (text) => {
    const offset = Buffer.from(await file.read(0, databaseBytes)).indexOf(text);
    await file.write([bytes("X")], offset);
  };
  return { ...target, overwrite };
}

describe.each([
  ["small", 0],
  ["large", LARGE_BYTES],
])("a %s snapshot", (size, minBytes) => {
  test("is restored durably, and only a large one is hashed on another thread", async () => {
    const options = await snapshot({ minBytes });
    let isOffloaded = false;
    const hashPrefix = (file, length) => {
      isOffloaded = true;
      return hashFilePrefix(file, length);
    };
    await restoreSnapshot({ ...options, hashPrefix });
    expect([valuesOf(await options.load()), isOffloaded]).toEqual([{ k: "value" }, size === "large"]);
    expect((await inspectData(options.disk.cutPower(), options.folder)).kind).toBe("resume");
  });

  test.each(["value", "meta"])("with damage to %j is refused for its hash, and leaves no files", async (text) => {
    const options = await snapshot({ minBytes });
    await options.overwrite(text);
    await expect(restoreSnapshot(options)).rejects.toThrow(WRONG_HASH);
    expect(await options.disk.list("/")).toEqual(["db"]);
  });
});

test.each([
  ["a small snapshot with a wrong hash opens no store", 0],
  ["a wrong hash stops the reading of a large snapshot", LARGE_BYTES],
])("%s", async (_, minBytes) => {
  const options = await snapshot({ minBytes });
  await options.overwrite("value");
  let stores = 0;
  const openStore = (path) => options.openStore(path).finally(() => stores++);
  await expect(restoreSnapshot({ ...options, openStore, hashPrefix: wrongHash })).rejects.toThrow(WRONG_HASH);
  expect(stores).toBe(0);
});

test("a restore of a large snapshot waits for a hash that takes longer than the import", async () => {
  const options = await snapshot({ minBytes: LARGE_BYTES });
  await expect(restoreSnapshot({ ...options, hashPrefix: slowWrongHash })).rejects.toThrow(WRONG_HASH);
  expect([valuesOf(await options.load()), await options.disk.list("/")]).toEqual([{ k: "value" }, ["db"]]);
});

test("a snapshot without a hash needs --skip-hash-check", async () => {
  const options = await snapshot({ hasHash: false });
  await expect(restoreSnapshot(options)).rejects.toThrow("snapshot missing hash but --skip-hash-check=false");
  await restoreSnapshot({ ...options, skipHashCheck: true });
  expect(valuesOf(await options.load())).toEqual({ k: "value" });
});

describe("the destination", () => {
  const NOT_EMPTY = 'data-dir "/data" not empty or could not be read';

  test("may be missing or empty, or hold the leftovers of a restore", async () => {
    for (const paths of [[], ["/data"], ["/data/lock", "/data/member.restoring", "/data/member.restoring.lock"]])
      await expect(check(paths)).resolves.toBeUndefined();
  });

  test("is refused if it holds anything else, or cannot be listed", async () => {
    await expect(check(["/data/lock", "/data/member"])).rejects.toThrow(NOT_EMPTY);
    await expect(check(["/data"], { isListable: false })).rejects.toThrow(NOT_EMPTY);
  });

  test("is refused if a separate WAL folder is not known to belong to the unfinished restore", async () => {
    const folder = dataFolder("/data", "/wal");
    const other = restoreTarget(undefined, { folder: dataFolder("/other", "/wal"), hasSeparateWalFolder: true });
    await restoreInto(other);
    await restoreInto(restoreTarget(other.disk, { folder: dataFolder("/data"), random: other.random }));
    await other.disk.rename(folder.member, `${folder.member}.restoring`);
    await expect(checkRestoreTarget(other.disk, folder, true)).rejects.toThrow('wal-dir "/wal" exists');
    await expect(checkDataFolder(other.disk, folder)).rejects.toThrow("empty the directory and /wal");
    await writeDurableFile(other.disk, "/wal/kvorum.json", "damaged");
    await expect(checkRestoreTarget(other.disk, folder, true)).rejects.toThrow('wal-dir "/wal" exists');
  });

  test("is refused if a separate WAL folder exists", async () => {
    await expect(check(["/wal"])).rejects.toThrow('wal-dir "/wal" exists');
    await expect(check(["/wal"], { hasSeparateWal: false })).resolves.toBeUndefined();
  });
});

async function tree(disk, path = "") {
  const names = await disk.list(path || "/").catch(() => []);
  const below = await Promise.all(names.map((name) => tree(disk, `${path}/${name}`)));
  return [path, ...below.flat()];
}

describe.each([
  ["a new folder", [], undefined],
  ["a mounted volume", ["/a/data"], undefined],
  ["two new folders", [], "/b/c/wal"],
  ["two mounted volumes", ["/a/data", "/b"], "/b/wal"],
  ["a new folder and a mounted volume", ["/b"], "/b/wal"],
])("a restore into %s", (_, mounts, wal) => {
  async function target() {
    const options = restoreTarget(undefined, { folder: dataFolder("/a/data", wal), hasSeparateWalFolder: !!wal });
    for (const path of mounts) await makeDurableFolder(options.disk, path);
    return { ...options, restore: () => restoreInto(options) };
  }

  test("survives a power failure, and leaves nothing of its own or an earlier attempt", async () => {
    const { disk, folder, restore } = await target();
    const leftovers = [`${folder.member}.restoring/old`, ...(wal ? [`${wal}.restoring/old`] : [])];
    if (mounts.includes(folder.root)) for (const path of leftovers) await disk.makeFolder(path);
    const unordered = watchOrder(disk);
    await restore();
    expect(unordered()).toEqual([]);
    expect((await tree(disk)).filter((path) => /restoring|old/.test(path))).toEqual([]);
    await (await disk.lock(`${folder.member}.restoring.lock`)).release();
    expect((await inspectData(disk.cutPower(), folder)).kind).toBe("resume");
  });

  test("leaves everything as it was, whichever sync or rename fails", async () => {
    for (let failAt = 0; ; failAt++) {
      const { disk, restore } = await target();
      const before = await tree(disk);
      const [unordered, slow] = [watchOrder(disk), disk.hook];
      let calls = 0;
      disk.hook = (operation, path) =>
        /sync|rename/.test(operation) && calls++ === failAt ? Promise.reject(new Error("EIO")) : slow(operation, path);
      const outcome = await restore().catch((error) => error.message);
      if (calls <= failAt) return;
      expect([outcome, unordered(), await tree(disk)], `call ${failAt}`).toEqual([
        expect.stringContaining("EIO"),
        [],
        before,
      ]);
    }
  });
});

test.each([
  ["3.6.0", true, "3.6"],
  ["3.6.0", false, undefined],
  ["3.7.0", true, undefined],
  [undefined, true, undefined],
])(
  "data of etcd %s keeps mode 3.6 only on request (%s), and if etcd 3.6 could read it",
  async (version, keepsVersion, mode) => {
    const options = restoreTarget(undefined, { keepsVersion });
    const rows = [
      { bucket: "meta", key: META.storageVersion, value: bytes(version ?? "") },
      { bucket: "cluster", key: CLUSTER.clusterVersion, value: bytes(version ?? "") },
    ];
    await restoreRows(options, slicesOf(version ? rows : []), "rows");
    expect(await readKeptCompatibility(options.disk, options.folder)).toBe(mode);
  },
);

test.each(["kill", "power failure"])(
  "a restore with a separate WAL can be repeated after a %s, also twice",
  async (fault) => {
    const fields = { folder: dataFolder("/a/data", "/b/wal"), hasSeparateWalFolder: true, random: seededRandom(1) };
    /** Stops at a change from the first rename of the WAL on. Returns no disk if the restore was complete by then. */
    async function interrupt(disk, stopAt) {
      const options = restoreTarget(disk, fields);
      let changes = -1;
      options.disk.hook = (operation, path) => {
        if (
          changes >= 0
            ? /sync|rename|remove/.test(operation)
            : operation === "rename" && /wal(?:\.restoring)?$/.test(path)
        )
          changes++;
        return changes >= stopAt ? Promise.reject(new Error("gone")) : undefined;
      };
      await restoreInto(options).catch(() => {});
      options.disk.hook = undefined;
      const after = fault === "kill" ? options.disk : options.disk.cutPower();
      return (await after.exists(fields.folder.member)) ? undefined : after;
    }
    for (let first = 0; ; first++) {
      for (const second of fault === "kill" ? [0, 1, 2, 3] : [first]) {
        const once = await interrupt(undefined, first);
        if (!once) return expect(first).toBeGreaterThan(2);
        const options = restoreTarget(await interrupt(once, second), fields);
        await checkRestoreTarget(options.disk, fields.folder, true);
        await restoreInto(options);
        expect((await inspectData(options.disk.cutPower(), fields.folder)).kind, `${first}, ${second}`).toBe("resume");
      }
    }
  },
);
