import { expect, test } from "vitest";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { inspectData, rejectForeignData } from "#/server/member/data-dir/safeguards/inspect-data.ts";
import { Wal } from "#/server/storage/wal/wal.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { stoppedMember } from "../stopped-member.ts";

const NEW_FOLDER = dataFolder("/new", "/wal");

test("a new data directory is refused early if its WAL belongs to another member", async () => {
  const { disk } = await stoppedMember([], [], { walFolder: "/wal" });
  await expect(rejectForeignData(disk, NEW_FOLDER)).rejects.toThrow("but its store is missing");
});

test.each([
  ["a segment", (disk) => writeDurableFile(disk, "/wal/0000000000000000-0000000000000000.wal", "damaged".repeat(200))],
  [
    "metadata",
    async (disk) => (await Wal.create(disk, "/wal", { metadata: Uint8Array.of(0xff), segmentBytes: 4096 })).close(),
  ],
])("the early check leaves a WAL with %s that cannot be read to the recovery", async (_, damage) => {
  const disk = new SimulatedDisk();
  await disk.makeFolder("/wal");
  await damage(disk);
  await expect(inspectData(disk, NEW_FOLDER)).rejects.toThrow(Error);
  await expect(rejectForeignData(disk, NEW_FOLDER)).resolves.toBeUndefined();
});

test("a start without --wal-dir is pointed to the last WAL only if that WAL's marker file matches", async () => {
  const { disk } = await stoppedMember([], [], { walFolder: "/wal" });
  const inspect = () => inspectData(disk, dataFolder("/old", undefined));
  await expect(inspect()).rejects.toThrow("start with --wal-dir=/wal");
  await writeDurableFile(disk, "/wal/kvorum.json", "damaged");
  await expect(inspect()).rejects.toThrow("set --wal-dir to its directory (previously /wal)");
});
