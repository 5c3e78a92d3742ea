import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { measuredDisk } from "#/server/storage/disk/measured-disk.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { NodeStats } from "#/server/member/tasks/node-stats.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";

test("measures writes and syncs of WAL segments but not of other files", async () => {
  const folder = tempFolder();
  const { log: stats } = new NodeStats();
  const disk = measuredDisk(nodeDisk, folder, stats, silentLogger);
  const counts = () => [stats.walWriteSeconds.count, stats.walSyncSeconds.count, stats.walBytes];
  for (const [name, expected] of [
    ["0.tmp", [0, 0, 0]],
    ["snapshot.db", [0, 0, 0]],
    ["0000000000000000-0000000000000000.wal", [1, 2, 9]],
  ] as const) {
    const file = await disk.open(join(folder, name), "create");
    await file.write([new Uint8Array(2), new Uint8Array(3)], 0);
    await file.datasync();
    await file.writeSynced(new Uint8Array(4), 0);
    await file.fillHole(4, 1);
    expect(await file.read(0, 10), name).toHaveLength(5);
    await file.close();
    expect(counts(), name).toEqual(expected);
  }
  expect(await disk.list(folder)).toHaveLength(3);
});

test.each(["datasync", "writeSynced"] as const)("logs a %s that takes more than a second", async (method) => {
  let [nowMs, syncMs] = [0, 0];
  const now = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  onTestFinished(() => now.mockRestore());
  const slowDisk = { open: async () => ({ [method]: async () => void (nowMs += syncMs) }) };
  const warn = vi.fn();
  const disk = measuredDisk(slowDisk as never, "/wal", new NodeStats().log, { ...silentLogger, warn });
  const file = await disk.open("/wal/0.wal", "create");
  for (syncMs of [1000, 1001]) await file[method](new Uint8Array(1), 0);
  expect(warn).toHaveBeenCalledExactlyOnceWith("slow fdatasync", { took: "1.001s", "expected-duration": "1s" });
});
