import { dirname } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { convertFromEtcd } from "#/server/member/data-dir/conversion/convert-from-etcd.ts";
import { convertToEtcd } from "#/server/member/data-dir/conversion/convert-to-etcd.ts";
import { removeStagedStore, stagedPaths } from "#/server/member/data-dir/conversion/staged-files.ts";
import { withConversionLock } from "#/server/member/data-dir/conversion/with-conversion-lock.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { storeFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { makeDurableFolder } from "#/server/storage/disk/durable-folder.ts";
import { discardData } from "#/server/member/data-dir/permits/volume-files.ts";
import { promoteMember } from "#/server/member/data-dir/restore/promote-member.ts";
import { discardReplacedData, replaceData } from "#/server/member/data-dir/restore/replacement.ts";
import { restoreStoppedMember } from "#/server/member/data-dir/restore/restore-stopped-member.ts";
import { DivergenceMarker } from "#/server/member/data-dir/safeguards/divergence-marker.ts";
import { RemovalMarker } from "#/server/member/data-dir/safeguards/removal-marker.ts";
import { salvage } from "#/server/member/data-dir/salvage/salvage.ts";
import { AuditedHost, contents, FAILURE } from "./audited-host.ts";
import { ConversionHost, firstEntries, puts } from "./conversion/conversion-host.ts";
import { damagedMember } from "./salvage/damaged-member.ts";
import { MEMBER, put, storeWith } from "./stopped-member.ts";
import { writeStandbyMarker } from "#/server/member/data-dir/safeguards/standby-marker.ts";
import { toOlderFormat } from "#/test/support/storage/older-format.ts";

/** The stopped member of the current operation. */
let member;

const locked = (convert) => (host) =>
  withConversionLock(host.options(), async () => {
    await convert(host.options());
    host.beginCleanUp();
  });
const [toKvorum, toEtcd, finishConversion] = [convertFromEtcd, convertToEtcd, async () => {}].map(locked);
const start = (fields?) => (host) => host.start(fields);
const replace = (keepsFormer) => (host) => replaceData(host.options().disk, host.folder, { keepsFormer });
const restoreTarget = (host) =>
  host.options({ folder: dataFolder("/new/data", "/logs/wal"), hasSeparateWalFolder: true, bumpRevision: 10 });
const readRemovalMarker = (host) => RemovalMarker.read(host.options({ memberFolder: host.folder.member }));
const unreachable = () => Promise.reject(new Error("the peer is unreachable"));

/** Returns a host after these steps, with everything synced. */
async function hostAfter(steps) {
  const host = new AuditedHost();
  for (const step of steps) await step(host);
  for (const [path, content] of [["", "a folder"], ...(await contents(host.disk))])
    await (content === "a folder" ? host.disk.syncFolder(path) : (await host.disk.open(path, "existing")).datasync());
  return host;
}

async function ofEtcd(host) {
  const applied = [...firstEntries(), ...puts(5, 6, 2)];
  const log = { entries: [...applied, ...puts(7, 7, 2)], hardState: { term: 2, vote: 1n, commit: 6 } };
  host.disk = (await ConversionHost.ofEtcd(applied, [log])).disk;
}

async function ofStoppedMember(host) {
  member = await damagedMember({ stored: [put("a")], logged: [put("b")] });
  [host.disk, host.folder] = [member.disk, member.folder];
}

const withFiles =
  (...paths) =>
  async ({ disk }) => {
    for (const path of paths) {
      await makeDurableFolder(disk, dirname(path));
      await writeDurableFile(disk, path, '{"claimants":["2"]}');
    }
  };

/** Returns a step that runs an operation, and fails it at its first call that matches. */
const interrupted = (operation, pattern) => async (host) => {
  const trial = host.copy();
  await operation(trial);
  host.failsAt = host.calls.length + trial.calls.findIndex((call) => pattern.test(call));
  await expect(operation(host)).rejects.toThrow(FAILURE);
};

async function withoutIdentities({ disk, folder }) {
  for (const path of [folder.wal, storeFolder(folder, 0)]) await disk.remove(`${path}/kvorum.json`);
}

async function promote(host) {
  const target = restoreTarget(host);
  const cloneStore = async (_, to) => {
    await target.disk.makeFolder(to);
    return storeWith(member.rows);
  };
  await promoteMember({ folder: host.folder, member: MEMBER, seenRevision: 0, cloneStore, onStep: () => {} }, target);
}

async function restore(host) {
  await restoreStoppedMember(restoreTarget(host), { ...member, store: await storeWith(member.rows) });
}

const setDivergence = (isFound) => (host) => {
  const marker = new DivergenceMarker(host.options(), !isFound);
  if (isFound) marker.record(1);
  else marker.clear();
  return marker.stop();
};

const LOCKS = withFiles("/data/member/lock/owner", "/wal/lock/owner");
const OLD_AND_NEW = withFiles("/data/member/format", "/data/owner.json", "/data/restoring.new/member/format");
const REPORTS = withFiles("/data/member/removed.json", "/data/member/refuted.json");
const FORCED = { forcesNewCluster: true, calls: { members: unreachable, version: unreachable, record: unreachable } };
const BEFORE_FIRST_ENTRY = interrupted(start(), /^openStore .*store-0/);

/** A lock or a staged file that returns after a power failure is never taken for data. */
const HARMLESS_LEFTOVER = /\/lock\b|\/converting\.(tmp|snap\.db)$/;
/** Zero-filling is only an optimization, and a restore needs no readable marker file in a store. */
const OPTIONAL_CALL = /^fillHole |^(exists|open|read|close) \/(old|new)\/.*store-0+\/kvorum\.json$/;
const NEW_WAL = /^file \/logs\/wal/;
const WAL_AND_STORE = /^(file \/wal\/0|store )/;

/** Each operation after the steps that lead to its state, and what it leaves to the process's exit after a failure. */
const OPERATIONS = [
  ["a conversion from etcd", [ofEtcd], toKvorum],
  ["a conversion to etcd", [ofEtcd, toKvorum, LOCKS], toEtcd],
  ["the finish of a conversion from etcd", [ofEtcd, interrupted(toKvorum, /^rename .*ting$/)], finishConversion],
  ["the finish of a conversion to etcd", [ofEtcd, toKvorum, interrupted(toEtcd, /^remove .*\/db$/)], finishConversion],
  ["the canceling of a way back", [ofEtcd, toKvorum, interrupted(toEtcd, /^remove .*format$/)], finishConversion],
  ["a replacement that keeps the old data", [OLD_AND_NEW], replace(true)],
  ["a replacement that deletes the old data", [OLD_AND_NEW], replace(false)],
  [
    "the removal of replaced data",
    [OLD_AND_NEW, replace(true)],
    (host) => discardReplacedData(host.options().disk, host.folder),
  ],
  [
    "the removal of unused data",
    [withFiles("/data/restored.json", "/data/member/format", "/data/member.restoring/format")],
    (host) => discardData(host.options().disk, host.folder),
  ],
  ["a restore of a stopped member", [ofStoppedMember], restore, NEW_WAL],
  ["a promotion", [ofStoppedMember], promote, NEW_WAL],
  [
    "a salvage",
    [ofStoppedMember],
    (host) => salvage({ ...member, disk: host.options().disk }, restoreTarget(host)),
    NEW_WAL,
  ],
  ["a first start", [], start(), WAL_AND_STORE],
  ["a repeated first start", [BEFORE_FIRST_ENTRY], start(), WAL_AND_STORE],
  [
    "a first start after that of another member",
    [BEFORE_FIRST_ENTRY],
    start({ cluster: { selfName: "n", token: "t", members: [{ name: "n", peerUrls: ["http://n:2380"] }] } }),
    WAL_AND_STORE,
  ],
  ["a start on the data of an earlier release", [start(), withoutIdentities], start(), WAL_AND_STORE],
  ["a start that forces a new cluster", [ofEtcd, toKvorum, REPORTS], start(FORCED), WAL_AND_STORE],
  ["the start after a forced one", [start(), start(FORCED)], start(), WAL_AND_STORE],
  [
    "a start on an older format",
    [start(), ({ disk }) => toOlderFormat(disk, dataFolder("/data", undefined), 3)],
    start(),
    WAL_AND_STORE,
  ],
  ["the recording of a standby", [start()], (host) => writeStandbyMarker(host.options().disk, host.options().folder)],
  ["the recording of a divergence", [start()], setDivergence(true)],
  ["the clearing of a divergence", [start(), setDivergence(true)], setDivergence(false)],
  ["the recording of a removal", [start()], async (host) => (await readRemovalMarker(host)).recordRemoval([2n])],
  ["the clearing of removal reports", [REPORTS], async (host) => (await readRemovalMarker(host)).clear()],
];

describe.each(OPERATIONS)("%s", (_, steps, run, leftToExit) => {
  let original, finished;
  beforeAll(async () => {
    original = await hostAfter(steps);
    finished = original.copy();
    await run(finished);
  });

  test("finishes each change before it goes on, and leaves nothing open", () => {
    expect([finished.unordered(), finished.held()]).toEqual([[], []]);
  });

  test("has synced all of its changes when it resolves", async () => {
    expect(await contents(finished.disk)).not.toEqual(await contents(original.disk));
    expect((await finished.unsynced()).filter((path) => !HARMLESS_LEFTOVER.test(path))).toEqual([]);
  });

  test("reports a failed call, and then releases what it holds", async () => {
    for (const [number, call] of finished.calls.slice(0, finished.callsBeforeCleanUp).entries()) {
      const isRepeatedRead = /^(exists|list|read|size) /.test(call) && finished.calls.indexOf(call) < number;
      if (isRepeatedRead || OPTIONAL_CALL.test(call)) continue;
      const host = original.copy();
      host.failsAt = number;
      const isReported = await run(host).then(
        () => host.warnings.length > finished.warnings.length,
        (error) => error.message.includes(FAILURE),
      );
      const held = host.held().filter((name) => !leftToExit?.test(name));
      expect([isReported, host.unordered(), held], `call ${number}: ${call}`).toEqual([true, [], []]);
    }
  });
});

test.each([
  ["the old data aside", "/data/owner.json", ["/data/former", "/data"]],
  ["the new data into place", "/data/restoring.new/member", ["/data", "/data/restoring.new"]],
])("a replacement that has moved %s syncs the destination and then the source", async (_, last, folders) => {
  const host = (await hostAfter([OLD_AND_NEW])).copy();
  await replace(true)(host);
  const next = host.calls.indexOf(`rename ${last}`) + 1;
  expect(host.calls.slice(next, next + 2)).toEqual(folders.map((path) => `syncFolder ${path}`));
});

test("a directory that has gone back to etcd keeps none of Kvorum's locks", async () => {
  const host = await hostAfter([ofEtcd, toKvorum, LOCKS, withFiles("/data/lock/owner"), toEtcd]);
  expect([...(await contents(host.disk)).keys()].filter((path) => path.includes("lock"))).toEqual([]);
});

test("a staged store durably loses its source file before anything else, so that a part is never resumed", async () => {
  const host = (await hostAfter([withFiles("/data/member/store.converting/source.json")])).copy();
  await removeStagedStore(host.options().disk, host.folder);
  const { store, source } = stagedPaths(host.folder);
  expect(host.calls.slice(-3)).toEqual([`remove ${source}`, `syncFolder ${store}`, `remove ${store}`]);
});
