import { join } from "node:path";
import { expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import type { Entry, HardState } from "#/server/lib/proto/raft-message.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { WalError } from "#/server/storage/wal/wal-error.ts";
import { Wal, walExists } from "#/server/storage/wal/wal.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const folder = "/data/member/wal";
const metadata = Uint8Array.of(8, 1, 16, 2);
const from = { index: 0, term: 0 };
const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function entry(index: number, size = 10): Entry {
  return { type: 0, term: 1, index, data: new Uint8Array(size).fill(index) };
}

function hardStateAt(commit: number): HardState {
  return { term: 1, vote: 7n, commit };
}

async function newDisk(): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk();
  await disk.makeFolder("/data/member");
  await disk.syncFolder("/");
  await disk.syncFolder("/data");
  return disk;
}

async function newWal(segmentBytes = 4096): Promise<{ disk: SimulatedDisk; wal: Wal }> {
  const disk = await newDisk();
  return { disk, wal: await Wal.create(disk, folder, { metadata, segmentBytes }) };
}

/** Counts the disk's subsequent operations by kind. */
function countOperations(disk: SimulatedDisk): Map<string, number> {
  const counts = new Map<string, number>();
  disk.hook = (operation) => void counts.set(operation, (counts.get(operation) ?? 0) + 1);
  return counts;
}

test("a new log is empty and cannot be created twice", async () => {
  const { disk, wal } = await newWal();
  await wal.close();
  expect(await walExists(disk, folder)).toBe(true);
  await expect(Wal.create(disk, folder, { metadata })).rejects.toThrow("a WAL already exists");
  const opened = await Wal.open(disk, folder, { from });
  expect(opened).toMatchObject({ metadata, entries: [], hardState: { term: 0, vote: 0n, commit: 0 } });
});

test("a power cut during creation leaves either no log or a complete one", async () => {
  for (let operations = 0; ; operations++) {
    const disk = await newDisk();
    let remaining = operations;
    disk.hook = (operation, path) => {
      if (remaining-- === 0) throw new Error(`power cut at ${operation} ${path}`);
    };
    const isCreated = await Wal.create(disk, folder, { metadata, segmentBytes: 4096 }).then(
      () => true,
      () => false,
    );
    const after = disk.cutPower();
    const exists = await walExists(after, folder);
    if (exists) await Wal.open(after, folder, { from });
    else await Wal.create(after, folder, { metadata, segmentBytes: 4096 });
    if (isCreated) {
      expect(exists).toBe(true);
      break;
    }
  }
});

test("appended entries are read back with the latest hard state", async () => {
  const { disk, wal } = await newWal();
  await wal.append({ entries: [entry(1), entry(2)], hardState: hardStateAt(1), sync: true });
  await wal.append({ entries: [entry(3)], hardState: hardStateAt(2), sync: true });
  await wal.close();
  const opened = await Wal.open(disk, folder, { from });
  expect(opened.entries).toEqual([entry(1), entry(2), entry(3)]);
  expect(opened.hardState).toEqual(hardStateAt(2));
});

test("an entry replaces all entries at and after its index", async () => {
  const { disk, wal } = await newWal();
  const replacement = { ...entry(2), term: 2 };
  await wal.append({ entries: [entry(1), entry(2), entry(3)], sync: true });
  await wal.append({ entries: [replacement], sync: true });
  await wal.close();
  expect((await Wal.open(disk, folder, { from })).entries).toEqual([entry(1), replacement]);
});

test("a single synced append costs one write and one sync", async () => {
  const { disk, wal } = await newWal();
  const counts = countOperations(disk);
  await wal.append({ entries: [entry(1)], hardState: hardStateAt(0), sync: true });
  expect(Object.fromEntries(counts)).toEqual({ write: 1, datasync: 1, fillHole: 1 });
  await wal.append({ entries: [], hardState: hardStateAt(1), sync: false });
  expect(Object.fromEntries(counts)).toEqual({ write: 2, datasync: 1, fillHole: 1 });
});

test.each([
  { entryBytes: 20_000, maxFills: 4 },
  { entryBytes: 100_000, maxFills: 1 },
])("100 syncs of $entryBytes bytes allocate blocks at most $maxFills times", async ({ entryBytes, maxFills }) => {
  const disk = await newDisk();
  const wal = await Wal.create(disk, folder, { metadata, segmentBytes: 12_000_000 });
  const counts = countOperations(disk);
  for (let index = 1; index <= 100; index++) await wal.append({ entries: [entry(index, entryBytes)], sync: true });
  expect(counts.get("fillHole")).toBeLessThanOrEqual(maxFills);
});

test("the next segment is also preallocated when batches are large", async () => {
  const disk = await newDisk();
  const wal = await Wal.create(disk, folder, { metadata, segmentBytes: 2_000_000 });
  const counts = countOperations(disk);
  for (let index = 1; index <= 25; index++) await wal.append({ entries: [entry(index, 100_000)], sync: true });
  expect(counts.get("allocate")).toBe(1);
});

test("appends that arrive during a sync share the next sync and resolve in order", async () => {
  const { disk, wal } = await newWal(1_000_000);
  const counts = countOperations(disk);
  const resolved: number[] = [];
  const appends = Array.from({ length: 100 }, async (_, i) => {
    if (i >= 50) await Promise.resolve();
    await wal.append({ entries: [entry(i + 1)], sync: true });
    resolved.push(i + 1);
  });
  await Promise.all(appends);
  expect(resolved).toEqual(Array.from({ length: 100 }, (_, i) => i + 1));
  expect(counts.get("write")).toBeLessThanOrEqual(3);
  expect(counts.get("datasync")).toBeLessThanOrEqual(3);
});

test("an append does not resolve before its sync completes", async () => {
  const { disk, wal } = await newWal();
  const synced = Promise.withResolvers<void>();
  disk.hook = (operation) => (operation === "datasync" ? synced.promise : undefined);
  let isResolved = false;
  const append = wal.append({ entries: [entry(1)], sync: true }).then(() => (isResolved = true));
  await new Promise((resolve) => setImmediate(resolve));
  expect(isResolved).toBe(false);
  synced.resolve();
  await append;
});

test("segments are rotated at their size limit and read back as one log", async () => {
  const { disk, wal } = await newWal(1024);
  const entries = Array.from({ length: 40 }, (_, i) => entry(i + 1, 100));
  for (const logEntry of entries)
    await wal.append({ entries: [logEntry], hardState: hardStateAt(logEntry.index - 1), sync: true });
  await wal.close();
  const files = await disk.list(folder);
  expect(files.length).toBeGreaterThan(4);
  expect(files[1]).toMatch(/^0000000000000001-000000000000000[0-9a-f]\.wal$/);
  const opened = await Wal.open(disk, folder, { from, segmentBytes: 1024 });
  expect(opened.entries).toEqual(entries);
  expect(opened.hardState).toEqual(hardStateAt(39));
});

test("released segments are deleted, and reading from the snapshot still works", async () => {
  const { disk, wal } = await newWal(1024);
  for (let i = 1; i <= 20; i++) await wal.append({ entries: [entry(i, 200)], hardState: hardStateAt(i), sync: true });
  await wal.append({ entries: [], snapshot: { index: 15, term: 1, confState }, sync: true });
  const before = await disk.list(folder);
  await wal.releaseBelow(15);
  const after = await disk.list(folder);
  expect(after.length).toBeLessThan(before.length);
  await wal.append({ entries: [entry(21)], sync: true });
  await wal.close();
  const opened = await Wal.open(disk, folder, { from: { index: 15, term: 1 } });
  expect(opened.entries.map(({ index }) => index)).toEqual([16, 17, 18, 19, 20, 21]);
  expect(opened.snapshots).toEqual([{ index: 15, term: 1, confState }]);
  await expect(Wal.open(disk, folder, { from })).rejects.toThrow("no segment covers index 0");
});

test("a snapshot that replaces the log may have an index far beyond the last entry", async () => {
  const { disk, wal } = await newWal();
  await wal.append({ entries: [entry(1)], sync: true });
  await wal.append({
    snapshot: { index: 100, term: 1, confState },
    entries: [entry(101)],
    hardState: hardStateAt(100),
    sync: true,
  });
  await wal.close();
  const opened = await Wal.open(disk, folder, { from: { index: 100, term: 1 } });
  expect(opened.entries).toEqual([entry(101)]);
  await expect(Wal.open(disk, folder, { from })).rejects.toThrow("entry 101 follows a gap");
});

test.each([
  ["a different term", { index: 0, term: 3 }, "the snapshot at 0 has term 0, not 3"],
  ["no snapshot record in the log", { index: 1, term: 1 }, "there is no snapshot at index 1, term 1"],
])("reading from a snapshot with %s is rejected", async (_, position, message) => {
  const { disk, wal } = await newWal();
  await wal.append({ entries: [entry(1)], sync: true });
  await wal.close();
  await expect(Wal.open(disk, folder, { from: position })).rejects.toThrow(message);
});

test.each(["write", "datasync", "rename", "syncFolder"])(
  "a failed %s fails the log permanently, and a later append rejects with the same error",
  async (operation) => {
    const { disk, wal } = await newWal(100);
    disk.hook = (currentOperation) => {
      if (currentOperation === operation) throw new Error("no more");
    };
    const appends = [1, 2, 3].map((index) => wal.append({ entries: [entry(index)], sync: true }));
    await Promise.allSettled(appends);
    await new Promise((resolve) => setImmediate(resolve));
    disk.hook = undefined;
    await expect(wal.append({ entries: [entry(4)], sync: true })).rejects.toThrow("no more");
  },
);

test("a closed log rejects appends", async () => {
  const { wal } = await newWal();
  const last = wal.append({ entries: [entry(1)], sync: true });
  await wal.close();
  await last;
  await expect(wal.append({ entries: [entry(2)], sync: true })).rejects.toThrow("closed");
});

test("corruption before the tail is reported with its file and offset, and the file is not modified", async () => {
  const { disk, wal } = await newWal(1024);
  for (let i = 1; i <= 10; i++) await wal.append({ entries: [entry(i, 200)], hardState: hardStateAt(i), sync: true });
  await wal.close();
  const [first = ""] = await disk.list(folder);
  const file = await disk.open(`${folder}/${first}`, "existing");
  await file.write([Uint8Array.of(0xff)], 300);
  const damaged = await file.read(0, 1e6);
  const rejection = await Wal.open(disk, folder, { from }).catch((error: unknown) => error);
  expect(rejection).toBeInstanceOf(WalError);
  expect(rejection).toMatchObject({ file: `${folder}/${first}`, message: expect.stringMatching(/at offset [1-9]/) });
  expect(await file.read(0, 1e6)).toEqual(damaged);
});

test("opening fails if a segment is missing or committed entries are lost", async () => {
  const { disk, wal } = await newWal(1024);
  for (let i = 1; i <= 20; i++) await wal.append({ entries: [entry(i, 200)], sync: true });
  await wal.append({ entries: [], hardState: hardStateAt(21), sync: true });
  await wal.close();
  await expect(Wal.open(disk, folder, { from })).rejects.toThrow("entries 21 to 21 were committed but are lost");
  const names = await disk.list(folder);
  await disk.remove(`${folder}/${names[1]}`);
  await expect(Wal.open(disk, folder, { from })).rejects.toThrow("segment 1 is missing");
});

test.each(["write", "datasync"])(
  "a full disk during a %s fails the log permanently, and no later entry is written",
  async (operation) => {
    const { disk, wal } = await newWal();
    await wal.append({ entries: [entry(1)], sync: true });
    disk.hook = (currentOperation, path) => {
      if (currentOperation === operation)
        throw new DiskError(currentOperation, path, Object.assign(new Error("no space left"), { code: "ENOSPC" }));
    };
    const failed = wal.append({ entries: [entry(2)], sync: true });
    const queued = wal.append({ entries: [entry(3)], sync: true });
    await expect(failed).rejects.toThrow("the disk is full: free up disk space and restart this member");
    await expect(failed).rejects.toThrow("/data/member/wal/");
    await expect(queued).rejects.toBeInstanceOf(DiskError);
    disk.hook = undefined;
    await expect(wal.append({ entries: [entry(4)], sync: true })).rejects.toBeInstanceOf(DiskError);
    const { entries } = await Wal.open(disk.cutPower(), folder, { from });
    expect(entries.map(({ index }) => index)).toEqual([1]);
  },
);

test("a disk that is too full to preallocate the next segment fails the log only when that segment is needed", async () => {
  const { disk, wal } = await newWal();
  disk.hook = (operation, path) => {
    if (path.endsWith(".tmp"))
      throw new DiskError(operation, path, Object.assign(new Error("full"), { code: "ENOSPC" }));
  };
  await wal.append({ entries: [entry(1, 3000)], sync: true });
  // An append that was written and synced is still acknowledged, although the log cannot continue after it.
  await wal.append({ entries: [entry(2, 3000)], sync: true });
  await expect(wal.append({ entries: [entry(3)], sync: true })).rejects.toThrow("the disk is full");
  const { entries } = await Wal.open(disk.cutPower(), folder, { from });
  expect(entries.map(({ index }) => index)).toEqual([1, 2]);
});

test("a temporary failure to preallocate a segment does not fail the log or leave a file behind", async () => {
  const { disk, wal } = await newWal();
  disk.hook = (operation, path) => {
    if (operation !== "allocate") return;
    disk.hook = undefined;
    throw new DiskError(operation, path, Object.assign(new Error("full"), { code: "ENOSPC" }));
  };
  await wal.append({ entries: [entry(1, 3000)], sync: true });
  await expect.poll(() => disk.hook).toBeUndefined();
  await expect.poll(() => disk.list(folder)).toHaveLength(1);
  for (const index of [2, 3, 4]) await wal.append({ entries: [entry(index, 3000)], sync: true });
  await wal.close();
  const { entries } = await Wal.open(disk.cutPower(), folder, { from });
  expect(entries.map(({ index }) => index)).toEqual([1, 2, 3, 4]);
});

test("a deferred hard state causes no write of its own and is written with the next append", async () => {
  const { disk, wal } = await newWal();
  await wal.append({ entries: [entry(1)], hardState: hardStateAt(0), sync: true });
  const counts = countOperations(disk);
  await wal.append({ entries: [], hardState: hardStateAt(1), sync: false, isDeferred: true });
  expect(counts.size).toBe(0);
  await wal.append({ entries: [], snapshot: { index: 1, term: 1, confState }, sync: true });
  await wal.close();
  expect((await Wal.open(disk, folder, { from })).hardState).toEqual(hardStateAt(1));
});

test("a synced append also persists earlier unsynced writes", async () => {
  const { disk, wal } = await newWal();
  await wal.append({ entries: [entry(1)], sync: true });
  await wal.append({ entries: [entry(2)], sync: true });
  await wal.append({ entries: [], hardState: hardStateAt(2), sync: false });
  await wal.append({ entries: [], sync: false });
  await wal.append({ entries: [entry(3)], sync: true });
  await wal.append({ entries: [entry(4)], sync: true });
  const opened = await Wal.open(disk.cutPower(), folder, { from });
  expect(opened).toMatchObject({ entries: [1, 2, 3, 4].map((index) => entry(index)), hardState: hardStateAt(2) });
});

test("on a real disk, the zeros written ahead of the log never overwrite a record", async () => {
  const realFolder = join(tempFolder(), "wal");
  const wal = await Wal.create(nodeDisk, realFolder, { metadata, segmentBytes: 1_500_000 });
  // Some entries are larger than the range that is zero-filled at a time.
  const entries = Array.from({ length: 200 }, (_, i) => entry(i + 1, i % 50 === 20 ? 300_000 : 9000));
  for (const logEntry of entries) await wal.append({ entries: [logEntry], sync: true });
  await wal.close();
  const opened = await Wal.open(nodeDisk, realFolder, { from });
  await opened.wal.close();
  expect(opened.entries.map(({ index, data }) => [index, data?.length])).toEqual(
    entries.map(({ index, data }) => [index, data?.length]),
  );
});
