import { join } from "node:path";
import { expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { BboltReader } from "#/server/storage/snapshot/bbolt-reader.ts";
import { SnapshotError } from "#/server/storage/snapshot/snapshot-error.ts";
import { hasTrailer, readDatabase, snapshotStatus, verifyTrailer } from "#/server/storage/snapshot/snapshot-file.ts";
import { goldenFile, goldenPath } from "#/test/support/harness/golden.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { ETCD_BUCKETS, gather, metaRows, putRow, slicesOf } from "#/test/support/storage/snapshot-rows.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { appendTrailer, writeDatabase } from "#/test/support/storage/write-database.ts";

const goldens = ["empty", "keys100", "compacted", "auth", "tree3"];

function goldenStatus(name: string): Record<string, unknown> {
  return JSON.parse(new TextDecoder().decode(goldenFile(`snapshots/${name}.json`))).etcdutlStatus;
}

test.each(goldens)("etcd's snapshot %s has a valid hash and the status that etcdutl reports", async (name) => {
  const file = await nodeDisk.open(goldenPath(`snapshots/${name}.db`), "read");
  await verifyTrailer(file);
  expect(await snapshotStatus(file)).toEqual(goldenStatus(name));
  expect(await (await BboltReader.open(file)).buckets()).toEqual(ETCD_BUCKETS);
  await file.close();
});

test.each(goldens)(
  "rewriting etcd's snapshot %s preserves its rows and its status, except for the size",
  async (name) => {
    const golden = await nodeDisk.open(goldenPath(`snapshots/${name}.db`), "read");
    const rows = await gather(readDatabase(golden));
    const path = join(tempFolder(), "copy.db");
    const { databaseBytes } = await writeDatabase(nodeDisk, path, ETCD_BUCKETS, () => slicesOf(rows));
    const copy = await nodeDisk.open(path, "read");
    expect(await gather(readDatabase(copy))).toEqual(rows);
    expect(await snapshotStatus(copy)).toEqual({ ...goldenStatus(name), totalSize: databaseBytes });
    expect(await copy.size()).toBe(databaseBytes);
    expect(databaseBytes).toBeLessThanOrEqual((await golden.size()) - 32);
    await expect(verifyTrailer(copy)).rejects.toThrow("the file has no trailing hash");
    await appendTrailer(nodeDisk, path);
    expect(hasTrailer(await copy.size())).toBe(true);
    await verifyTrailer(copy);
    await Promise.all([copy.close(), golden.close()]);
  },
);

test("the trailing hash detects a changed byte", async () => {
  const path = join(tempFolder(), "bad.db");
  const file = await nodeDisk.open(path, "create");
  const bytes = goldenFile("snapshots/keys100.db");
  bytes[20_000]! ^= 1;
  await file.write([bytes], 0);
  await expect(verifyTrailer(file)).rejects.toThrow(`snapshot ${path}: its hash does not match its content`);
  await file.close();
});

test.each([
  ["is empty", new Uint8Array()],
  ["is text", new TextEncoder().encode("not a database".repeat(1000))],
  ["is truncated", goldenFile("snapshots/keys100.db").subarray(0, 20_000)],
  ["has zeroed pages", goldenFile("snapshots/keys100.db").fill(0, 12_288, 40_960)],
])("a file that %s is rejected with an error that names it", async (_, bytes) => {
  const path = join(tempFolder(), "bad.db");
  const file = await nodeDisk.open(path, "create");
  await file.write([bytes], 0);
  const rejection = await snapshotStatus(file).catch((error: unknown) => error);
  expect(rejection).toBeInstanceOf(SnapshotError);
  expect(rejection).toMatchObject({ file: path });
  await file.close();
});

test.each([
  ["the meta bucket is missing", ["key"], []],
  ["a key that is not a revision", ETCD_BUCKETS, [{ ...putRow(2, "k", new Uint8Array()), key: Uint8Array.of(1) }]],
  [
    "invalid row in the key bucket",
    ETCD_BUCKETS,
    [{ ...putRow(2, "k", new Uint8Array()), value: Uint8Array.of(0x10, 1, 0x0a, 9) }],
  ],
])("a valid bbolt file that is not etcd's has no status: %s", async (reason, buckets, rows) => {
  const disk = new SimulatedDisk();
  await writeDatabase(disk, "/db", buckets, () => slicesOf(rows));
  await expect(snapshotStatus(await disk.open("/db", "read"))).rejects.toThrow(reason);
});

test("the second meta page is used when the first is damaged", async () => {
  const path = join(tempFolder(), "meta.db");
  const file = await nodeDisk.open(path, "create");
  await file.write([goldenFile("snapshots/keys100.db").fill(0xff, 16, 100)], 0);
  expect(await snapshotStatus(file)).toEqual(goldenStatus("keys100"));
  await file.close();
});

test("writing rows out of bucket order violates an invariant", async () => {
  const path = join(tempFolder(), "order.db");
  const [first] = metaRows();
  const rows = [first!, { ...first!, bucket: "key" }];
  await expect(writeDatabase(nodeDisk, path, ["key", "meta"], () => slicesOf(rows))).rejects.toThrow("invariant");
});
