import { existsSync, mkdirSync } from "node:fs";
import { expect, test } from "vitest";
import { hasOwnWalLock, lockDataDir, lockMemberFolder } from "#/server/member/data-dir/data-dir-lock.ts";
import { dataFolder, lockPath } from "#/server/member/data-dir/data-folder.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { watchOrder } from "./watch-order.ts";

const lock = (folder: string) => nodeDisk.lock(lockPath(folder));
const HOLDERS = {
  "the etcd command": (folder) => lockMemberFolder(nodeDisk, folder, lock),
  "a tool": (folder) => lockDataDir(nodeDisk, folder, lock),
  "a pod or an older release": (folder) => lock(folder.root),
};
const PAIRS = Object.keys(HOLDERS).flatMap((holder) =>
  ["the etcd command", "a tool"].map((second) => [holder, second]),
);

test.each(PAIRS)("%s keeps out %s, with and without a leftover lock", async (holder, second) => {
  for (const leftover of ["", "/lock", "/member/lock"]) {
    const folder = dataFolder(tempFolder(), undefined);
    for (const path of [folder.member, folder.root + leftover]) mkdirSync(path, { recursive: true });
    const held = await HOLDERS[holder](folder);
    await expect(HOLDERS[second](folder)).rejects.toThrow("held by another process");
    await held.release();
    await (await HOLDERS[second](folder)).release();
  }
});

test.each([
  ["removes an older release's lock", () => undefined, false],
  ["keeps the lock of a WAL in the data directory itself", (root) => root, true],
])("the etcd command %s", async (_, walOf, isKept) => {
  const root = tempFolder();
  await (await lock(root)).release();
  const held = await lockMemberFolder(nodeDisk, dataFolder(root, walOf(root)), lock);
  expect(existsSync(lockPath(root))).toBe(isKept);
  await held.release();
});

test.each([
  [undefined, true],
  ["/wal", true],
  ["/data", false],
  ["/data/member", false],
])("a WAL in %s gets a lock unless the data directory has one there", (wal, hasLock) => {
  expect(hasOwnWalLock(dataFolder("/data", wal))).toBe(hasLock);
});

/** Returns a disk with these folders, whose locks take time to release. `held` has the locked folders. */
async function lockingDisk(paths, held = new Set()) {
  const disk = new SimulatedDisk();
  for (const path of paths) await disk.makeFolder(path);
  const unordered = watchOrder(disk);
  const lockFolder = async (folder) => {
    if (held.has(folder)) throw new Error("held");
    held.add(folder);
    return { release: () => disk.hook("release", folder).then(() => held.delete(folder)) };
  };
  return { disk, held, lockFolder, unordered };
}

const BOTH = ["/data/lock", "/data/member/lock"];

test.each([
  ["a tool beside no lock", lockDataDir, undefined, [], ["/data/member"]],
  ["a tool beside a pod's lock", lockDataDir, undefined, ["/data/lock"], ["/data"]],
  ["a tool beside both locks", lockDataDir, undefined, BOTH, ["/data", "/data/member"]],
  ["the etcd command beside both locks", lockMemberFolder, undefined, BOTH, ["/data/member"]],
  ["the etcd command with its WAL at the top", lockMemberFolder, "/data", [], ["/data", "/data/member"]],
])("%s holds its locks until their release has ended", async (_, take, wal, paths, expected) => {
  const { disk, held, lockFolder, unordered } = await lockingDisk(paths);
  const taken = await take(disk, dataFolder("/data", wal), lockFolder);
  expect([...held]).toEqual(expected);
  await taken.release();
  expect([[...held], unordered()]).toEqual([[], []]);
});

test.each([lockDataDir, lockMemberFolder])("a refused process keeps no lock, and removes none (%#)", async (take) => {
  const { disk, held, lockFolder } = await lockingDisk(BOTH, new Set(["/data/member"]));
  await expect(take(disk, dataFolder("/data", undefined), lockFolder)).rejects.toThrow("held");
  expect([[...held], await disk.list("/data")]).toEqual([["/data/member"], ["lock", "member"]]);
});

test("the etcd command finishes an interrupted removal of the old lock", async () => {
  const { disk, lockFolder } = await lockingDisk([...BOTH, "/data/lock.tmp/socket"]);
  await lockMemberFolder(disk, dataFolder("/data", undefined), lockFolder);
  expect(await disk.list("/data")).toEqual(["member"]);
});
