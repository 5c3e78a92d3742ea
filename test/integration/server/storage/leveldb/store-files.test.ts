import { createRequire } from "node:module";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { openFilesIn } from "#/test/support/processes/open-files.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { memberStoreOptions } from "#/test/support/storage/member-store-options.ts";

// The store holds its files open only if the disk has enough free space, which the test machine may not have.
vi.mock("#/server/storage/disk/free-space.ts", () => ({ freeBytes: () => Promise.resolve(Infinity) }));

const { prototype } = createRequire(import.meta.url)("leveldown/chained-batch") as {
  prototype: { _write(options: unknown, done: (error: Error) => void): void };
};

test("a store closes all its files while it reopens after a full disk, and keeps its tables open again afterwards", async () => {
  const folder = join(tempFolder(), "db");
  const openDuringReopen: (readonly string[])[] = [];
  const release = (): Promise<void> => {
    openDuringReopen.push(openFilesIn(folder));
    return Promise.resolve();
  };
  const reservedSpace = { ensureReserved: () => Promise.resolve(true), release, reserve: () => {} };
  const store = await openLeveldownStore(folder, memberStoreOptions({ reservedSpace: reservedSpace as never }));
  const row = { key: Buffer.from("a"), value: Buffer.from("1") };
  await store.write([row], { sync: true });
  // LevelDB memory-maps its tables and then closes them, so any open table file is kept open by the store itself.
  const heldTables = () => openFilesIn(folder).filter((name) => name.endsWith(".ldb"));
  await store.compact();
  expect(heldTables()).not.toEqual([]);
  vi.spyOn(prototype, "_write").mockImplementationOnce((_options, done) => {
    process.nextTick(done, new Error("IO error: /d/000005.ldb: No space left on device"));
  });
  await store.write([row], { sync: true });
  expect(openDuringReopen).toEqual([[]]);
  await expect.poll(heldTables).not.toEqual([]);
  await store.close();
  expect(openFilesIn(folder)).toEqual([]);
});
