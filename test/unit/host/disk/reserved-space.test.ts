import { existsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { nodeDisk } from "../../../../server/host/disk/node-disk.ts";
import {
  noSpaceError,
  RESERVED_BYTES,
  diskWithReserve,
  ReservedSpace,
} from "../../../../server/host/disk/reserved-space.ts";
import type { Disk } from "../../../../server/ports/disk.ts";
import { DiskError } from "../../../../server/ports/disk-error.ts";
import type { Logger } from "../../../../server/ports/logger.ts";
import { tempFolder } from "../../../support/temp-folder.ts";

const logger: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** A disk on which nothing has room as long as a file is there. */
function fullWhile(isFull: (path: string) => boolean): Disk {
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

test("the log takes the room that was kept for it once the disk is full, and fails when that is used up", async () => {
  const folder = tempFolder();
  const path = join(folder, "spare");
  const spare = new ReservedSpace(nodeDisk, [folder], logger);
  expect(await spare.ensureReserved()).toBe(true);
  expect(statSync(path).size).toBe(RESERVED_BYTES);

  const segment = await diskWithReserve(
    fullWhile(() => existsSync(path)),
    spare,
  ).open(join(folder, "0.wal"), "create");
  await segment.write([new Uint8Array(100)], 0);
  expect([existsSync(path), await segment.size()]).toEqual([false, 100]);
  await segment.close();

  const last = await diskWithReserve(
    fullWhile(() => true),
    spare,
  ).open(join(folder, "1.wal"), "create");
  await expect(last.write([new Uint8Array(100)], 0)).rejects.toMatchObject({ isFull: true });
  await last.close();
  expect(await spare.ensureReserved(), "it is held again once there is room").toBe(true);
});

test("a disk that fills up while the room is taken gets back what was taken; another volume's room can still be released", async () => {
  const [roomy, full] = [join(tempFolder(), "spare"), join(tempFolder(), "spare")];
  const disk = fullWhile((path) => path === full && statSync(path).size > 0);
  const spare = new ReservedSpace(disk, [dirname(roomy), dirname(full)], logger);
  expect(await spare.ensureReserved()).toBe(false);
  expect([existsSync(roomy), existsSync(full)]).toEqual([true, false]);
  await spare.release();
  expect(existsSync(roomy)).toBe(false);
});

test("the log goes on when the store has met the full disk a moment before it, and releases the room", async () => {
  const folder = tempFolder();
  const slow: Disk = { ...nodeDisk, remove: (path) => sleep(20).then(() => nodeDisk.remove(path)) };
  const spare = new ReservedSpace(slow, [folder], logger);
  await spare.ensureReserved();
  const disk = fullWhile(() => existsSync(join(folder, "spare")));
  const segment = await diskWithReserve(disk, spare).open(join(folder, "0.wal"), "create");
  await Promise.all([spare.release(), segment.write([new Uint8Array(100)], 0)]);
  expect(await segment.size()).toBe(100);
  await segment.close();
});
