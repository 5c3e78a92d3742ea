import { mkdirSync, readdirSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { withConversionLock } from "#/server/member/data-dir/conversion/with-conversion-lock.ts";
import { dataFolder, lockPath } from "#/server/member/data-dir/data-folder.ts";
import { etcdDatabasePath } from "#/server/member/data-dir/safeguards/etcd-guard.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import type { DiskLock } from "#/server/lib/ports/disk.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("removing the lock spares the one that a waiting process takes meanwhile", async () => {
  const folder = dataFolder(tempFolder(), undefined);
  mkdirSync(folder.snapshots, { recursive: true });
  writeFileSync(etcdDatabasePath(folder), "");
  const takeLock = async (owner: string): Promise<DiskLock> => {
    mkdirSync(lockPath(folder.root), { recursive: true });
    writeFileSync(join(lockPath(folder.root), owner), "");
    return { release: async () => undefined };
  };
  const remove = async (path: string): Promise<void> => {
    if (!(await nodeDisk.exists(path))) return;
    rmSync(join(path, "first"));
    await takeLock("second");
    rmdirSync(path);
  };
  await withConversionLock({ disk: { ...nodeDisk, remove }, folder, lock: () => takeLock("first") }, async () => {});
  expect(readdirSync(folder.root, { recursive: true, encoding: "utf8" }).toSorted()).toEqual([
    "lock",
    "lock/second",
    "member",
    "member/snap",
    "member/snap/db",
  ]);
});
