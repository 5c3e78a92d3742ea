import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { HeldFiles, type HeldFilesOptions } from "#/server/storage/leveldb/held-files.ts";
import { openFilesIn } from "#/test/support/processes/open-files.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const FILE_NAMES = ["000009.ldb", "000010.log", "1000000.ldb", "CURRENT", "LOCK", "MANIFEST-000002"];

function createHeldFiles(options: Partial<HeldFilesOptions> = {}) {
  const folder = tempFolder();
  for (const name of FILE_NAMES) writeFileSync(join(folder, name), "");
  const files = new HeldFiles(folder, { maxFiles: 10, minFreeBytes: 0, refreshIntervalMs: 60_000, ...options });
  onTestFinished(() => files.stop());
  return { folder, files, opened: () => openFilesIn(folder) };
}

test("keeps only LevelDB's tables and logs open, and closes a deleted file at the next refresh", async () => {
  const { folder, files, opened: listOpenFiles } = createHeldFiles();
  await files.refresh();
  rmSync(join(folder, "000009.ldb"));
  expect(listOpenFiles()).toEqual(["000009.ldb (deleted)", "000010.log", "1000000.ldb"]);
  await files.refresh();
  expect(listOpenFiles()).toEqual(["000010.log", "1000000.ldb"]);
  await files.stop();
  expect(listOpenFiles()).toEqual([]);
});

test("keeps only the newest files open if there are too many, and refreshes periodically", async () => {
  const { folder, opened: listOpenFiles } = createHeldFiles({ maxFiles: 2, refreshIntervalMs: 5 });
  await expect.poll(listOpenFiles).toEqual(["000010.log", "1000000.ldb"]);
  writeFileSync(join(folder, "1000001.ldb"), "");
  await expect.poll(listOpenFiles).toEqual(["1000000.ldb", "1000001.ldb"]);
});

test("keeps no file open if the disk is low on space or the folder was deleted", async () => {
  const lowSpace = createHeldFiles({ minFreeBytes: Infinity });
  await lowSpace.files.refresh();
  expect(lowSpace.opened()).toEqual([]);
  const { folder, files, opened: listOpenFiles } = createHeldFiles();
  await files.refresh();
  rmSync(folder, { recursive: true });
  await files.refresh();
  expect(listOpenFiles()).toEqual([]);
});
