import { expect, test } from "vitest";
import { writeDurableFile } from "../../../server/data-dir/durable-file.ts";
import { DiskError } from "../../../server/ports/disk-error.ts";
import { SegmentFiles } from "../../../server/wal/segment-files.ts";
import { parseSegmentNames } from "../../../server/wal/segment-name.ts";
import { SegmentPreparer } from "../../../server/wal/segment-preparer.ts";
import { verifyWal } from "../../../server/wal/verify-wal.ts";
import { removeWal } from "../../../server/wal/wal.ts";
import { SimulatedDisk } from "../../support/storage/simulated-disk.ts";
import { writeSampleLog } from "../../support/storage/wal-sample.ts";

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
