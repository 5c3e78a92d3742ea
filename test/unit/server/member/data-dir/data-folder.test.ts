import { describe, expect, test } from "vitest";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { DATA_FORMAT } from "#/server/member/data-dir/format-file.ts";
import { prepareDataFolder } from "#/server/member/data-dir/prepare-data-folder.ts";
import { removeLeftovers } from "#/server/member/data-dir/store/store-folders.ts";
import { readSmallFile, writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { WRITTEN_FORMAT } from "#/operator/controllers/image-format.ts";

describe("the data directory", () => {
  test("a new data directory and its parent directories survive a power cut", async () => {
    const disk = new SimulatedDisk();
    await prepareDataFolder(disk, dataFolder("/var/lib/kvorum/data", "/fast/logs/wal"));
    const diskAfterPowerCut = disk.cutPower();
    expect(await diskAfterPowerCut.exists("/var/lib/kvorum/data/member/format")).toBe(true);
    expect(await diskAfterPowerCut.exists("/fast/logs")).toBe(true);
  });

  test("a second start makes the directory durable if the first start crashed before syncing it", async () => {
    const disk = new SimulatedDisk();
    await disk.makeFolder("/data/member");
    await prepareDataFolder(disk, dataFolder("/data", undefined));
    expect(await disk.cutPower().exists("/data/member/format")).toBe(true);
  });

  test("a directory that a newer release wrote is rejected", async () => {
    const disk = new SimulatedDisk();
    const folder = dataFolder("/data", undefined);
    await prepareDataFolder(disk, folder);
    const file = await disk.open("/data/member/format", "write");
    await file.write([Buffer.from("6\n")], 0);
    await expect(prepareDataFolder(disk, folder)).rejects.toThrow("written by a newer release");
  });

  test("a store whose format file is lost gets the current format, which every store can have", async () => {
    const disk = new SimulatedDisk();
    await disk.makeFolder("/data/member/store-0000000000000000");
    await disk.open("/data/member/store-0000000000000000/000005.ldb", "create");
    await prepareDataFolder(disk, dataFolder("/data", undefined));
    expect(await readSmallFile(disk, "/data/member/format")).toBe("5\n");
  });

  test("a directory that etcd wrote is rejected", async () => {
    const disk = new SimulatedDisk();
    await disk.makeFolder("/data/member/snap");
    await disk.open("/data/member/snap/db", "create");
    await expect(prepareDataFolder(disk, dataFolder("/data", undefined))).rejects.toThrow("written by etcd");
  });

  test("a placeholder directory takes the place of etcd's database file, even after a power cut", async () => {
    const disk = new SimulatedDisk();
    await prepareDataFolder(disk, dataFolder("/data", undefined));
    expect(await disk.cutPower().list("/data/member/snap/db")).toEqual(["README"]);
  });

  test("a data directory from an older release gains the placeholder directory and keeps its format", async () => {
    const disk = new SimulatedDisk();
    await disk.makeFolder("/data/member");
    await writeDurableFile(disk, "/data/member/format", "1\n");
    await prepareDataFolder(disk, dataFolder("/data", undefined));
    expect(await disk.list("/data/member/snap/db")).toEqual(["README"]);
    expect(await readSmallFile(disk, "/data/member/format")).toBe("1\n");
  });

  test("a directory from an older release is rejected once etcd has written to it", async () => {
    const disk = new SimulatedDisk();
    await disk.makeFolder("/data/member/snap");
    await writeDurableFile(disk, "/data/member/format", "1\n");
    await disk.open("/data/member/snap/db", "create");
    await expect(prepareDataFolder(disk, dataFolder("/data", undefined))).rejects.toThrow("etcd has written to it");
  });

  test("a directory that holds an unfinished restore is rejected", async () => {
    const disk = new SimulatedDisk();
    await disk.makeFolder("/data/member.restoring/snap");
    await expect(prepareDataFolder(disk, dataFolder("/data", undefined))).rejects.toThrow(/restore .* Run .* again/);
  });

  test("leftover stores and snapshots are removed, and other files are kept", async () => {
    const disk = new SimulatedDisk();
    const folder = dataFolder("/data", "/data/member/snap");
    for (const path of ["store-first", "store-000000000000000a-0"]) await disk.makeFolder(`/data/member/snap/${path}`);
    for (const name of ["000000000000000a-0.snap.db", "0-0.wal"]) {
      await disk.open(`/data/member/snap/${name}`, "create");
    }
    await removeLeftovers(disk, folder, "");
    expect(await disk.list(folder.snapshots)).toEqual(["0-0.wal"]);
  });
});

test("the operator knows the format that its image writes", () => {
  expect(WRITTEN_FORMAT).toBe(DATA_FORMAT);
});
