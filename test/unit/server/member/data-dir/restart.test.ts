import { expect, test } from "vitest";
import { bucketKey, PRIVATE_BUCKET, PRIVATE_ROWS } from "#/server/storage/backend/buckets.ts";
import { uint64Bytes } from "#/server/storage/backend/uint64.ts";
import { storeFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { EMPTY_ORIGIN } from "#/server/member/data-dir/safeguards/data-origin.ts";
import {
  readLogIdentity,
  readStoreIdentity,
  writeLogIdentity,
} from "#/server/member/data-dir/safeguards/identity-marker.ts";
import { hasStoredMembership } from "#/server/member/data-dir/safeguards/inspect-data.ts";
import { surveyWal } from "#/server/member/data-dir/wal-survey.ts";
import { damageOf } from "#/server/lib/ports/damage-error.ts";
import { DAMAGE_ADVICE, WAL_DAMAGE_ADVICE } from "#/server/lib/ports/disk-error.ts";
import { WireError } from "#/server/lib/proto/wire-error.ts";
import { AuditedHost, FAILURE } from "./audited-host.ts";
import { puts } from "./conversion/conversion-host.ts";

const SEGMENT = "/wal/0000000000000000-0000000000000000.wal";

async function startedHost(use?) {
  const host = new AuditedHost();
  await host.start({}, use);
  return host;
}

/** Returns a host whose first start ended with a WAL and a store, but before its first entry. */
async function hostWithEmptyWal() {
  const host = new AuditedHost();
  host.failsAt = (await startedHost()).calls.findIndex((call) =>
    call.startsWith("openStore /data/member/snap/db/store-0"),
  );
  await expect(host.start()).rejects.toThrow(FAILURE);
  return host.copy();
}

test("a damaged WAL is reported with its own place and remedy", async () => {
  const host = await startedHost();
  await writeDurableFile(host.disk, SEGMENT, "");
  const error = await host.start().catch((thrown) => thrown);
  expect(damageOf(error)).toEqual({ file: "/wal", reason: "the member metadata is missing at offset 0" });
  expect(error.message).toContain(WAL_DAMAGE_ADVICE);
});

test("a WAL with a damaged record counts as used, so that no peer is asked for the members", async () => {
  const { disk, folder } = await startedHost();
  await (await disk.open(SEGMENT, "existing")).write([Buffer.from("damage")], 40);
  expect(await hasStoredMembership(disk, folder)).toBe(true);
});

test("an undecodable store is reported as damage of the member's folder, with the remedy for a store", async () => {
  const host = await startedHost();
  const error = await host
    .start({ openStore: () => Promise.reject(new WireError("cut off")) })
    .catch((thrown) => thrown);
  expect(damageOf(error)).toEqual({ file: "/data/member", reason: "cut off" });
  expect(error.message).toBe(`data directory /data: cut off: ${DAMAGE_ADVICE}`);
});

test("a WAL that the disk fails to read is not taken for a used one", async () => {
  const { disk, folder } = await startedHost();
  disk.hook = (operation) => (operation === "read" ? Promise.reject(new Error("EIO")) : undefined);
  await expect(hasStoredMembership(disk, folder)).rejects.toThrow("EIO");
});

test("a start is refused, and closes the store, if the store is behind the WAL's snapshot", async () => {
  const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const host = await startedHost(({ wal }) =>
    wal.append({
      entries: [],
      snapshot: { index: 9, term: 2, confState },
      hardState: { term: 2, vote: 0n, commit: 9 },
      sync: true,
    }),
  );
  const error = await host.start().catch((thrown) => thrown);
  expect(damageOf(error)).toEqual({
    file: "/data/member",
    reason: "the WAL and the store do not reach the same entry",
  });
  expect(host.held()).toEqual([]);
});

test("a start ties the store of an earlier release to its WAL", async () => {
  const host = await startedHost();
  const store = storeFolder(host.folder, 0);
  for (const path of ["/wal", store]) await host.disk.remove(`${path}/kvorum.json`);
  const { logId, selfId } = (await host.start()).logIdentity;
  expect(await readLogIdentity(host.disk, "/wal")).toMatchObject({ logId, selfId });
  expect(await readStoreIdentity(host.disk, store)).toMatchObject({ logId, selfId, bornAt: 0, walFolder: "/wal" });
});

test("a start records the new place of a WAL that was moved", async () => {
  const host = await startedHost();
  await host.disk.rename("/wal", "/moved");
  const { replica } = await host.start({ folder: { ...host.folder, wal: "/moved" } });
  expect(await readStoreIdentity(host.disk, replica.storeFolder)).toMatchObject({ walFolder: "/moved" });
});

test("a start is refused if the format file has no version, and succeeds once the file is removed", async () => {
  const host = await startedHost();
  await writeDurableFile(host.disk, "/data/member/format", "");
  await expect(host.start()).rejects.toThrow("does not contain a format version: remove it");
  await host.disk.remove("/data/member/format");
  expect((await host.start()).isFirstStart).toBe(false);
});

test("a first start replaces the empty WAL and the unused store of another member", async () => {
  const host = await hostWithEmptyWal();
  await host.disk.makeFolder(`${storeFolder(host.folder, 0)}/old`);
  const { selfId: formerId } = await surveyWal(host.disk, "/wal");
  const { selfId } = await host.start({ cluster: { ...host.options().cluster, token: "other" } });
  expect(selfId).not.toBe(formerId);
  expect((await surveyWal(host.disk, "/wal")).selfId).toBe(selfId);
  expect(await host.disk.list(storeFolder(host.folder, 0))).not.toContain("old");
  expect(await host.disk.list(host.folder.snapshots)).toEqual(["db"]);
});

test("the first start of a new cluster records its origin in the empty WAL of an attempt to join", async () => {
  const host = await hostWithEmptyWal();
  const identity = await readLogIdentity(host.disk, "/wal");
  await writeLogIdentity(host.disk, "/wal", { ...identity, origin: undefined });
  await host.start();
  expect(await readLogIdentity(host.disk, "/wal")).toEqual({ ...identity, origin: EMPTY_ORIGIN });
  expect(host.unordered()).toEqual([]);
});

test("a new member starts without the removal reports that its directory holds", async () => {
  const host = await hostWithEmptyWal();
  await writeDurableFile(host.disk, "/data/member/removed.json", '{"claimants":["2"]}');
  expect((await host.start()).removalMarker.pastRemoval).toBeUndefined();
});

test("a member that has applied an entry that the others failed to apply does not start again", async () => {
  const row = { key: bucketKey(PRIVATE_BUCKET, PRIVATE_ROWS.divergedAt), value: uint64Bytes(7) };
  const host = await startedHost(({ replica }) => replica.store.write([row], { sync: true }));
  await expect(host.start()).rejects.toThrow("this member applied entry 7, which the other members failed to apply");
});

test("a store that an earlier release has lost is created again if the WAL has every entry", async () => {
  const host = await startedHost();
  for (const path of ["/wal/kvorum.json", storeFolder(host.folder, 0)]) await host.disk.remove(path);
  const { isFirstStart, log, logIdentity, replica } = await host.start();
  expect([isFirstStart, log.appliedIndex, log.entries.length]).toEqual([false, 0, 1]);
  expect(await readStoreIdentity(host.disk, replica.storeFolder)).toMatchObject({ logId: logIdentity.logId });
});

test("the survey of a WAL has the terms of the entries that replaced others", async () => {
  const host = await startedHost(async ({ wal }) => {
    for (const entries of [puts(2, 3, 2), puts(4, 5, 3), puts(6, 6, 4), puts(3, 4, 5)])
      await wal.append({ entries, sync: true });
  });
  const { termAt } = await surveyWal(host.disk, "/wal");
  expect([2, 3, 4, 5].map(termAt)).toEqual([2, 5, 5, undefined]);
});
