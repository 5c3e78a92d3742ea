import { utimesSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { rebuildSnapshot } from "#/operator/backup/archive/rebuild-snapshot.ts";
import { segmentKey } from "#/operator/backup/archive/segment-name.ts";
import { findLatestBackup } from "#/operator/backup/operations/find-latest-backup.ts";
import { bytesSource } from "#/operator/backup/store/object-store.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { manifestKey, snapshotKey } from "#/operator/types/backup/backup-layout.ts";
import { formatManifest } from "#/operator/types/backup/manifest.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { uploadResult } from "#/test/support/backup/upload-result.ts";

const CLUSTER = { namespace: "ns", cluster: "x" };

/**
 * Creates a store with one backup for each space-separated `uid/name@hour`. The suffix `!` omits the manifest, and `?`
 * makes the manifest invalid. The suffix `*` denotes a backup that was taken from a member's volume instead of from a
 * running member, `~` one of replaced data, `%` such a one with a higher revision, and `+` one of a later cluster ID. So do `^`, whose revision has jumped,
 * `=`, which has jumped too and records no ancestor, and `<`, whose cluster has descended from the first ID at 02:00.
 */
async function createStore(backupSpecs: string): Promise<VolumeStore> {
  const root = tempFolder();
  const store = new VolumeStore(nodeDisk, root);
  for (const backupSpec of backupSpecs.split(" ").filter((token) => token !== "")) {
    const [, clusterUid = "", backup = "", hour = "", suffix] = /^(\w+)\/([\w-]+)@(\d+)(.?)$/.exec(backupSpec) ?? [];
    const key = snapshotKey({ ...CLUSTER, clusterUid, backup });
    await store.put(key, bytesSource(new Uint8Array(8)));
    const completedAt = `2026-11-01T${hour}:00:00.000Z`;
    utimesSync(join(root, key), new Date(completedAt), new Date(completedAt));
    const identity = {
      key,
      clusterName: "x",
      clusterUID: clusterUid,
      backupName: backup,
      clusterID: /[+^=<]/.test(suffix) ? "feed" : "c0de",
      ...(/[=^%]/.test(suffix) && { revision: 1_000_000_900 }),
      ...(suffix === "=" && { ancestors: [] }),
      ...(suffix === "<" && { ancestors: [{ id: "c0de", until: "2026-11-01T02:00:00Z" }] }),
      ...(/[~%]/.test(suffix) && { replacedData: true }),
      memberID: "1",
    };
    const times = { startedAt: completedAt, completedAt, verifiedAt: completedAt };
    const manifest = formatManifest(
      uploadResult({ ...identity, ...times, endpoint: suffix === "*" ? "file:///data" : "e", hashKV: 1 }),
    );
    if (suffix !== "!")
      await store.put(manifestKey(key), bytesSource(new TextEncoder().encode(suffix === "?" ? "{}" : manifest)));
  }
  return store;
}

test.each([
  ["the newest backup", "u/a@01 u/b@03 u/c@02", undefined, "b"],
  ["the newest backup of a cluster that was restored in place", "u/a@01 u/b@02+", undefined, "b"],
  ["the backup of a cluster that has adopted another's volumes", "u/a@05 v/b@03", undefined, "a"],
  ["the backup of a cluster whose unknown origin was a jump", "u/a@01 v/b@02^", undefined, "b"],
  ["the backup of a cluster that was restored from another", "u/a@01 v/b@03<", undefined, "b"],
  ["the backup of a cluster that descends through another", "u/a@01 v/b@03< w/c@04+", undefined, "c"],
  ["the newest backup of the cluster with the given UID", "u/a@05 v/b@03 v/c@01", "v", "b"],
  ["an older backup if the newest has no manifest", "u/a@01 u/b@02!", undefined, "a"],
  ["an older backup if the newest was taken from a member's volume", "u/a@01 u/b@02*", undefined, "a"],
  ["the final backup of a deleted cluster", "u/a@01 u/x-final-u@02* u/x-final-u-v1@03*", undefined, "x-final-u"],
  ["an older backup if the newest has replaced data", "u/a@01 u/b@02~", undefined, "a"],
  ["no unmarked backup of a recovery", "u/a@01 u/x-recovery-0123abcd-0@02", undefined, "a"],
  ["no such backup of a further member", "u/a@01+ u/x-recovery-0123abcd-1@02", undefined, "a"],
  [
    "no such backup beside one of a volume",
    "u/a@01+ u/x-recovery-0123abcd-0@02 u/x-recovery-0123abcd-v1@03*",
    undefined,
    "a",
  ],
  [
    "a failover's first backup of the new cluster",
    "u/a@01 u/x-recovery-0123abcd-0@02+",
    undefined,
    "x-recovery-0123abcd-0",
  ],
  ["the newest backup although an older one is unreadable", "u/a@02 u/b@01?", undefined, "a"],
  ["a cluster's newest backup although another cluster's backup is unreadable", "u/a@01 v/b@02?", "u", "a"],
])("finds %s", async (_, backupSpecs, clusterUid, name) => {
  const found = await findLatestBackup(await createStore(backupSpecs), { ...CLUSTER, clusterUid }, () => {});
  expect(found.manifest.backupName).toBe(name);
});

test.each([
  [
    "",
    undefined,
    /no backup of EtcdCluster x in namespace ns was found in .*; check namespace, clusterName and the store/,
  ],
  ["u/b@01% u/a@02~", undefined, /only snapshots of replaced data: .* source.snapshot.key to ns\/x\/u\/b\/snapshot.db/],
  ["u/a@01", "w", /with UID w was found in .*; backups exist for the UIDs u: correct clusterUID, or omit it/],
])("explains what to correct if no backup is found", async (backupSpecs, clusterUid, messagePattern) => {
  const store = await createStore(backupSpecs);
  await expect(findLatestBackup(store, { ...CLUSTER, clusterUid }, () => {})).rejects.toMatchObject({
    code: "BackupNotFound",
    message: expect.stringMatching(messagePattern) as string,
  });
});

test.each([
  ["a lost cluster was created again", "u/a@01 v/b@02+"],
  ["it was created again from other data", "u/a@01 v/b@02="],
  ["the new one was restored in place from its own backup", "u/a@01 v/b@02+ v/c@03^"],
  ["the original of a copy is still backed up", "u/a@01 u/b@03 v/c@04<"],
  ["two clusters run on copies of the same volumes", "u/a@01 v/b@02 u/c@03 v/d@04"],
  ["no backup of the lost cluster can be read", "u/a@01? v/b@02+"],
])("fails and lists both clusters if %s", async (_, backupSpecs) => {
  const error = await findLatestBackup(await createStore(backupSpecs), CLUSTER, () => {}).catch((thrown) => thrown);
  expect(error.code).toBe("SeveralClusters");
  for (const uid of ["u", "v"]) expect(error.message).toContain(`source.latest.clusterUID to ${uid} (`);
});

test("names the keys of two external etcds, which have no UID", async () => {
  await expect(findLatestBackup(await createStore("external/a@01 external/b@02+"), CLUSTER, () => {})).rejects.toThrow(
    /source.snapshot.key to ns\/x\/external\/a\/snapshot.db .* source.snapshot.key to ns\/x\/external\/b\//,
  );
});

test.each([
  ["a lost cluster has only backups", "u/a@01 v/b@02+", ["v"], /set fromArchive.clusterUID to u \(/],
  ["only a predecessor has an archive", "u/a@01 v/b@03<", ["u"], /with UID v, has no archive/],
  // The rebuild has chosen v, whose archive has a gap.
  ["one cluster descends from the other", "u/a@01 v/b@03<", ["u", "v"], /lead to revision 950;/],
])("the end of the archive follows the same rule if %s", async (_, backupSpecs, archived, pattern) => {
  const store = await createStore(backupSpecs);
  for (const clusterUid of archived) {
    const span = { first: 940, last: clusterUid === "v" ? 950 : 945, timeMs: 1 };
    await store.put(
      segmentKey({ ...CLUSTER, clusterUid, clusterId: "feed" }, span, "0".repeat(8)),
      bytesSource(Buffer.of(1)),
    );
  }
  await expect(rebuildSnapshot({ store }, CLUSTER, {}, tempFolder())).rejects.toThrow(pattern);
});

test("fails instead of skipping a newer unreadable backup, and names the previous backup in the error", async () => {
  await expect(findLatestBackup(await createStore("u/a@01 u/b@02?"), CLUSTER, () => {})).rejects.toThrow(
    /the latest backup cannot be read: ns\/x\/u\/b\/manifest.json .* set source.snapshot.key to ns\/x\/u\/a\/snapshot.db/,
  );
});

test("every skipped backup is reported", async () => {
  const { skipped } = await findLatestBackup(await createStore("u/a@02 u/b@01? u/c@03!"), CLUSTER, () => {});
  expect(skipped).toEqual([expect.stringContaining("u/b/manifest.json"), "ns/x/u/c/snapshot.db has no manifest"]);
});
