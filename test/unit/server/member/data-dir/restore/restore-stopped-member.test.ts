import { basename } from "node:path";
import { expect, test } from "vitest";
import { bucketKey, bucketRange, PRIVATE_BUCKET, PRIVATE_ROWS } from "#/server/storage/backend/buckets.ts";
import { uint64Bytes } from "#/server/storage/backend/uint64.ts";
import { readSmallFile, writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { readStoppedMember } from "#/server/member/data-dir/restore/read-stopped-member.ts";
import { restoreStoppedMember } from "#/server/member/data-dir/restore/restore-stopped-member.ts";
import { etcdDatabasePath } from "#/server/member/data-dir/safeguards/etcd-guard.ts";
import { salvage } from "#/server/member/data-dir/salvage/salvage.ts";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { damagedMember } from "../salvage/damaged-member.ts";
import {
  grant,
  hasValue,
  MEMBER,
  put,
  remove,
  restoreTarget,
  revoke,
  rowsOf,
  rowTexts,
  stoppedMember,
  storeWith,
  txn,
  valuesOf,
} from "../stopped-member.ts";
import { watchOrder } from "../watch-order.ts";

async function restore({ disk, folder, rows }, acceptsProblems = false) {
  const [target, store] = [restoreTarget(disk), await storeWith(rows)];
  const failure = await restoreStoppedMember(target, { folder, store, acceptsProblems });
  expect(rowTexts(await rowsOf(store, { from: Uint8Array.of(0) })), "the source").toEqual(rowTexts(rows));
  expect(store.openScans).toBe(0);
  const machine = await target.load();
  return { failure, machine, values: valuesOf(machine), store: target.store };
}

test.each([undefined, "/wal"])("a restore has the history and the leases after the WAL in %s", async (walFolder) => {
  const stored = [grant(2n), grant(4n), grant(6n), put("a"), put("b", "1", 4n), put("c")];
  const logged = [grant(1n), grant(3n), revoke(4n), grant(7n), txn([hasValue("a", "1")], [put("a", "2")]), remove("c")];
  const member = await stoppedMember(stored, logged, { walFolder });
  const { failure, values, store } = await restore({ ...member, folder: { ...member.folder, wal: "/old/member/wal" } });
  expect([failure, values]).toEqual([undefined, { a: "2" }]);
  const range = { from: bucketRange("key").from, to: bucketRange("lease").to };
  const expected = await rowsOf(await storeWith(member.machine.rows()), range);
  expect(rowTexts(await rowsOf(store, range))).toEqual(rowTexts(expected));
});

test("a restore applies the whole WAL to an empty store, and a comparison sees a large write before it", async () => {
  const large = "x".repeat(1_100_000);
  const logged = [put("a", large), txn([hasValue("a", large)], [put("a", "equal")]), { authRoleAdd: { name: "r" } }];
  const { machine, values } = await restore({ ...(await stoppedMember([], logged)), rows: [] });
  expect(values).toEqual({ a: "equal" });
  expect(machine.resolve(machine.apply({ authRoleList: {} }).response).roles).toEqual(["r"]);
});

const corrupt = (memberID) => ({ alarm: { action: AlarmAction.ACTIVATE, memberID, alarm: AlarmType.CORRUPT } });
const DIVERGED_ROW = [bucketKey(PRIVATE_BUCKET, PRIVATE_ROWS.divergedAt), uint64Bytes(2)];
const overwrite = (fileOf) => async (member) => {
  await member.disk.remove(fileOf(member));
  await writeDurableFile(member.disk, fileOf(member), "something else");
};
/** etcd can start only where the store is directly in `member`, as in an older format. */
async function letEtcdWrite(member) {
  await member.disk.rename(member.storeFolder, `${member.folder.member}/${basename(member.storeFolder)}`);
  await overwrite(({ folder }) => etcdDatabasePath(folder))(member);
}

test.each([
  ["etcd has written to it", [], letEtcdWrite, "stored"],
  ["kvorum.json cannot be used", [], overwrite(({ storeFolder }) => `${storeFolder}/kvorum.json`), "stored"],
  ["has lost its WAL", [], ({ disk }) => disk.remove("/wal"), "stored"],
  ["which the other members failed to apply", [], ({ rows }) => rows.push(DIVERGED_ROW), "logged"],
  ["has the CORRUPT alarm", [corrupt(MEMBER.selfId)], () => {}, "logged"],
])("a restore refuses a source, unless its problems are accepted: %s", async (reason, logged, spoil, a) => {
  const member = await stoppedMember([put("a", "stored")], [put("a", "logged"), ...logged], { walFolder: "/wal" });
  await spoil(member);
  member.rows.sort(([left], [right]) => Buffer.compare(left, right));
  await expect(restore(member)).rejects.toThrow(new RegExp(`${reason}.*--skip-hash-check`));
  expect(await member.disk.exists("/new")).toBe(false);
  expect(await restore(member, true)).toMatchObject({ failure: expect.stringContaining(reason), values: { a } });
});

test("a restore accepts a member whose peer has the CORRUPT alarm", async () => {
  expect(await restore(await stoppedMember([put("a")], [corrupt(1n)]))).toMatchObject({ failure: undefined });
});

test("a salvage refuses a member with the CORRUPT alarm, unless its problems are accepted", async () => {
  const member = await damagedMember({ stored: [put("a")], logged: [corrupt(MEMBER.selfId)] });
  await expect(salvage(member, restoreTarget())).rejects.toThrow(/has the CORRUPT alarm.*--skip-hash-check/);
  const { problem } = await salvage({ ...member, acceptsProblems: true }, restoreTarget());
  expect(problem).toContain("has the CORRUPT alarm");
});

test("a backup of a stopped member with the CORRUPT alarm does not count as whole", async () => {
  const { disk, folder, rows } = await stoppedMember([put("a")], [corrupt(MEMBER.selfId)]);
  const options = { disk, folder, scratch: "/copy", beginCopy: async () => [], openStore: () => storeWith(rows) };
  expect((await readStoppedMember(options)).logTrouble).toContain("has the CORRUPT alarm");
});

test("a backup of a stopped member needs no readable marker file, but then names no owner", async () => {
  const { disk, folder, storeFolder, rows } = await stoppedMember([put("a")]);
  const options = { disk, folder, scratch: "/copy", beginCopy: async () => [], openStore: () => storeWith(rows) };
  expect(await readStoppedMember(options)).toMatchObject({ owner: { selfId: MEMBER.selfId }, logTrouble: undefined });
  await writeDurableFile(disk, `${storeFolder}/kvorum.json`, "damaged");
  const { owner, logTrouble, database } = await readStoppedMember(options);
  expect([owner, logTrouble]).toEqual([undefined, expect.stringContaining("kvorum.json cannot be used")]);
  let text = "";
  for await (const chunk of database()) text += Buffer.from(chunk).toString("latin1");
  expect(text).toContain(Buffer.from([0x0a, 1, ...bytes("a")]).toString("latin1"));
});

test("a backup of a stopped member opens a whole copy of its store, and closes what it has opened", async () => {
  const { disk, folder, storeFolder, rows } = await stoppedMember([put("a")]);
  const contents = { empty: "", small: "table", large: "abcdefg".repeat(80_000) };
  for (const [name, text] of Object.entries(contents)) await writeDurableFile(disk, `${storeFolder}/${name}`, text);
  await disk.makeFolder("/copy/leftover");
  const [store, unordered, slow] = [await storeWith(rows), watchOrder(disk), disk.hook];
  let openFiles = 0;
  disk.hook = (operation, path) => {
    openFiles += { open: 1, close: -1 }[operation] ?? 0;
    return slow(operation, path);
  };
  const beginCopy = async () => Object.keys(contents);
  const { database } = await readStoppedMember({
    disk,
    folder,
    scratch: "/copy",
    beginCopy,
    openStore: async () => store,
  });
  await Array.fromAsync(database());
  expect([unordered(), openFiles, store.openScans]).toEqual([[], 0, 0]);
  const copies = (await disk.list("/copy")).map(async (name) => [name, await readSmallFile(disk, `/copy/${name}`)]);
  expect(Object.fromEntries(await Promise.all(copies))).toEqual(contents);
});

test("a backup of a stopped member finds nothing in a directory without a store", async () => {
  const { disk, folder, storeFolder } = await stoppedMember([]);
  await disk.remove(storeFolder);
  expect(await readStoppedMember({ disk, folder })).toBeUndefined();
});

test("a backup of a stopped member closes its copy of the store if it cannot load it", async () => {
  const { disk, folder } = await stoppedMember([]);
  let isClosed = false;
  const store = Object.assign(await storeWith([]), {
    scan: () => ({ next: () => Promise.reject(new Error("EIO")), close: async () => {} }),
    close: () => new Promise(setImmediate).then(() => (isClosed = true)),
  });
  const options = { disk, folder, scratch: "/copy", beginCopy: async () => [], openStore: async () => store };
  await expect(readStoppedMember(options)).rejects.toThrow("EIO");
  expect(isClosed).toBe(true);
});
