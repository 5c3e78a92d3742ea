import { rmSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { manifestPath } from "#/server/storage/leveldb/leveldb-manifest.ts";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("a manifest that LevelDB replaces during the check is not damage, and a deleted one is", async () => {
  const folder = tempFolder();
  const reopen = async (): Promise<void> => (await openLeveldownStore(folder)).close();
  await reopen();
  const old = await manifestPath(folder);
  const exists = nodeDisk.exists.bind(nodeDisk);
  const spy = vi.spyOn(nodeDisk, "exists").mockImplementation(async (path) => {
    if (path === old) {
      spy.mockRestore();
      await reopen();
    }
    return exists(path);
  });
  onTestFinished(() => spy.mockRestore());
  const replaced = await manifestPath(folder);
  expect(replaced).not.toBe(old);
  rmSync(replaced);
  await expect(manifestPath(folder)).rejects.toThrow("the manifest is missing");
});
