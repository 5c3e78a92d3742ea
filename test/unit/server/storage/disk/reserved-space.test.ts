import { existsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { RESERVED_BYTES, diskWithReserve, ReservedSpace } from "#/server/storage/disk/reserved-space.ts";
import type { Disk } from "#/server/lib/ports/disk.ts";
import { DiskError, noSpaceError } from "#/server/lib/ports/disk-error.ts";
import type { Logger } from "#/server/lib/ports/logger.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const logger: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Returns a disk on which writes fail for lack of space while `isFull` returns true. */
function diskFullWhile(isFull: (path: string) => boolean): Disk {
  return {
    ...nodeDisk,
    open: async (path, mode) => {
      const file = await nodeDisk.open(path, mode);
      const write = file.write.bind(file);
      return Object.assign(file, {
        write: (buffers: readonly Uint8Array[], position: number) =>
          isFull(path) ? Promise.reject(new DiskError("write", path, noSpaceError())) : write(buffers, position),
      });
    },
  };
}

test("the WAL uses the reserved space when the disk is full, and fails once the reserve is used up", async () => {
  const folder = tempFolder();
  const path = join(folder, "spare");
  const reserve = new ReservedSpace(nodeDisk, [folder], logger);
  expect(await reserve.ensureReserved()).toBe(true);
  expect(statSync(path).size).toBe(RESERVED_BYTES);

  const segment = await diskWithReserve(
    diskFullWhile(() => existsSync(path)),
    reserve,
  ).open(join(folder, "0.wal"), "create");
  await segment.write([new Uint8Array(100)], 0);
  expect([existsSync(path), await segment.size()]).toEqual([false, 100]);
  await segment.close();

  const secondSegment = await diskWithReserve(
    diskFullWhile(() => true),
    reserve,
  ).open(join(folder, "1.wal"), "create");
  await expect(secondSegment.write([new Uint8Array(100)], 0)).rejects.toMatchObject({ isFull: true });
  await secondSegment.close();
  expect(await reserve.ensureReserved(), "the space is reserved again once it is available").toBe(true);
});

test("removes a partial reservation if the disk fills up, and can still release another disk's reservation", async () => {
  const [withSpace, full] = [join(tempFolder(), "spare"), join(tempFolder(), "spare")];
  const disk = diskFullWhile((path) => path === full && statSync(path).size > 0);
  const reserve = new ReservedSpace(disk, [dirname(withSpace), dirname(full)], logger);
  expect(await reserve.ensureReserved()).toBe(false);
  expect([existsSync(withSpace), existsSync(full)]).toEqual([true, false]);
  await reserve.release();
  expect(existsSync(withSpace)).toBe(false);
});

test("a WAL write succeeds while the reserve is being released, as happens if the store finds the disk full first", async () => {
  const folder = tempFolder();
  const slowDisk: Disk = { ...nodeDisk, remove: (path) => sleep(20).then(() => nodeDisk.remove(path)) };
  const reserve = new ReservedSpace(slowDisk, [folder], logger);
  await reserve.ensureReserved();
  const disk = diskFullWhile(() => existsSync(join(folder, "spare")));
  const segment = await diskWithReserve(disk, reserve).open(join(folder, "0.wal"), "create");
  await Promise.all([reserve.release(), segment.write([new Uint8Array(100)], 0)]);
  expect(await segment.size()).toBe(100);
  await segment.close();
});
