import { chmodSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bytesSource, type ObjectSource, type StoredObject } from "#/operator/backup/store/object-store.ts";
import { ABANDONED_AFTER_MS, VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import type { Disk } from "#/server/lib/ports/disk.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { fileMethods } from "#/server/lib/ports/file-methods.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

async function listObjects(store: VolumeStore, prefix: string): Promise<StoredObject[]> {
  const objects: StoredObject[] = [];
  for await (const { key, size } of store.list(prefix)) objects.push({ key, size });
  return objects;
}

function fixture() {
  const root = tempFolder();
  return { root, store: new VolumeStore(nodeDisk, root) };
}

test("stores, reads ranges of, looks up, lists and deletes objects", async () => {
  const { root, store } = fixture();
  await store.put("ns/x/uid/nightly/snapshot.db", bytesSource(bytes("0123456789")));
  await store.put("ns/x/uid/nightly/manifest.json", bytesSource(bytes("{}")));
  await store.put("ns/y/uid/nightly/manifest.json", bytesSource(bytes("")));
  expect(readFileSync(join(root, "ns/x/uid/nightly/snapshot.db"), "utf8")).toBe("0123456789");
  expect(await store.read("ns/x/uid/nightly/snapshot.db", 3, 4)).toEqual(bytes("3456"));
  expect(await store.head("ns/x/uid/nightly/snapshot.db")).toEqual({ key: "ns/x/uid/nightly/snapshot.db", size: 10 });
  expect(await store.head("ns/x/uid/nightly/other")).toBeUndefined();
  expect((await listObjects(store, "ns/x/")).map(({ key }) => key)).toEqual([
    "ns/x/uid/nightly/manifest.json",
    "ns/x/uid/nightly/snapshot.db",
  ]);
  expect(await listObjects(store, "ns/x/uid/nightly/snap")).toEqual([
    { key: "ns/x/uid/nightly/snapshot.db", size: 10 },
  ]);
  expect(await listObjects(store, "nowhere/at/all")).toEqual([]);
  expect(await listObjects(store, "")).toHaveLength(3);
  await store.delete("ns/x/uid/nightly/snapshot.db");
  await store.delete("ns/x/uid/nightly/snapshot.db");
  expect(await store.head("ns/x/uid/nightly/snapshot.db")).toBeUndefined();
});

test("copies an object larger than the buffer completely", async () => {
  const { store } = fixture();
  const content = new Uint8Array(9 * 1024 * 1024 + 17).map((_, index) => index % 253);
  await store.put("big", bytesSource(content));
  expect(Buffer.from(await store.read("big", 0, content.length)).equals(content)).toBe(true);
});

test("refuses to overwrite an object", async () => {
  const { store } = fixture();
  await store.put("a/b", bytesSource(bytes("first")));
  await expect(store.put("a/b", bytesSource(bytes("second")))).rejects.toMatchObject({ fault: "AlreadyExists" });
  expect(await store.read("a/b", 0, 5)).toEqual(bytes("first"));
});

test("leaves neither an object nor a partial file if the source fails", async () => {
  const { root, store } = fixture();
  const failing: ObjectSource = {
    size: 9 * 1024 * 1024,
    read: (position, length) =>
      position === 0 ? Promise.resolve(new Uint8Array(length)) : Promise.reject(new Error("the source is gone")),
  };
  await expect(store.put("a/b", failing)).rejects.toThrow("the source is gone");
  expect(readdirSync(join(root, "a"))).toEqual([]);
});

test("a partial file from a killed pod is not listed and does not block a new upload", async () => {
  const { root, store } = fixture();
  mkdirSync(join(root, "a"));
  mkdirSync(join(root, "lost+found"), { mode: 0 });
  writeFileSync(join(root, "a/b.part"), "half");
  expect(await listObjects(store, "")).toEqual([]);
  await store.put("a/b", bytesSource(bytes("whole")));
  expect(await listObjects(store, "")).toEqual([{ key: "a/b", size: 5 }]);
  expect(readdirSync(join(root, "a"))).toEqual(["b"]);
  chmodSync(join(root, "lost+found"), 0o700);
});

test("a listing deletes the partial segments that have not changed for a day, and nothing else", async () => {
  const { root, store } = fixture();
  const agesMs = {
    "old.seg.part": ABANDONED_AFTER_MS + 60_000,
    "new.seg.part": ABANDONED_AFTER_MS - 60_000,
    "other.part": 2 * ABANDONED_AFTER_MS,
    "whole.seg": 2 * ABANDONED_AFTER_MS,
  };
  for (const [name, ageMs] of Object.entries(agesMs)) {
    writeFileSync(join(root, name), "");
    utimesSync(join(root, name), new Date(), new Date(Date.now() - ageMs));
  }
  expect(await listObjects(store, "")).toEqual([{ key: "whole.seg", size: 0 }]);
  expect(readdirSync(root).toSorted()).toEqual(["new.seg.part", "other.part", "whole.seg"]);
});

test("syncs the data before the rename, and the folder after it", async () => {
  const { root } = fixture();
  const calls: string[] = [];
  const disk: Disk = {
    ...nodeDisk,
    async open(path, mode) {
      const file = await nodeDisk.open(path, mode);
      const datasync = async (): Promise<void> => {
        calls.push("datasync");
        await file.datasync();
      };
      return {
        ...fileMethods(file),
        datasync,
      };
    },
    async rename(from, to) {
      calls.push("rename");
      await nodeDisk.rename(from, to);
    },
    async syncFolder(path) {
      calls.push(`sync ${path.slice(root.length)}`);
      await nodeDisk.syncFolder(path);
    },
  };
  await new VolumeStore(disk, root).put("a/b", bytesSource(bytes("x")));
  expect(calls).toEqual(["sync ", "datasync", "rename", "sync /a"]);
});

test.each(["../outside", "a/../../outside", "/etc/passwd", "a//b", "", ".", "a/./b"])(
  "rejects the key %o because it is not a path within the volume",
  async (key) => {
    const { store } = fixture();
    const refusal = { fault: "Invalid", message: expect.stringContaining("is not a path within the volume") as string };
    await expect(store.put(key, bytesSource(bytes("x")))).rejects.toMatchObject(refusal);
    await expect(store.read(key, 0, 1)).rejects.toMatchObject(refusal);
    await expect(store.delete(key)).rejects.toMatchObject(refusal);
  },
);

test("reports an unmounted volume and writes nothing at its mount path", async () => {
  const root = join(tempFolder(), "not-there");
  const store = new VolumeStore(nodeDisk, root);
  const refusal = { fault: "Invalid", message: expect.stringContaining("mount the store's PVC") as string };
  await expect(store.put("a", bytesSource(bytes("x")))).rejects.toMatchObject(refusal);
  await expect(store.head("a")).rejects.toMatchObject(refusal);
  await expect(listObjects(store, "")).rejects.toMatchObject(refusal);
  expect(await nodeDisk.exists(root)).toBe(false);
});

test.each([
  ["ENOSPC", "NoSpace", "free up space on the volume"],
  ["EDQUOT", "NoSpace", "free up space on the volume"],
  ["EACCES", "AccessDenied", "give the pod's group write access to the volume, or set .*podSecurityContext.*"],
  ["EROFS", "AccessDenied", "mount the volume read-write"],
  ["EIO", "Unavailable", "the operation will be retried"],
])("the system error %s maps to %s", async (code, fault, advice) => {
  const root = tempFolder();
  const disk: Disk = {
    ...nodeDisk,
    makeFolder: (path) => Promise.reject(new DiskError("make folder", path, Object.assign(new Error(code), { code }))),
  };
  await expect(new VolumeStore(disk, root).put("a/b", bytesSource(bytes("x")))).rejects.toMatchObject({
    fault,
    message: expect.stringMatching(
      new RegExp(`^volume at .*: writing a/b failed \\(.*${code}\\); ${advice}$`),
    ) as string,
  });
});

test("refuses an object that is larger than the free space, before it writes", async () => {
  const store = new VolumeStore(nodeDisk, tempFolder(), () => Promise.resolve(10));
  await expect(store.put("a", bytesSource(new Uint8Array(11)))).rejects.toMatchObject({ fault: "NoSpace" });
  expect(await store.put("a", bytesSource(new Uint8Array(10)))).toEqual({ parts: 1 });
});
