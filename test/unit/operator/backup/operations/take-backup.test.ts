import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { manifestKey, snapshotKey } from "#/operator/types/backup/backup-layout.ts";
import { buildCatalog } from "#/operator/backup/archive/catalog.ts";
import { listBackups } from "#/operator/backup/operations/list-backups.ts";
import { deleteBackup } from "#/operator/backup/backup-delete-command.ts";
import { parseManifest } from "#/operator/types/backup/manifest.ts";
import type { ObjectStore } from "#/operator/backup/store/object-store.ts";
import { takeBackup } from "#/operator/backup/operations/take-backup.ts";
import { verifyBackup } from "#/operator/backup/operations/verify-backup.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { damagedSnapshotMember, snapshotMember as member } from "#/test/support/backup/snapshot-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const goldenSnapshot = Buffer.from(goldenFile("snapshots/keys100.db"));
const location = { namespace: "ns", cluster: "x", clusterUid: "uid", backup: "nightly" };
const key = snapshotKey(location);

function fixture() {
  const [root, workFolder] = [tempFolder(), tempFolder()];
  return { root, workFolder, store: new VolumeStore(nodeDisk, root), dependencies: testJobDependencies() };
}

function listFiles(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(folder.length + 1))
    .toSorted();
}

test("stores the snapshot exactly as the member sent it, with a manifest that describes it", async () => {
  const { root, workFolder, store, dependencies } = fixture();
  const { source } = await member();
  const manifest = await takeBackup({ location, endpoints: [source], store, workFolder, dependencies });
  expect(manifest).toEqual({
    formatVersion: 1,
    namespace: "ns",
    clusterName: "x",
    clusterUID: "uid",
    backupName: "nightly",
    clusterID: "9",
    memberID: "2",
    endpoint: source.endpoint,
    revision: 14,
    compactRevision: -1,
    hashKV: 1_487_948_429,
    statusHash: 2_582_079_480,
    authRevision: 1,
    raftTerm: expect.any(Number) as number,
    raftIndex: expect.any(Number) as number,
    storageVersion: "3.6.0",
    etcdVersion: "3.6.16",
    serverVersion: "",
    key,
    sizeBytes: goldenSnapshot.length,
    sha256: expect.stringMatching(/^[0-9a-f]{64}$/) as string,
    parts: 1,
    startedAt: "2026-01-02T03:04:00.000Z",
    completedAt: "2026-01-02T03:04:01.000Z",
    verifiedAt: "2026-01-02T03:04:02.000Z",
  });
  expect(readFileSync(join(root, key)).equals(goldenSnapshot)).toBe(true);
  expect(parseManifest(readFileSync(join(root, manifestKey(key)), "utf8"))).toEqual({ kind: "Manifest", manifest });
  expect(listFiles(workFolder)).toEqual([]);
});

test("rerunning a completed Job contacts no member and changes nothing", async () => {
  const { root, workFolder, store, dependencies } = fixture();
  const fake = await member();
  const options = { location, endpoints: [fake.source], store, workFolder, dependencies };
  const first = await takeBackup(options);
  const calls = fake.calls.length;
  writeFileSync(join(root, key), "changed behind its back");
  expect(await takeBackup(options)).toEqual(first);
  expect(fake.calls.length).toBe(calls);
  expect(readFileSync(join(root, key), "utf8")).toBe("changed behind its back");
});

test("neither reuses nor modifies a backup that another EtcdBackup with the same name stored", async () => {
  const { root, workFolder, store, dependencies } = fixture();
  const { source } = await member();
  const options = { location, endpoints: [source], store, workFolder, dependencies };
  const first = await takeBackup({ ...options, backupUid: "first" });
  expect(await takeBackup({ ...options, backupUid: "first" })).toEqual(first);
  const stored = readFileSync(join(root, manifestKey(key)), "utf8");
  await expect(takeBackup({ ...options, backupUid: "second" })).rejects.toMatchObject({
    code: "BackupExists",
    message: expect.stringContaining("create an EtcdBackup with another name") as string,
  });
  expect(readFileSync(join(root, manifestKey(key)), "utf8")).toBe(stored);
});

test("replaces a snapshot that a killed Job left without a manifest", async () => {
  const { root, workFolder, store, dependencies } = fixture();
  mkdirSync(dirname(join(root, key)), { recursive: true });
  writeFileSync(join(root, key), "left by a killed Job");
  const { source } = await member();
  await takeBackup({ location, endpoints: [source], store, workFolder, dependencies });
  expect(readFileSync(join(root, key)).equals(goldenSnapshot)).toBe(true);
});

test("tries the next member if the preferred one disconnects or sends damaged data", async () => {
  const { root, workFolder, store, dependencies } = fixture();
  const flipped = Buffer.from(goldenSnapshot);
  flipped[20_000]! ^= 1;
  const members = [
    await member(goldenSnapshot, true, 4n),
    await member(flipped, false, 3n),
    await member(goldenSnapshot, false, 2n),
  ];
  const endpoints = members.map(({ source }) => source);
  const manifest = await takeBackup({ location, endpoints, store, workFolder, dependencies });
  expect(manifest.memberID).toBe("2");
  expect(members.map(({ calls }) => calls.includes("Snapshot"))).toEqual([true, true, true]);
  expect(readFileSync(join(root, key)).equals(goldenSnapshot)).toBe(true);
});

test("uses another member if the preferred one refuses the snapshot as unavailable", async () => {
  const { workFolder, store, dependencies } = fixture();
  const members = [await member(Buffer.alloc(0), true, 3n), await member(goldenSnapshot, false, 2n)];
  const endpoints = members.map(({ source }) => source);
  const manifest = await takeBackup({ location, endpoints, store, workFolder, dependencies });
  expect(manifest.memberID).toBe("2");
  expect(members.map(({ calls }) => calls.filter((call) => call === "Snapshot").length)).toEqual([1, 1]);
  // A member refuses only a client that has announced that it tries another.
  expect(members[0]!.snapshotMetadata).toMatchObject([{ "kvorum-redirect": "true" }]);
  // The backup waits for the last member, so that it succeeds if every disk is slow.
  expect(members[1]!.snapshotMetadata[0]).not.toHaveProperty("kvorum-redirect");
});

test.each([
  ["succeeds", false, "1"],
  ["fails", true, "NoHealthyMember"],
])("asks no damaged follower for a snapshot if that of the intact leader %s", async (_, failsAtEnd, outcome) => {
  const { workFolder, store, dependencies } = fixture();
  const leader = await member(goldenSnapshot, failsAtEnd, 1n);
  const members = [leader, await damagedSnapshotMember(2n), await damagedSnapshotMember(3n)];
  const endpoints = members.map(({ source }) => source);
  const result = await takeBackup({ location, endpoints, store, workFolder, dependencies }).then(
    ({ memberID, note }) => note ?? memberID,
    ({ code }) => code,
  );
  expect(result).toBe(outcome);
  expect(members.map(({ calls }) => calls.includes("Snapshot"))).toEqual([true, false, false]);
});

test("uses a damaged member if no other is healthy, and notes that in the manifest", async () => {
  const { workFolder, store, dependencies } = fixture();
  const { source } = await damagedSnapshotMember(1n);
  const { note } = await takeBackup({ location, endpoints: [source], store, workFolder, dependencies });
  expect(note).toContain("has damaged data");
});

test("stores nothing if no member can send a complete snapshot", async () => {
  const { root, workFolder, store, dependencies } = fixture();
  const members = [await member(goldenSnapshot, true), await member(goldenSnapshot.subarray(0, 30_000), false)];
  const backupPromise = takeBackup({
    location,
    endpoints: members.map(({ source }) => source),
    store,
    workFolder,
    dependencies,
  });
  await expect(backupPromise).rejects.toMatchObject({
    code: "NoHealthyMember",
    message: expect.stringMatching(/was interrupted after 53280 bytes.*; .*it is truncated at 30000 bytes/) as string,
  });
  expect([listFiles(root), listFiles(workFolder)]).toEqual([[], []]);
});

test("does not store a snapshot that has a valid hash but corrupt pages", async () => {
  const { root, workFolder, store, dependencies } = fixture();
  const { createHash } = await import("node:crypto");
  const database = Buffer.from(goldenSnapshot.subarray(0, -32));
  database.fill(0, 8192, 24_576);
  const { source } = await member(Buffer.concat([database, createHash("sha256").update(database).digest()]));
  await expect(takeBackup({ location, endpoints: [source], store, workFolder, dependencies })).rejects.toMatchObject({
    code: "NoHealthyMember",
    message: expect.stringContaining("is corrupt: ") as string,
  });
  expect(listFiles(root)).toEqual([]);
});

test("writes no manifest if the store returns different bytes than were uploaded", async () => {
  const { root, workFolder, dependencies } = fixture();
  const inner = new VolumeStore(nodeDisk, root);
  const store: ObjectStore = {
    description: "a bad disk",
    put: (...args) => inner.put(...args),
    head: (object) => inner.head(object),
    list: (prefix) => inner.list(prefix),
    delete: (object) => inner.delete(object),
    close: () => inner.close(),
    async read(object, position, length) {
      const bytes = await inner.read(object, position, length);
      bytes[100]! ^= 1;
      return bytes;
    },
  };
  const { source } = await member();
  await expect(takeBackup({ location, endpoints: [source], store, workFolder, dependencies })).rejects.toMatchObject({
    code: "Damaged",
    message: expect.stringMatching(
      /^ns\/x\/uid\/nightly\/snapshot.db in a bad disk is corrupt: its SHA-256 is/,
    ) as string,
  });
  expect(listFiles(root)).toEqual([key]);
  expect(listFiles(workFolder)).toEqual([]);
});

test("refuses to back up members that have an unexpected cluster ID", async () => {
  const { root, workFolder, store, dependencies } = fixture();
  const { source } = await member();
  const options = { location, endpoints: [source], store, workFolder, dependencies };
  await expect(takeBackup({ ...options, clusterId: "8" })).rejects.toMatchObject({
    code: "Foreign",
    message: expect.stringContaining("the members belong to cluster 9, expected 8") as string,
  });
  expect(listFiles(root)).toEqual([]);
  await takeBackup({ ...options, clusterId: "9" });
});

test("fails before requesting a snapshot if the pod has too little free space", async () => {
  const { root, workFolder, store } = fixture();
  const fake = await member();
  const dependencies = testJobDependencies({ freeBytes: () => Promise.resolve(1000) });
  await expect(
    takeBackup({ location, endpoints: [fake.source], store, workFolder, dependencies }),
  ).rejects.toMatchObject({
    code: "NoSpace",
    message: expect.stringContaining("1000 bytes are free") as string,
  });
  expect(fake.calls).not.toContain("Snapshot");
  expect(listFiles(root)).toEqual([]);
});

async function storedBackup() {
  const { root, workFolder, store, dependencies } = fixture();
  const { source } = await member();
  const manifest = await takeBackup({ location, endpoints: [source], store, workFolder, dependencies });
  return { root, workFolder, store, dependencies, manifest };
}

test("verifies an intact backup, with or without its manifest", async () => {
  const { root, workFolder, store, dependencies, manifest } = await storedBackup();
  const { sha256, revision } = manifest;
  const options = { store, key, workFolder, dependencies };
  expect(await verifyBackup(options)).toMatchObject({ sha256, summary: { revision }, manifest });
  expect(await verifyBackup({ ...options, sha256 })).toMatchObject({ sha256, manifest });
  await nodeDisk.remove(join(root, manifestKey(key)));
  expect(await verifyBackup(options)).toMatchObject({ sha256, summary: { revision }, manifest: undefined });
  expect(listFiles(workFolder)).toEqual([]);
});

test.each([
  ["a flipped byte", (bytes: Buffer) => (bytes[9000]! ^= 1), "Damaged", "its SHA-256 is"],
  ["a truncated snapshot", undefined, "Damaged", "its SHA-256 is"],
] as const)("verification fails for a backup with %s", async (_label, damage, code, reason) => {
  const { root, workFolder, store, dependencies } = await storedBackup();
  const bytes = Buffer.from(goldenSnapshot);
  damage?.(bytes);
  writeFileSync(join(root, key), damage ? bytes : bytes.subarray(0, 40_000));
  await expect(verifyBackup({ store, key, workFolder, dependencies })).rejects.toMatchObject({
    code,
    message: expect.stringContaining(reason) as string,
  });
  expect(listFiles(workFolder)).toEqual([]);
});

test("verification fails if the manifest does not match the snapshot", async () => {
  const { root, workFolder, store, dependencies, manifest } = await storedBackup();
  for (const [name, value, fact] of [
    ["hashKV", 1, "hashKv"],
    ["revision", 15, "revision"],
    ["raftTerm", 99, "raftTerm"],
  ] as const) {
    writeFileSync(join(root, manifestKey(key)), JSON.stringify({ ...manifest, [name]: value }));
    await expect(verifyBackup({ store, key, workFolder, dependencies })).rejects.toMatchObject({
      code: "Damaged",
      message: expect.stringContaining(`its ${fact} is ${String(manifest[name])}, expected ${String(value)}`) as string,
    });
  }
});

test.each([
  [
    "does not exist",
    async (root: string) => nodeDisk.remove(join(root, key)),
    {},
    "BackupNotFound",
    "snapshot.db does not exist in",
  ],
  [
    "has an invalid manifest",
    async (root: string) => writeFileSync(join(root, manifestKey(key)), "{}"),
    {},
    "Foreign",
    "is not a backup manifest",
  ],
  [
    "does not have the requested checksum",
    async () => undefined,
    { sha256: "0".repeat(64) },
    "Foreign",
    "is a different backup",
  ],
] as const)("verification fails for a backup that %s", async (_label, change, extraOptions, code, reason) => {
  const { root, workFolder, store, dependencies } = await storedBackup();
  await change(root);
  await expect(verifyBackup({ store, key, workFolder, dependencies, ...extraOptions })).rejects.toMatchObject({
    code,
    message: expect.stringContaining(reason) as string,
  });
});

test("deletion removes the manifest first and is idempotent", async () => {
  const { root, store } = await storedBackup();
  const deleted: string[] = [];
  const recordingStore = Object.assign(Object.create(store) as ObjectStore, {
    delete: (object: string) => {
      deleted.push(object);
      return store.delete(object);
    },
  });
  await deleteBackup(recordingStore, key);
  await deleteBackup(recordingStore, key);
  expect(deleted.slice(0, 2)).toEqual([manifestKey(key), key]);
  expect(listFiles(root)).toEqual([]);
});

test("a snapshot of replaced data says so in its manifest, and is no base for the archive", async () => {
  const { workFolder, store, dependencies } = fixture();
  const options = { endpoints: [(await member()).source], store, workFolder, dependencies };
  await takeBackup({ ...options, location });
  await takeBackup({ ...options, location: { ...location, backup: "replaced" }, isReplacedData: true });
  const backups = await listBackups(store, "ns/x/");
  expect(backups.filter(({ content }) => content.replacedData).map((backup) => backup.location.backup)).toEqual([
    "replaced",
  ]);
  const { bases } = buildCatalog({ timeline: { clusterUid: "uid", clusterId: "9" }, segments: [] }, backups);
  expect(bases.map(({ backupName }) => backupName)).toEqual(["nightly"]);
});
