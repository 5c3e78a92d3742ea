import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { manifestKey } from "#/operator/types/backup/backup-layout.ts";
import type { JobErrorCode } from "#/operator/types/jobs/job-error-code.ts";
import { toJobError } from "#/operator/backup/job/job-error.ts";
import type { JobDependencies } from "#/operator/backup/job/job-dependencies.ts";
import { StoreError } from "#/operator/backup/store/object-store.ts";
import { restoreFetch } from "#/operator/backup/restore/restore-fetch.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { decideVolumeAction } from "#/server/member/data-dir/permits/volume-verdict.ts";
import { readVolume } from "#/server/member/data-dir/permits/volume-files.ts";
import type { Disk, DiskFile } from "#/server/lib/ports/disk.ts";
import { fileMethods } from "#/server/lib/ports/file-methods.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { searchStride } from "#/test/support/harness/test-seed.ts";

const goldenSnapshot = Buffer.from(goldenFile("snapshots/keys100.db"));
const key = "ns/x/uid/nightly/snapshot.db";
const member = { name: "y-0", peerUrl: "http://y-0.y-peers.ns.svc:2380" };
const pod = { clusterUid: "new-uid", podName: "y-0", podUid: "p" };

function fixture(content: Buffer | undefined = goldenSnapshot) {
  const [root, data] = [tempFolder(), tempFolder()];
  let opened = 0;
  const put = (name: string, bytes: Buffer | string): void => {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), bytes);
  };
  if (content) put(key, content);
  const restore = (
    dependencies: JobDependencies = testJobDependencies(),
    overrides: { sha256?: string; key?: string; clusterUid?: string } = {},
  ) =>
    restoreFetch({
      open: () => {
        opened++;
        return Promise.resolve(new VolumeStore(nodeDisk, root));
      },
      key,
      dataFolder: data,
      clusterUid: pod.clusterUid,
      member,
      dependencies,
      ...overrides,
    });
  return { root, data, put, restore, opened: () => opened };
}

const expectedMarker = {
  clusterUid: "new-uid",
  key,
  memberName: "y-0",
  sizeBytes: goldenSnapshot.length,
  revision: 14,
  compactRevision: -1,
  hashKV: 1_487_948_429,
};

test("a member that finds a restored volume waits for the operator's permission to start (a Restore permit)", async () => {
  const { root, data, restore } = fixture();
  expect(await restore()).toMatchObject({ kind: "Restored", marker: expectedMarker });
  const contents = await readVolume(nodeDisk, dataFolder(data, undefined));
  expect(contents.restored).toMatchObject({ kind: "present", content: { clusterUid: "new-uid" } });
  expect(decideVolumeAction(pod, contents)).toEqual({
    kind: "wait",
    volume: "Empty",
    message: `the volume was restored from ${key} in volume at ${root}; waiting for a Restore permit`,
  });
  expect(readdirSync(data).toSorted()).toEqual(["member", "restored.json"]);
});

test("a repeated restore returns the first result without opening the store", async () => {
  const { restore, opened } = fixture();
  const first = await restore();
  expect(await restore()).toEqual(first);
  expect(opened()).toBe(1);
});

test("leaves a volume that a member owns unchanged, without opening the store", async () => {
  const { data, restore, opened } = fixture();
  writeFileSync(join(data, "owner.json"), "{}");
  expect(await restore()).toEqual({ kind: "Owned" });
  expect(opened()).toBe(0);
  expect(readdirSync(data)).toEqual(["owner.json"]);
});

test("restores into a volume that contains only lost+found, and into a folder that does not exist yet", async () => {
  const { data, restore } = fixture();
  mkdirSync(join(data, "lost+found"));
  expect(await restore()).toMatchObject({ kind: "Restored" });
  const other = fixture();
  await nodeDisk.remove(other.data);
  expect(await other.restore()).toMatchObject({ kind: "Restored" });
});

interface RefusalCase {
  readonly what: string;
  readonly content?: Buffer | undefined;
  readonly manifest?: string;
  readonly overrides?: { readonly sha256?: string; readonly key?: string };
  readonly dependencies?: Partial<JobDependencies>;
  readonly code: JobErrorCode;
  readonly messagePattern: RegExp;
}

const flipped = Buffer.from(goldenSnapshot);
flipped[30_000]! ^= 1;
const snapshotNamePattern = "ns/x/uid/nightly/snapshot.db in volume at .*";

const refusals: readonly RefusalCase[] = [
  {
    what: "with one byte flipped",
    content: flipped,
    code: "Damaged",
    messagePattern: new RegExp(
      `^${snapshotNamePattern} is corrupt: its hash does not match its content; use another backup$`,
    ),
  },
  {
    what: "that is truncated",
    content: goldenSnapshot.subarray(0, 30_000),
    code: "Damaged",
    messagePattern:
      /is corrupt: it has 30000 bytes and no trailing hash; either it is truncated .*; use another backup$/,
  },
  {
    what: "that is truncated at a page boundary and ends in bytes that resemble a hash",
    content: Buffer.concat([goldenSnapshot.subarray(0, 8192), goldenSnapshot.subarray(-32)]),
    code: "Damaged",
    messagePattern: /is corrupt: its hash does not match its content/,
  },
  {
    what: "without its hash",
    content: goldenSnapshot.subarray(0, -32),
    code: "Damaged",
    messagePattern: /no trailing hash/,
  },
  {
    what: "that does not exist",
    overrides: { key: "ns/x/uid/other/snapshot.db" },
    code: "BackupNotFound",
    messagePattern:
      /^ns\/x\/uid\/other\/snapshot.db does not exist in volume at .*; correct the key, or use another backup$/,
  },
  {
    what: "that is a text file",
    content: Buffer.from("not a database at all\n".repeat(4000)),
    code: "Foreign",
    messagePattern: new RegExp(`^${snapshotNamePattern} is not an etcd or Kvorum snapshot; correct the key$`),
  },
  {
    what: "that is empty",
    content: Buffer.alloc(0),
    code: "Foreign",
    messagePattern: /is not an etcd or Kvorum snapshot/,
  },
  {
    what: "with an unexpected checksum",
    overrides: { sha256: "0".repeat(64) },
    code: "Damaged",
    messagePattern: /is corrupt: its SHA-256 is [0-9a-f]{64}, expected 0{64}; use another backup$/,
  },
  {
    what: "with an invalid manifest",
    manifest: "hello",
    code: "Foreign",
    messagePattern: /manifest.json in volume at .* is not a backup manifest: it is not a JSON object$/,
  },
  {
    what: "from a newer release",
    manifest: '{"formatVersion":3}',
    code: "Foreign",
    messagePattern: /it has formatVersion 3, written by a newer release; restore it with that release$/,
  },
  {
    what: "for which the volume is too small",
    dependencies: { freeBytes: () => Promise.resolve(1_000_000) },
    code: "NoSpace",
    messagePattern:
      /^not enough disk space to restore: 1000000 bytes are free in .*; increase spec.storage.size of the new cluster$/,
  },
];

test.each(refusals)("rejects a snapshot $what, explains why, and leaves the volume unchanged", async (refusal) => {
  const { data, put, restore } = fixture(refusal.content);
  mkdirSync(join(data, "lost+found"));
  if (refusal.manifest !== undefined) put(manifestKey(key), refusal.manifest);
  const error = await restore(testJobDependencies(refusal.dependencies), refusal.overrides).then(
    () => undefined,
    (reason: unknown) => toJobError(reason),
  );
  expect(error?.code).toBe(refusal.code);
  expect(error?.message).toMatch(refusal.messagePattern);
  expect(readdirSync(data)).toEqual(["lost+found"]);
});

function rejectAsUnavailable(): Promise<never> {
  return Promise.reject(new StoreError("Unavailable", "bucket b: nobody listens"));
}

test("leaves the volume unchanged if the store is down", async () => {
  const { data } = fixture();
  const store = Object.assign(new VolumeStore(nodeDisk, data), {
    head: rejectAsUnavailable,
    read: rejectAsUnavailable,
  });
  const restoring = restoreFetch({
    open: () => Promise.resolve(store),
    key,
    dataFolder: data,
    clusterUid: "new-uid",
    member,
    dependencies: testJobDependencies(),
  });
  await expect(restoring).rejects.toThrow("nobody listens");
  expect(readdirSync(data)).toEqual([]);
});

test.each([
  [
    "member data of unknown origin",
    "member",
    /contains member, which was not created by a restore; nothing was changed/,
  ],
  ["an unrelated folder", "photos", /contains photos, which was not created by a restore; nothing was changed/],
])("rejects a volume that contains %s", async (_label, folder, messagePattern) => {
  const { data, restore } = fixture();
  mkdirSync(join(data, folder));
  await expect(restore()).rejects.toMatchObject({
    code: "VolumeOccupied",
    message: expect.stringMatching(messagePattern) as string,
  });
  expect(readdirSync(data)).toEqual([folder]);
});

test("rejects a volume that was restored for another cluster or from another snapshot", async () => {
  const { data, put, restore } = fixture();
  await restore();
  const before = readdirSync(data, { recursive: true });
  put("other.db", goldenSnapshot);
  for (const overrides of [{ clusterUid: "third-uid" }, { key: "other.db" }]) {
    await expect(restore(testJobDependencies(), overrides)).rejects.toMatchObject({
      code: "VolumeOccupied",
      message: expect.stringContaining("was restored from ns/x/uid/nightly/snapshot.db in volume at") as string,
    });
  }
  expect(readdirSync(data, { recursive: true })).toEqual(before);
  writeFileSync(join(data, "restored.json"), "{");
  await expect(restore()).rejects.toMatchObject({ code: "VolumeOccupied" });
});

test("restores again if the restored data disappears before a member takes ownership", async () => {
  const { data, restore } = fixture();
  await restore();
  await nodeDisk.remove(join(data, "member"));
  expect(await restore()).toMatchObject({ kind: "Restored", marker: expectedMarker });
  expect((await readVolume(nodeDisk, dataFolder(data, undefined))).data).toBe("whole");
});

/** Simulates the disk of a process that crashes after `maxChanges` changes. All later changes fail without effect. */
function crashingDisk(maxChanges: number) {
  let changes = 0;
  const hasCrashed = (): boolean => changes >= maxChanges;
  const unlessCrashed = async <T>(change: () => Promise<T>): Promise<T> => {
    if (hasCrashed()) throw new Error("the process is dead");
    changes++;
    return change();
  };
  const disk: Disk = {
    ...nodeDisk,
    async open(path, mode) {
      const file =
        mode === "read" ? await nodeDisk.open(path, mode) : await unlessCrashed(() => nodeDisk.open(path, mode));
      return crashingFile(file, unlessCrashed);
    },
    makeFolder: (path) => unlessCrashed(() => nodeDisk.makeFolder(path)),
    rename: (from, to) => unlessCrashed(() => nodeDisk.rename(from, to)),
    remove: (path) => unlessCrashed(() => nodeDisk.remove(path)),
    syncFolder: (path) => unlessCrashed(() => nodeDisk.syncFolder(path)),
  };
  return { disk, changes: () => changes };
}

function crashingFile(file: DiskFile, unlessCrashed: <T>(change: () => Promise<T>) => Promise<T>): DiskFile {
  return {
    ...fileMethods(file),
    writeSynced: (...args) => unlessCrashed(() => file.writeSynced(...args)),
    write: (...args) => unlessCrashed(() => file.write(...args)),
    datasync: () => unlessCrashed(() => file.datasync()),
    allocate: (size) => unlessCrashed(() => file.allocate(size)),
    truncate: (size) => unlessCrashed(() => file.truncate(size)),
  };
}

test("a single rerun completes a restore that was killed at any disk change, and leaves no stray files", async () => {
  const uninterrupted = crashingDisk(Infinity);
  await fixture().restore(testJobDependencies({ disk: uninterrupted.disk }));
  expect(uninterrupted.changes()).toBeGreaterThan(20);
  for (let maxChanges = 0; maxChanges < uninterrupted.changes(); maxChanges += searchStride()) {
    const { data, restore } = fixture();
    const { disk } = crashingDisk(maxChanges);
    await restore(testJobDependencies({ disk })).catch((error: unknown) => error);
    expect(await restore(), `killed after ${String(maxChanges)} changes`).toMatchObject({
      kind: "Restored",
      marker: expectedMarker,
    });
    const contents = await readVolume(nodeDisk, dataFolder(data, undefined));
    expect(contents).toMatchObject({ restored: { kind: "present" }, data: "whole" });
    const unexpectedFiles = readdirSync(data).filter(
      (entry) => !["member", "restored.json", "restoring.json"].includes(entry),
    );
    expect(unexpectedFiles).toEqual([]);
  }
}, 120_000);
