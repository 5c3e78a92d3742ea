import { expect, test } from "vitest";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { DiskError, noSpaceError } from "#/server/lib/ports/disk-error.ts";
import { SegmentFiles } from "#/server/storage/wal/segment-files.ts";
import { parseSegmentNames } from "#/server/storage/wal/segment-name.ts";
import { PREPARED_FILE, SegmentPreparer } from "#/server/storage/wal/segment-preparer.ts";
import { verifyWal } from "#/server/storage/wal/verify-wal.ts";
import { removeWal, Wal } from "#/server/storage/wal/wal.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { writeSampleLog } from "#/test/support/storage/wal-sample.ts";

const FOLDER = "/wal";
const FAILURE = new DiskError("use", FOLDER, new Error("EIO"));
const failOn = (failing) => (operation) => (operation === failing ? Promise.reject(FAILURE) : undefined);

async function sampleLog() {
  const disk = new SimulatedDisk();
  await writeSampleLog(disk, FOLDER, 4096, 30);
  const segments = parseSegmentNames(await disk.list(FOLDER));
  expect(segments.length).toBeGreaterThan(2);
  return { disk, segments, paths: segments.map(({ file }) => `${FOLDER}/${file}`) };
}

test("a removed log stays removed after a power cut, and the other files of its folder stay", async () => {
  const { disk } = await sampleLog();
  await writeDurableFile(disk, `${FOLDER}/notes`, "keep");
  await removeWal(disk, FOLDER);
  expect(await disk.cutPower().list(FOLDER)).toEqual(["notes"]);
});

test("a segment that cannot be opened for a peer does not block a later release", async () => {
  const { disk, segments } = await sampleLog();
  const files = await SegmentFiles.load(disk, FOLDER, segments);
  disk.hook = failOn("open");
  await expect(files.open(0)).rejects.toBe(FAILURE);
  await files.release(30, 30);
  expect(await disk.list(FOLDER)).not.toContain(segments[0].file);
});

test("a segment whose preallocation has failed is discarded without an error", async () => {
  const disk = new SimulatedDisk();
  const preparer = new SegmentPreparer(disk, "/", 4096);
  disk.hook = failOn("allocate");
  preparer.start();
  await preparer.discard();
  expect(await disk.list("/")).toEqual([]);
});

test("a verification skips a segment that is released meanwhile, and still finds later damage", async () => {
  const { disk, paths } = await sampleLog();
  const verify = (released) => verifyWal({ disk, folder: FOLDER, from: 0, beforeRead: () => disk.remove(released) });
  expect(await verifyWal({ disk: disk.copy(), folder: FOLDER, from: 0, beforeRead: async () => {} })).toBeUndefined();
  await (await disk.open(paths[2], "existing")).write([Buffer.from("damage")], 300);
  expect(await verify(paths[1])).toMatchObject({ file: paths[2] });
});

test("a verification fails if a segment exists but cannot be opened", async () => {
  const { disk } = await sampleLog();
  disk.hook = failOn("open");
  await expect(verifyWal({ disk, folder: FOLDER, from: 0, beforeRead: async () => {} })).rejects.toBe(FAILURE);
});

const open = (disk) => Wal.open(disk, FOLDER, { from: { index: 0, term: 0 }, segmentBytes: 4096 });

test("opening a log frees the segment that an earlier process had prepared", async () => {
  const { disk } = await sampleLog();
  await writeDurableFile(disk, `${FOLDER}/${PREPARED_FILE}`, "left");
  await open(disk);
  expect(await disk.list(FOLDER)).not.toContain(PREPARED_FILE);
});

test("a log without a segment, or whose last segment is empty, does not open", async () => {
  const { disk, paths } = await sampleLog();
  await (await disk.open(paths.at(-1), "existing")).truncate(0);
  await expect(open(disk)).rejects.toThrow("the segment header is missing");
  for (const path of paths) await disk.remove(path);
  await expect(open(disk)).rejects.toThrow("no segment found");
});

test("a segment that a full disk cannot retain is deleted, and a peer can no longer read it", async () => {
  const { disk, segments } = await sampleLog();
  const files = await SegmentFiles.load(disk, FOLDER, segments);
  disk.hook = failOn("rename");
  await expect(files.release(30, 0)).rejects.toBe(FAILURE);
  const full = new DiskError("rename", FOLDER, Object.assign(new Error("ENOSPC"), { code: "ENOSPC" }));
  disk.hook = (operation) => (operation === "rename" ? Promise.reject(full) : undefined);
  await files.release(30, 0);
  await expect(files.open(0)).rejects.toThrow("has been released");
});

test("a verification passes on a failed read, and does not report it as damage", async () => {
  const { disk } = await sampleLog();
  const beforeRead = () => Promise.reject(FAILURE);
  await expect(verifyWal({ disk, folder: FOLDER, from: 0, beforeRead })).rejects.toBe(FAILURE);
});

test("a segment that a full disk cannot retain takes the older retained ones with it, so that no gap remains", async () => {
  const { disk, segments } = await sampleLog();
  const files = await SegmentFiles.load(disk, FOLDER, segments);
  await files.release(segments[1].firstIndex, 0);
  expect(files.retainedCount).toBe(1);
  const full = new DiskError("rename", FOLDER, noSpaceError());
  disk.hook = (operation) => (operation === "rename" ? Promise.reject(full) : undefined);
  await files.release(segments[2].firstIndex, 0);
  expect(files.find(segments[1].firstIndex)).toBeUndefined();
  expect(await disk.list(FOLDER)).not.toContain(`${segments[0].file}.retained`);
});

test("loading the segments fails if a retained one before a gap cannot be deleted", async () => {
  const { disk, segments, paths } = await sampleLog();
  await disk.rename(paths[0], `${paths[0]}.retained`);
  await disk.remove(paths[1]);
  disk.hook = failOn("remove");
  await expect(SegmentFiles.load(disk, FOLDER, segments.slice(2))).rejects.toBe(FAILURE);
});
