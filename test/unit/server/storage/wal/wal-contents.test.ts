import { describe, expect, test } from "vitest";
import { readLogTail, writeShortLog } from "#/server/storage/wal/log-tail.ts";
import { RecordType, RecordWriter } from "#/server/storage/wal/record.ts";
import { segmentName } from "#/server/storage/wal/segment-name.ts";
import { Wal } from "#/server/storage/wal/wal.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const metadata = Uint8Array.of(8, 1);
const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const SEGMENT = `/wal/${segmentName(0, 0).file}`;

/** Writes a log from a script. "3@2" is the entry 3 of term 2, and "S3@2" is the marker of a snapshot there. */
async function diskWithLog(script, change = (writer) => writer.bytes) {
  const writer = new RecordWriter(0);
  writer.crcRecord();
  writer.metadata(metadata);
  for (const word of script.split(" ")) {
    const [index, term] = word.replace("S", "").split("@").map(Number);
    if (word.startsWith("S")) writer.snapshot({ index, term, confState });
    else writer.entry({ type: 0, index, term, data: metadata });
  }
  const disk = new SimulatedDisk();
  await disk.makeFolder("/wal");
  await (await disk.open(SEGMENT, "create")).write([change(writer)], 0);
  return disk;
}

const open = (disk, from = { index: 2, term: 2 }) => Wal.open(disk, "/wal", { from, segmentBytes: 4096 });
const asScript = (entries) => entries.map(({ index, term }) => `${index}@${term}`).join(" ");

describe.each([
  ["a start", open],
  ["the log's tail", (disk) => readLogTail(disk, "/wal", 2)],
])("after a snapshot at 2@2, %s", (_, read) => {
  test.each([
    ["has the entries that precede the marker in the file", "1@1 2@2 3@2 4@2 S2@2", "3@2 4@2"],
    ["has the entries on both sides of the marker", "1@1 2@2 3@2 S2@2 4@3", "3@2 4@3"],
    ["has the entries of a log that begins after it", "3@2 S2@2", "3@2"],
    ["lacks what a later entry has replaced", "2@2 S2@2 3@2 4@2 5@2 4@3", "3@2 4@3"],
    ["lacks what the snapshot's own entry has replaced", "1@1 2@1 3@1 4@1 2@2 S2@2", ""],
    ["lacks what an entry before the snapshot has replaced", "1@1 2@1 3@1 4@1 1@2 S2@2", ""],
    ["lacks a log that the received snapshot has replaced", "1@1 2@1 3@1 4@1 S2@2", ""],
    ["has the entries that follow such a snapshot, even if its marker repeats", "2@1 3@1 4@1 S2@2 3@2 S2@2", "3@2"],
    ["is not affected by the markers of other snapshots", "1@1 2@2 S2@2 3@3 4@3 S1@1 S3@3", "3@3 4@3"],
  ])("%s", async (_name, script, expected) => {
    expect(asScript((await read(await diskWithLog(script))).entries)).toBe(expected);
  });

  test("refuses a gap", async () => {
    await expect(read(await diskWithLog("S2@2 3@2 5@2"))).rejects.toThrow("entry 5 follows a gap");
  });
});

test.each([
  ["1@1", undefined, 1],
  ["1@1 2@1 3@2", 1, 3],
  ["1@1 2@1 3@1 1@2", undefined, 1],
  ["1@1 S2@2", 2, 2],
  ["1@1 2@1 3@1 S2@2", 2, 2],
  ["1@1 2@2 3@2 S2@2", 2, 3],
  ["1@1 S5@2", undefined, 5],
])("the log %s has the term %s at index 2, and ends at %i", async (script, term, lastIndex) => {
  expect(await readLogTail(await diskWithLog(script), "/wal", 2)).toMatchObject({ term, lastIndex });
});

test("a start lists only the markers of committed snapshots", async () => {
  const disk = await diskWithLog("S2@2 3@2 4@2 S3@2 S4@2", (writer) => {
    writer.hardState({ term: 2, vote: 1n, commit: 3 });
    return writer.bytes;
  });
  expect((await open(disk)).snapshots.map(({ index }) => index)).toEqual([2, 3]);
});

test.each([
  ["the metadata differs", (writer) => writer.metadata(Uint8Array.of(8, 2))],
  [
    "a record's content does not match its type",
    (writer) => {
      const typeOffset = writer.length + 9;
      writer.entry({ type: 0, index: 3, term: 2, data: metadata });
      writer.bytes[typeOffset] = RecordType.State;
    },
  ],
])("a start is refused if %s", async (reason, addRecord) => {
  const disk = await diskWithLog("S2@2", (writer) => {
    addRecord(writer);
    return writer.bytes;
  });
  await expect(open(disk)).rejects.toThrow(reason);
});

test("a short log replaces an existing file, and survives a power cut with all its entries", async () => {
  const disk = await diskWithLog("S0@0 1@1");
  const entries = [3, 4, 5].map((index) => ({ type: 0, term: 2, index, data: new Uint8Array(600_000).fill(index) }));
  const [snapshot, hardState] = [
    { index: 2, term: 2, confState },
    { term: 2, vote: 1n, commit: 4 },
  ];
  await writeShortLog(disk, SEGMENT, { metadata, snapshot, entries, hardState }, 2_000_000);
  for (const folder of ["/", "/wal"]) await disk.syncFolder(folder);
  const after = disk.cutPower();
  expect(after.fileSizes("/wal").get(SEGMENT)).toBe(2_000_000);
  const read = await open(after);
  expect([asScript(read.entries), read.hardState]).toEqual(["3@2 4@2 5@2", hardState]);
  expect(read.entries.map(({ data }, n) => Buffer.compare(data, entries[n].data))).toEqual([0, 0, 0]);
});
