import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bucketKey } from "#/server/storage/backend/buckets.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { recordKey, rowsOf } from "../checksums/checked-store.ts";

const records = (from, length) =>
  Array.from({ length }, (_, at) => ({ key: recordKey(from + at), value: new Uint8Array(2000).fill(1) }));

test("LevelDB rewrites no table of an import, whose digests cover every row after the synced write", async ({
  onTestFinished,
}) => {
  const folder = tempFolder();
  const store = await openDiskStore(folder, { isImport: true });
  for (let from = 2; from < 16_002; from += 500) await store.write(records(from, 500), { sync: false });
  await store.write([{ key: bucketKey("meta", Uint8Array.of(1)), value: Uint8Array.of(2) }], { sync: true });
  expect(readFileSync(join(folder, "LOG"), "utf8")).not.toContain("Compacting");
  await store.write(records(16_002, 1), { sync: false });
  await store.close();

  const reopened = await openDiskStore(folder);
  onTestFinished(() => reopened.close());
  expect((await rowsOf(reopened)).length).toBe(16_002);
});

test("an import refuses an existing store", async () => {
  const folder = tempFolder();
  await (await openDiskStore(folder)).close();
  await expect(openDiskStore(folder, { isImport: true })).rejects.toThrow("an import begins in a new folder");
});
