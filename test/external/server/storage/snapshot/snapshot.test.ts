import { cpSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { readDatabase, snapshotStatus, verifyTrailer } from "#/server/storage/snapshot/snapshot-file.ts";
import type { RowBatches } from "#/server/storage/snapshot/database-stream.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { startEtcd } from "#/test/support/members/start-members.ts";
import { goldenPath } from "#/test/support/harness/golden.ts";
import { ETCD_BUCKETS, gather, metaRows, putRow, slicesOf } from "#/test/support/storage/snapshot-rows.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { appendTrailer, layOutByTotals, writeDatabase } from "#/test/support/storage/write-database.ts";

/** Checks that real etcdutl and etcd accept Kvorum's snapshots, and that Kvorum reads etcd's. */

function etcdutl(...args: string[]): string {
  return run(etcdBinary("etcdutl"), args);
}

/** Returns the status of a snapshot file as reported by etcdutl and by Kvorum. */
async function readBothStatuses(path: string): Promise<readonly [unknown, unknown]> {
  const file = await nodeDisk.open(path, "read");
  const kvorumStatus = await snapshotStatus(file);
  await file.close();
  return [JSON.parse(etcdutl("snapshot", "status", path, "-w", "json")), kvorumStatus];
}

function restore(path: string): string {
  const dataDir = join(tempFolder(), "restored");
  etcdutl("snapshot", "restore", path, "--data-dir", dataDir);
  return dataDir;
}

async function writeSnapshot(slices: () => RowBatches, layOut?: typeof layOutByTotals): Promise<string> {
  const path = join(tempFolder(), "ours.db");
  await writeDatabase(nodeDisk, path, ETCD_BUCKETS, slices, layOut);
  await appendTrailer(nodeDisk, path);
  return path;
}

test.each(["empty", "keys100", "compacted", "auth", "tree3"])(
  "etcdutl accepts the snapshot %s after Kvorum rewrites it",
  async (name) => {
    const golden = await nodeDisk.open(goldenPath(`snapshots/${name}.db`), "read");
    const rows = await gather(readDatabase(golden));
    const path = await writeSnapshot(() => slicesOf(rows));
    const [etcdStatus, kvorumStatus] = await readBothStatuses(path);
    expect(kvorumStatus).toEqual(etcdStatus);
    expect({ ...kvorumStatus!, totalSize: 0 }).toEqual({ ...(await snapshotStatus(golden)), totalSize: 0 });
    restore(path);
    await golden.close();
  },
);

test("etcd serves, compacts and saves the data restored from a snapshot that Kvorum wrote", async () => {
  const rows = Array.from({ length: 3000 }, (_, i) => putRow(i + 2, `key${i % 1000}`, Buffer.from(`value ${i}`)));
  const path = await writeSnapshot(() => slicesOf([...rows, ...metaRows()]));
  const etcd = await startEtcd(restore(path));
  expect(etcd.etcdctl("get", "key7", "--print-value-only")).toBe("value 2007\n");
  etcd.etcdctl("del", "key5", "key6");
  etcd.etcdctl("compact", "3002");
  etcd.etcdctl("defrag");
  const saved = join(tempFolder(), "saved.db");
  etcd.etcdctl("snapshot", "save", saved);
  const [etcdStatus, kvorumStatus] = await readBothStatuses(saved);
  expect(kvorumStatus).toEqual(etcdStatus);
  const file = await nodeDisk.open(saved, "read");
  await verifyTrailer(file);
  await file.close();
});

test("etcd checks, serves and compacts a snapshot with large leaves and unused pages", async () => {
  const rows = Array.from({ length: 20_000 }, (_, i) =>
    putRow(i + 2, `key${i % 7001}`, Buffer.from(`${i}`.padEnd(i % 2000))),
  );
  const slices = () => slicesOf([...rows, ...metaRows()]);
  const results = [];
  for (const path of [await writeSnapshot(slices), await writeSnapshot(slices, layOutByTotals)]) {
    const [etcdStatus, kvorumStatus] = await readBothStatuses(path);
    expect(kvorumStatus).toEqual(etcdStatus);
    const etcd = await startEtcd(restore(path));
    etcd.etcdctl("del", "key5", "key6");
    etcd.etcdctl("put", "new", "value");
    etcd.etcdctl("compact", "--physical", "20003");
    const saved = join(tempFolder(), "saved.db");
    etcd.etcdctl("snapshot", "save", saved);
    expect((await readBothStatuses(saved))[0]).toMatchObject({ revision: 20_003, totalKey: 5891 });
    results.push([etcd.etcdctl("get", "key7"), etcdutl("hashkv", saved)]);
    await etcd.stop();
  }
  expect(results[1]).toEqual(results[0]);
});

test("reads a copy of etcd's live database file, whose pages are out of order", async () => {
  const dataDir = tempFolder();
  const etcd = await startEtcd(dataDir);
  for (let i = 0; i < 200; i++) etcd.etcdctl("put", `key${i % 50}`, "v".repeat(i * 20));
  etcd.etcdctl("compact", "100");
  await etcd.stop();
  const copy = join(tempFolder(), "db");
  cpSync(join(dataDir, "member/snap/db"), copy);
  const [etcdStatus, kvorumStatus] = await readBothStatuses(copy);
  expect(kvorumStatus).toEqual(etcdStatus);
});

const ROW_COUNT = 300_000;
/**
 * The maximum growth of the process's memory while it writes the rows. It is well below the 100 MB of the rows
 * themselves.
 */
const MAX_GROWTH_MIB = 64;

test("writes a 100 MB snapshot in bounded memory, and etcdutl accepts it", async () => {
  const path = join(tempFolder(), "large.db");
  const script = join(import.meta.dirname, "write-many-rows.ts");
  const [memoryGrowthMiB = 0, elapsedMs = 0] = run(process.execPath, [script, path, `${ROW_COUNT}`])
    .split(" ")
    .map(Number);
  const [etcdStatus, kvorumStatus] = await readBothStatuses(path);
  expect(kvorumStatus).toEqual(etcdStatus);
  expect(kvorumStatus).toMatchObject({ totalKey: ROW_COUNT, revision: ROW_COUNT + 1 });
  restore(path);
  process.stdout.write(`100 MB of rows: ${elapsedMs} ms, memory grew by ${memoryGrowthMiB} MiB\n`);
  expect(memoryGrowthMiB).toBeLessThan(MAX_GROWTH_MIB);
});
