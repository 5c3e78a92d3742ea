import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import { bucketKey, PRIVATE_BUCKET, PRIVATE_ROWS } from "#/server/storage/backend/buckets.ts";
import { uint64Bytes } from "#/server/storage/backend/uint64.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { initialPosition } from "#/server/member/data-dir/restore/new-cluster-rows.ts";
import { newClusterIdentity } from "#/server/member/data-dir/bootstrap/bootstrap.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { promoteMember } from "#/server/member/data-dir/restore/promote-member.ts";
import { restoreRows } from "#/server/member/data-dir/restore/restore-snapshot.ts";
import { MACHINE_OPTIONS } from "#/server/member/data-dir/stopped-member/entry-applier.ts";
import { loadStore } from "#/server/member/data-dir/store/load-store.ts";
import { storeFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { encodeWalMetadata } from "#/server/member/data-dir/wal-survey.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { cloneStore } from "#/server/storage/store/clone-store.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { AlarmRequest_AlarmAction, AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { encodeCommand } from "#/server/member/tasks/command.ts";
import { removeWal, Wal } from "#/server/storage/wal/wal.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { MEMBER as STOPPED, put, restoreTarget, stoppedMember, storeWith } from "../stopped-member.ts";

const BUMP = 1000;
const OTHER_MEMBER = 5n;

function newTarget(token) {
  return {
    disk: nodeDisk,
    openStore: openDiskStore,
    folder: dataFolder(join(tempFolder(), "data"), undefined),
    hasSeparateWalFolder: false,
    cluster: { selfName: "m", token, members: [{ name: "m", peerUrls: ["http://m:2380"] }] },
    bumpRevision: 0,
    random: seededRandom(1),
  };
}

const MEMBER = newClusterIdentity({
  selfName: "m",
  token: "old",
  members: [{ name: "m", peerUrls: ["http://m:2380"] }],
});
const PUT = encodeCommand({ put: { key: bytes("k"), value: bytes("v") } }, 1n, undefined);
const raise = (memberID, alarm) =>
  encodeCommand({ alarm: { action: AlarmRequest_AlarmAction.ACTIVATE, memberID, alarm } }, 2n, undefined);

/** Creates a stopped member with an empty store and these entries in its WAL, and begins its promotion. */
async function promoteWithLog(...log) {
  const old = newTarget("old");
  await restoreRows(old, (async function* () {})(), "nothing");
  const position = initialPosition(MEMBER);
  const { wal } = await Wal.open(nodeDisk, old.folder.wal, { from: position });
  const entries = log.map((data, offset) => ({
    type: EntryType.Normal,
    term: position.term,
    index: position.index + 1 + offset,
    data,
  }));
  await wal.append({ entries, sync: true });
  await wal.close();
  const target = { ...newTarget("new"), bumpRevision: BUMP };
  const source = { folder: old.folder, member: MEMBER, seenRevision: 0, cloneStore, onStep: () => {} };
  return { folder: target.folder, promotion: promoteMember(source, target) };
}

async function loadAlarms(folder) {
  const machine = new StateMachine(MACHINE_OPTIONS);
  const store = await openDiskStore(storeFolder(folder, 0));
  await loadStore(store, machine);
  await store.close();
  return machine.alarms.list(AlarmType.NONE);
}

test("a promotion applies the whole log, and drops the alarms of the former cluster", async () => {
  const { folder, promotion } = await promoteWithLog(
    PUT,
    raise(MEMBER.selfId, AlarmType.NOSPACE),
    raise(OTHER_MEMBER, AlarmType.CORRUPT),
    raise(0n, AlarmType.CORRUPT),
  );
  expect(await promotion).toEqual({ revision: 2 + BUMP, lackedRevisions: 0 });
  expect(await loadAlarms(folder)).toEqual([]);
});

test.each([
  ["an entry cannot be applied", Uint8Array.of(0xff), "cannot be applied"],
  ["the CORRUPT alarm names the member itself", raise(MEMBER.selfId, AlarmType.CORRUPT), "has the CORRUPT alarm"],
])("a promotion fails and leaves no files if %s", async (_title, entry, message) => {
  const { folder, promotion } = await promoteWithLog(PUT, entry);
  await expect(promotion).rejects.toThrow(message);
  expect(existsSync(folder.root)).toBe(false);
});

/** Promotes a member at revision 3 on a simulated disk. */
async function promoteStopped(fields, damage = async () => {}) {
  const member = await stoppedMember([put("a")], [put("b")]);
  await damage(member);
  const source = {
    folder: member.folder,
    member: STOPPED,
    cloneStore: (_, to) => member.disk.makeFolder(to).then(() => storeWith(member.rows)),
    onStep: () => {},
  };
  return promoteMember({ ...source, seenRevision: 0, ...fields }, restoreTarget(member.disk, { bumpRevision: BUMP }));
}

test.each([
  [2, 3, 0],
  [10, 10, 7],
])(
  "if clients may have seen revision %d, the new cluster starts above %d",
  async (seenRevision, highest, lackedRevisions) => {
    expect(await promoteStopped({ seenRevision })).toEqual({ revision: highest + BUMP, lackedRevisions });
  },
);

test.each([
  ["another member's data", { member: { ...STOPPED, selfId: 1n } }, undefined, "belongs to member"],
  ["another cluster's data", { member: { ...STOPPED, clusterId: 1n } }, undefined, "belongs to member"],
  ["a directory without a store", {}, (member) => member.disk.remove(member.storeFolder), "contains no store"],
  [
    "a member that has diverged",
    {},
    ({ rows }) => rows.push([bucketKey(PRIVATE_BUCKET, PRIVATE_ROWS.divergedAt), uint64Bytes(2)]),
    "applied entry 2, which the other members failed to apply",
  ],
  [
    "a member that has no data yet",
    {},
    async ({ disk, folder, rows }) => {
      rows.length = 0;
      await removeWal(disk, folder.wal);
      await (await Wal.create(disk, folder.wal, { metadata: encodeWalMetadata(STOPPED) })).close();
    },
    "has not received the cluster's data",
  ],
  [
    "a store that is ahead of its WAL",
    {},
    async (member) => Object.assign(member, { rows: (await stoppedMember([put("a"), put("b"), put("c")])).rows }),
    "so the WAL is an older copy",
  ],
])("a promotion refuses %s", async (_, fields, damage, message) => {
  await expect(promoteStopped(fields, damage)).rejects.toThrow(message);
});
