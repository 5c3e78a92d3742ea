import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

test("writes many buffers at an offset in one call and reads them back", async () => {
  const file = await nodeDisk.open(join(tempFolder(), "f"), "create");
  await file.write([bytes(1, 2), bytes(), bytes(3)], 4);
  expect(await file.read(0, 100)).toEqual(bytes(0, 0, 0, 0, 1, 2, 3));
  expect(await file.read(5, 1)).toEqual(bytes(2));
  const buffers = Array.from({ length: 3000 }, (_, i) => bytes(i & 255));
  await file.write(buffers, 0);
  expect(await file.read(0, 5000)).toEqual(Uint8Array.from(buffers, (buffer) => buffer[0]!));
  await file.close();
});

test("allocation extends a file with zeros and preserves its contents", async () => {
  const file = await nodeDisk.open(join(tempFolder(), "f"), "create");
  await file.write([bytes(7)], 0);
  await file.allocate(3_000_000);
  expect(await file.size()).toBe(3_000_000);
  expect(await file.read(0, 3)).toEqual(bytes(7, 0, 0));
  await file.truncate(1);
  expect(await file.size()).toBe(1);
  await file.datasync();
  await file.close();
});

test("each open mode enforces whether the file must already exist", async () => {
  const path = join(tempFolder(), "f");
  await expect(nodeDisk.open(path, "read")).rejects.toMatchObject({ name: "DiskError", code: "ENOENT", path });
  await expect(nodeDisk.open(path, "existing")).rejects.toThrow(DiskError);
  await (await nodeDisk.open(path, "write")).close();
  await (await nodeDisk.open(path, "write")).close();
  await expect(nodeDisk.open(path, "create")).rejects.toMatchObject({ code: "EEXIST", operation: "open" });
});

test("reports why a folder cannot be created", async () => {
  const folder = tempFolder();
  symlinkSync("/nowhere/volume", join(folder, "link"));
  for (const path of ["link", "link/a/b"]) {
    await expect(nodeDisk.makeFolder(join(folder, path))).rejects.toThrow(
      `create directory ${folder}/link: it is a symbolic link to /nowhere/volume, which does not exist`,
    );
  }
  await (await nodeDisk.open(join(folder, "file"), "create")).close();
  await expect(nodeDisk.makeFolder(join(folder, "file/a"))).rejects.toMatchObject({ code: "ENOTDIR" });
});

test("lists entries in sorted order, and renames and removes folders with their contents", async () => {
  const folder = tempFolder();
  await nodeDisk.makeFolder(join(folder, "a/b"));
  await (await nodeDisk.open(join(folder, "a/C"), "create")).close();
  await nodeDisk.syncFolder(join(folder, "a"));
  expect(await nodeDisk.list(join(folder, "a"))).toEqual(["C", "b"]);
  await nodeDisk.rename(join(folder, "a"), join(folder, "c"));
  expect(await nodeDisk.exists(join(folder, "a"))).toBe(false);
  expect(await nodeDisk.exists(join(folder, "c/C"))).toBe(true);
  await nodeDisk.remove(join(folder, "c"));
  await nodeDisk.remove(join(folder, "c"));
  await expect(nodeDisk.list(join(folder, "c"))).rejects.toThrow(/^list .*\/c: ENOENT/);
});

test("a lock is refused to a second process and to a second caller until it is released", async () => {
  const path = join(tempFolder(), "lock");
  const lock = await nodeDisk.lock(path);
  expect(lockInAnotherProcess(path)).toMatch(/^DiskError lock .*held by another process/);
  await expect(nodeDisk.lock(path)).rejects.toThrow("held by another process");
  await expect(nodeDisk.lock(path)).rejects.toMatchObject({ code: "ELOCKED" });
  await lock.release();
  expect(lockInAnotherProcess(path)).toBe("locked");
});

test("a lock is released when its process is killed", async () => {
  const path = join(tempFolder(), "lock");
  expect(lockInAnotherProcess(path, "process.kill(process.pid, 'SIGKILL')")).toBe("locked");
  await (await nodeDisk.lock(path)).release();
});

function lockInAnotherProcess(path: string, afterLock = ""): string {
  const module = join(import.meta.dirname, "../../../../../server/storage/disk/node-disk.ts");
  const script = `
    import { writeSync } from "node:fs";
    import { nodeDisk } from ${JSON.stringify(module)};
    nodeDisk.lock(${JSON.stringify(path)}).then(
      () => { writeSync(1, "locked"); ${afterLock}; },
      (error) => writeSync(1, error.name + " " + error.message));`;
  const run = spawnSync(process.execPath, ["--input-type=module", "-e", script], { encoding: "utf8" });
  expect(run.stderr).toBe("");
  return run.stdout;
}

test("a synced write goes to the opened file even after a rename, and leaks no file descriptor", async () => {
  const folder = tempFolder();
  const descriptors = readdirSync("/dev/fd").length;
  const file = await nodeDisk.open(join(folder, "f"), "create");
  await nodeDisk.rename(join(folder, "f"), join(folder, "g"));
  writeFileSync(join(folder, "f"), "");
  await file.writeSynced(bytes(1, 2, 3).subarray(1), 1);
  await file.close();
  expect([[...readFileSync(join(folder, "f"))], [...readFileSync(join(folder, "g"))]]).toEqual([[], [0, 2, 3]]);
  expect(readdirSync("/dev/fd")).toHaveLength(descriptors);
});
