import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { decodeEntryRequest } from "#/server/lib/proto/nested-requests.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { readWal, type WalItem } from "#/server/storage/wal/wal-contents.ts";
import { Wal } from "#/server/storage/wal/wal.ts";
import { goldenFile, goldenPath } from "#/test/support/harness/golden.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { asGoContents, type GoContents, writeSampleLog } from "#/test/support/storage/wal-sample.ts";
import { readSnapshotMarkers } from "#/test/support/storage/wal-markers.ts";

function goldenJson(name: string): GoContents {
  return JSON.parse(new TextDecoder().decode(goldenFile(name)));
}

function copyGoldenFolder(name: string): string {
  const folder = join(tempFolder(), "wal");
  cpSync(goldenPath(name), folder, { recursive: true });
  return folder;
}

test.each([
  ["member", "member", 0, 0],
  ["segments", "segments", 0, 0],
  ["segments", "segments-from-19", 19, 1],
])("reading etcd's log %s gives the same contents as etcd reads (%s.json)", async (name, expected, index, term) => {
  const { wal, ...contents } = await Wal.open(nodeDisk, copyGoldenFolder(`wal/${name}`), { from: { index, term } });
  const { snapshots, ...golden } = goldenJson(`wal/${expected}.json`);
  expect(asGoContents(contents)).toEqual(golden);
  expect(snapshots.length).toBeGreaterThan(0);
  await wal.close();
});

// A single etcd 3.7.4 member wrote this log, with puts of the keys a and b.
test("a log from etcd 3.7, whose normal entries have no type, can be read", async () => {
  const from = { index: 0, term: 0 };
  const { wal, entries, hardState } = await Wal.open(nodeDisk, copyGoldenFolder("wal/member-3.7"), { from });
  await wal.close();
  expect(hardState).toEqual({ term: 2, vote: 0x8e9e05c52164694dn, commit: 6 });
  expect(entries.map(({ type, term, index }) => [type, term, index])).toEqual([
    [EntryType.ConfChange, 1, 1],
    ...[2, 3, 4, 5, 6].map((index) => [EntryType.Normal, 2, index]),
  ]);
  const keys = entries.slice(-2).map(({ data }) => new TextDecoder().decode(decodeEntryRequest(data!).put?.key));
  expect(keys).toEqual(["a", "b"]);
});

test("a record without a type, which etcd 3.7 refuses to write, is rejected", async () => {
  const folder = copyGoldenFolder("wal/member-3.7");
  const file = join(
    folder,
    readdirSync(folder).find((name) => name.endsWith(".wal"))!,
  );
  const segment = readFileSync(file);
  // Search for the type of the first entry's record, followed by the tag of its CRC. The CRC covers only the data, so
  // it stays valid.
  segment[segment.indexOf(Uint8Array.of(0x08, 0x02, 0x10)) + 1] = 0;
  writeFileSync(file, segment);
  await expect(Wal.open(nodeDisk, folder, { from: { index: 0, term: 0 } })).rejects.toThrow("unknown record type 0");
});

test("the valid snapshot records are the same ones that etcd finds", async () => {
  const markers = await readSnapshotMarkers(nodeDisk, goldenPath("wal/member"));
  expect(markers).toHaveLength(goldenJson("wal/member.json").snapshots.length);
  expect(markers[0]).toEqual({ index: 0, term: 0, confState: undefined });
  expect(markers[1]).toMatchObject({
    index: 9,
    term: 2,
    confState: { voters: [expect.any(BigInt)], autoLeave: false },
  });
});

test("the same appends produce the same bytes as in etcd's wal package", async () => {
  const folder = join(tempFolder(), "wal");
  await writeSampleLog(nodeDisk, folder, 40960, 40);
  const [name = ""] = readdirSync(goldenPath("wal/single"));
  expect(await nodeDisk.list(folder)).toEqual([name]);
  expect(Buffer.compare(readFileSync(join(folder, name)), goldenFile(`wal/single/${name}`))).toBe(0);
});

test("a log can be read item by item without opening it for writing", async () => {
  const items: WalItem[] = [];
  await readWal(nodeDisk, goldenPath("wal/segments"), (item) => items.push(item));
  const kinds = Map.groupBy(items, (item) => item.kind);
  expect(kinds.get("metadata")).toHaveLength(4);
  expect(kinds.get("entry")).toHaveLength(42);
  expect(kinds.get("snapshot")).toHaveLength(2);
});

test("entries can be appended to a log that etcd wrote", async () => {
  const folder = copyGoldenFolder("wal/segments");
  const from = { index: 19, term: 1 };
  const { wal, ...before } = await Wal.open(nodeDisk, folder, { from, segmentBytes: 8192 });
  const entry = { type: 0 as const, term: 2, index: 41, data: new Uint8Array(9000) };
  await wal.append({ entries: [entry], sync: true });
  await wal.append({ entries: [{ ...entry, index: 42 }], sync: true });
  await wal.close();
  const { wal: reopened, ...after } = await Wal.open(nodeDisk, folder, { from, segmentBytes: 8192 });
  expect(after.entries).toEqual([...before.entries, entry, { ...entry, index: 42 }]);
  expect(after.hardState).toEqual(before.hardState);
  await reopened.close();
});
