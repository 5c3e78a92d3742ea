import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, test } from "vitest";
import type { JobDependencies } from "#/operator/backup/job/job-dependencies.ts";
import { prepareReplacement } from "#/operator/backup/restore/prepare-replacement.ts";
import { restoreFetch } from "#/operator/backup/restore/restore-fetch.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import type { OwnerFile } from "#/server/member/data-dir/permits/owner-file.ts";
import type { Permit } from "#/server/member/data-dir/permits/permit.ts";
import { validatePermit } from "#/server/member/data-dir/permits/validate-permit.ts";
import { permittedMember } from "#/server/member/data-dir/permits/permitted-member.ts";
import { replaceData } from "#/server/member/data-dir/restore/replacement.ts";
import { readVolume, writeOwnerFile } from "#/server/member/data-dir/permits/volume-files.ts";
import { decideVolumeAction } from "#/server/member/data-dir/permits/volume-verdict.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const KEY = "snapshot.db";
/** The ID of the cluster's next incarnation, which is its data after an in-place restore. */
const INCARNATION = "uid.restore";
const MEMBER = { name: "x-0", peerUrl: "http://x-0.x-peers.ns.svc:2380" };
const NOW_MS = Date.UTC(2026, 0, 1);

let store: string;
beforeEach(() => {
  store = tempFolder();
  writeFileSync(join(store, KEY), goldenFile("snapshots/keys100.db"));
});

const optionsFor = (data: string, clusterUid: string, dependencies: JobDependencies, key = KEY) => ({
  open: () => Promise.resolve(new VolumeStore(nodeDisk, store)),
  key,
  dataFolder: data,
  clusterUid,
  member: MEMBER,
  dependencies,
});

/** Restores the snapshot next to the member's current data. This copy is the replacement. */
const prepare = (data: string, dependencies = testJobDependencies(), incarnation = INCARNATION, key = KEY) =>
  prepareReplacement(optionsFor(data, incarnation, dependencies, key));

const podIdentity = (clusterUid: string) => ({ clusterUid, podName: "x-0", podUid: "p", peerUrl: MEMBER.peerUrl });

/** Returns a permit, which is the operator's permission for a pod to start a member on its volume. */
function permitFor(clusterUid: string, mode: "New" | "Restore" = "Restore"): Permit {
  return {
    mode,
    clusterUid,
    podName: "x-0",
    podUid: "p",
    initialCluster: [{ name: "x-0", peerUrls: [MEMBER.peerUrl] }],
    token: clusterUid,
    issuedAt: new Date(NOW_MS).toISOString(),
  };
}

/** Writes the owner file of a started member of the given cluster. */
async function markStarted(data: string, clusterUid: string): Promise<void> {
  const permit = permitFor(clusterUid);
  const owner: OwnerFile = { state: "started", permit, member: permittedMember(permit) };
  await writeOwnerFile(nodeDisk, dataFolder(data, undefined), owner);
}

/** Creates the volume of a member that has already run. Its data is at the snapshot's original revision, 14. */
async function createUsedVolume(): Promise<string> {
  const data = tempFolder();
  await restoreFetch(optionsFor(data, "uid", testJobDependencies()));
  await markStarted(data, "uid");
  mkdirSync(join(data, "lost+found"));
  return data;
}

test("prepares the replacement next to the member's data, which the member keeps until it gets a Restore permit", async () => {
  const data = await createUsedVolume();
  const restored = { kind: "Restored", marker: { clusterUid: INCARNATION, revision: 1_000_000_014 } };
  expect(await prepare(data)).toMatchObject(restored);
  expect(await prepare(data)).toMatchObject(restored);
  const contents = await readVolume(nodeDisk, dataFolder(data, undefined));
  expect(decideVolumeAction(podIdentity("uid"), contents)).toMatchObject({ kind: "serve" });
  expect(decideVolumeAction(podIdentity(INCARNATION), contents)).toMatchObject({ volume: "Empty" });
  expect(decideVolumeAction(podIdentity("uid.other"), contents)).toMatchObject({ volume: "Foreign" });
  expect(validatePermit(permitFor(INCARNATION), podIdentity(INCARNATION), contents, NOW_MS)).toBeUndefined();
  const newPermitProblem = validatePermit(permitFor(INCARNATION, "New"), podIdentity(INCARNATION), contents, NOW_MS);
  expect(newPermitProblem).toContain("which a New permit would discard");
});

test("does not prepare the replacement again after it has replaced the member's data", async () => {
  const data = await createUsedVolume();
  await prepare(data);
  await replaceData(nodeDisk, dataFolder(data, undefined), { keepsFormer: true });
  expect(readdirSync(data).toSorted()).toEqual(["former", "lost+found", "member", "restored.json"]);
  expect(await prepare(data)).toMatchObject({ kind: "Restored", marker: { clusterUid: INCARNATION } });
  await markStarted(data, INCARNATION);
  expect(await prepare(data)).toEqual({ kind: "Owned" });
});

test("revisions continue above those of the replaced data, regardless of the backup's age", async () => {
  const data = await createUsedVolume();
  await prepare(data);
  await replaceData(nodeDisk, dataFolder(data, undefined), { keepsFormer: true });
  await markStarted(data, INCARNATION);
  expect(await prepare(data, testJobDependencies(), "uid.second")).toMatchObject({
    marker: { revision: 2_000_000_014 },
  });
});

test("discards data that was prepared for another restore", async () => {
  const data = await createUsedVolume();
  await prepare(data);
  expect(await prepare(data, testJobDependencies(), "uid.second")).toMatchObject({
    marker: { clusterUid: "uid.second" },
  });
  const { preparedRestore } = await readVolume(nodeDisk, dataFolder(data, undefined));
  expect(preparedRestore).toMatchObject({ clusterUid: "uid.second" });
});

test("also prepares an empty volume, because the member's disk may have been lost", async () => {
  const data = tempFolder();
  expect(await prepare(data)).toMatchObject({ marker: { revision: 1_000_000_014 } });
  const contents = await readVolume(nodeDisk, dataFolder(data, undefined));
  expect(validatePermit(permitFor(INCARNATION), podIdentity(INCARNATION), contents, NOW_MS)).toBeUndefined();
});

describe("a failed preparation", () => {
  test.each([
    [
      "leaves the volume usable by its current member if the backup does not exist",
      "BackupNotFound",
      testJobDependencies(),
      "other.db",
    ],
    [
      "leaves the volume usable by its current member if there is too little free space",
      "NoSpace",
      { ...testJobDependencies(), freeBytes: async () => 1000 },
      KEY,
    ],
  ])("%s", async (_, code, dependencies, key) => {
    const data = await createUsedVolume();
    await expect(prepare(data, dependencies, INCARNATION, key)).rejects.toMatchObject({ code });
    const contents = await readVolume(nodeDisk, dataFolder(data, undefined));
    expect(decideVolumeAction(podIdentity("uid"), contents)).toMatchObject({ kind: "serve" });
    expect(contents.preparedRestore).toBeUndefined();
  });
});
