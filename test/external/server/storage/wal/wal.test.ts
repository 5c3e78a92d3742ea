import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { readWal } from "#/server/storage/wal/wal-contents.ts";
import { Wal } from "#/server/storage/wal/wal.ts";
import { runGo } from "#/tools/programs/run-go.ts";
import { run } from "#/test/support/members/etcd-binaries.ts";
import { startEtcd } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { asGoContents, type GoContents, writeSampleLog } from "#/test/support/storage/wal-sample.ts";
import { readSnapshotMarkers } from "#/test/support/storage/wal-markers.ts";

/**
 * Tests WAL compatibility in both directions with etcd's wal package, through test/external/server/storage/wal-go, and with a
 * running etcd.
 */
const goSourceFolder = join(import.meta.dirname, "../wal-go");
const goProgram = join(goSourceFolder, "../../../../../node_modules/.cache/wal-go");

beforeAll(() => {
  runGo(goSourceFolder, ["build", "-o", goProgram, "."]);
});

function readWithEtcd(folder: string, index: number, term: number): GoContents {
  return JSON.parse(run(goProgram, ["read", folder, `${index}`, `${term}`]));
}

test.each([
  [8192, 40],
  [8192, 1],
  [65536, 700],
  [64_000_000, 100],
])("etcd's wal package reads a Kvorum WAL with %d bytes per segment and %d entries", async (segmentBytes, count) => {
  const folder = join(tempFolder(), "wal");
  await writeSampleLog(nodeDisk, folder, segmentBytes, count);
  const { wal, ...contents } = await Wal.open(nodeDisk, folder, { from: { index: 0, term: 0 } });
  const { snapshots, ...read } = readWithEtcd(folder, 0, 0);
  expect(read).toEqual(asGoContents(contents));
  expect(read.entries).toHaveLength(count);
  expect(snapshots).toHaveLength((await readSnapshotMarkers(nodeDisk, folder)).length);
  await wal.close();
});

test.each([
  [8192, 40],
  [65536, 700],
])(
  "Kvorum reads a WAL that etcd's wal package wrote with %d bytes per segment and %d entries",
  async (segmentBytes, count) => {
    const folder = join(tempFolder(), "wal");
    run(goProgram, ["write", folder, `${segmentBytes}`, `${count}`]);
    const index = Math.floor(count / 2) - 1;
    for (const from of [
      { index: 0, term: 0 },
      { index, term: 1 },
    ]) {
      const { wal, ...contents } = await Wal.open(nodeDisk, folder, { from, segmentBytes });
      const { snapshots: _, ...expected } = readWithEtcd(folder, from.index, from.term);
      expect(asGoContents(contents)).toEqual(expected);
      await wal.close();
    }
  },
);

test("etcd's wal package reads the entries that Kvorum appended to a WAL written by etcd", async () => {
  const folder = join(tempFolder(), "wal");
  run(goProgram, ["write", folder, "8192", "40"]);
  const { wal } = await Wal.open(nodeDisk, folder, { from: { index: 0, term: 0 }, segmentBytes: 8192 });
  for (let index = 41; index <= 80; index++)
    await wal.append({ entries: [{ type: 0, term: 3, index, data: new Uint8Array(index * 9) }], sync: true });
  await wal.close();
  expect(readWithEtcd(folder, 0, 0).entries).toHaveLength(80);
  expect(readWithEtcd(folder, 19, 1).entries).toHaveLength(61);
});

test("Kvorum reads the WAL of a running etcd", async () => {
  const dataDir = tempFolder();
  const etcd = await startEtcd(dataDir, "--snapshot-count", "50");
  for (let i = 0; i < 120; i++) etcd.etcdctl("put", `key${i}`, "x".repeat(i * 10));
  const folder = join(dataDir, "member/wal");
  let entries = 0;
  await readWal(nodeDisk, folder, (item) => (entries += item.kind === "entry" ? 1 : 0));
  expect(entries).toBeGreaterThanOrEqual(120);
  await etcd.stop();
  const { wal, ...contents } = await Wal.open(nodeDisk, folder, { from: { index: 0, term: 0 } });
  const { snapshots, ...expected } = readWithEtcd(folder, 0, 0);
  expect(asGoContents(contents)).toEqual(expected);
  expect(contents.snapshots).toHaveLength(snapshots.length);
  expect(snapshots.length).toBeGreaterThan(2);
  await wal.close();
});
