import { describe, expect, test } from "vitest";
import { bucketKey, META } from "#/server/storage/backend/buckets.ts";
import { confStateJson } from "#/server/storage/backend/conf-state-json.ts";
import { uint64Bytes } from "#/server/storage/backend/uint64.ts";
import { V2Store } from "#/server/state/cluster/v2-store.ts";
import { memberJson } from "#/server/state/cluster/member-json.ts";
import { readEtcdDatabase } from "#/server/member/data-dir/conversion/etcd-database.ts";
import { etcdMembers } from "#/server/member/data-dir/conversion/etcd-members.ts";
import { surveyWal } from "#/server/member/data-dir/wal-survey.ts";
import { inspectEtcdData, readKeptMode } from "#/server/member/data-dir/conversion/inspect-etcd-data.ts";
import { readKeptCompatibility } from "#/server/member/data-dir/conversion/kept-compatibility.ts";
import { readSmallFile, writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { ConfChangeType, type Entry } from "#/server/lib/proto/raft-message.ts";
import { entryOfConfChange } from "#/server/consensus/raft/conf-change.ts";
import { encodeSnapFile, receivedDatabaseName, snapFileName } from "#/server/storage/snapshot/snap-file.ts";
import { ConversionHost, firstEntries, puts, requestEntry, VOTERS, type MemberData } from "./conversion-host.ts";
import { watchOrder } from "../watch-order.ts";

const { AddNode, AddLearnerNode, RemoveNode } = ConfChangeType;
const UP_TO_6 = [...firstEntries(), ...puts(5, 6, 2)];
const UP_TO_9 = [...UP_TO_6, ...puts(7, 9, 3)];
const LOG_UP_TO_6 = { entries: UP_TO_6, hardState: { term: 2, vote: 3n, commit: 6 } };
const SNAPSHOT_AT_9 = { entries: [], snapshot: { index: 9, term: 3, confState: VOTERS } };
const COMMIT_OF_9 = { entries: [], hardState: { term: 3, vote: 0n, commit: 9 } };

async function converted(host: ConversionHost): Promise<MemberData> {
  await host.toKvorum();
  return host.kvorumData();
}

async function expectRefusal(host: ConversionHost, reason: RegExp): Promise<void> {
  const names = await host.names();
  await expect(host.toKvorum()).rejects.toThrow(reason);
  expect(await host.names()).toEqual(names);
}

function memberRow(id: bigint, isLearner: boolean) {
  const member = { id, name: "", peerUrls: [`http://m${id}`], clientUrls: [], isLearner, replaces: undefined };
  return { key: bucketKey("members", Buffer.from(id.toString(16))), value: Buffer.from(memberJson(member)) };
}

const withoutRow = (id: bigint) => ({ key: memberRow(id, false).key, value: undefined });
const confStateRow = (voters) => ({
  key: bucketKey("meta", META.confState),
  value: confStateJson({ ...VOTERS, voters }),
});
const removedRow = (id: bigint) => ({
  key: bucketKey("members_removed", Buffer.from(id.toString(16))),
  value: Buffer.from("removed"),
});
const change = (index: number, type, id: bigint, fields = {}): Entry => {
  const context = Buffer.from(JSON.stringify({ id: Number(id), peerURLs: [`http://m${id}`], ...fields }));
  return { ...entryOfConfChange({ id: 0n, type, nodeId: id, context }), index, term: 2 };
};

describe("etcd was killed", () => {
  test("after it recorded a snapshot: the received database counts", async () => {
    const host = await ConversionHost.ofEtcd(UP_TO_6, [
      LOG_UP_TO_6,
      SNAPSHOT_AT_9,
      COMMIT_OF_9,
      { entries: puts(10, 10, 3) },
    ]);
    await expectRefusal(host, /ends at entry 6, before the WAL's snapshot at 9/);
    await host.writeDatabase(receivedDatabaseName(9), UP_TO_9);
    const data = await converted(host);
    expect(data).toMatchObject({ appliedIndex: 9, entries: ["10/3"] });
    expect(data.rows.filter((row) => row.startsWith("key"))).toHaveLength(5);
    expect(await host.disk.list(host.folder.snapshots)).toEqual(["db"]);
  });

  test("before it recorded a snapshot's commit: the old database counts", async () => {
    const host = await ConversionHost.ofEtcd(UP_TO_6, [LOG_UP_TO_6, { entries: puts(7, 7, 2) }, SNAPSHOT_AT_9]);
    await host.writeDatabase(receivedDatabaseName(9), UP_TO_9);
    expect(await converted(host)).toMatchObject({
      appliedIndex: 6,
      hardState: LOG_UP_TO_6.hardState,
      entries: ["7/2"],
    });
  });

  test.each([
    ["a snapshot", [SNAPSHOT_AT_9, COMMIT_OF_9]],
    ["a shorter log", [{ entries: puts(7, 9, 3) }, COMMIT_OF_9]],
    ["entries that only the database got", []],
  ])("after %s replaced its uncommitted entries: they do not return", async (_, appends) => {
    const host = await ConversionHost.ofEtcd(UP_TO_9, [LOG_UP_TO_6, { entries: puts(7, 12, 2) }, ...appends]);
    expect(await converted(host)).toMatchObject({ appliedIndex: 9, hardState: COMMIT_OF_9.hardState, entries: [] });
  });

  test("with its database ahead of its WAL: the database counts, and a vote of the same term stays", async () => {
    const host = await ConversionHost.ofEtcd([...UP_TO_6, ...puts(7, 8, 2)], [LOG_UP_TO_6]);
    expect(await converted(host)).toMatchObject({ appliedIndex: 8, hardState: { term: 2, vote: 3n, commit: 8 } });
  });

  test("before its database had any entry: the WAL has them all", async () => {
    const host = await ConversionHost.ofEtcd([], [LOG_UP_TO_6]);
    await host.writeDatabase("db", [], [memberRow(1n, false)]);
    const { appliedIndex, rows, entries } = await converted(host);
    expect([appliedIndex, entries.length, rows.filter((row) => row.startsWith("members"))]).toEqual([0, 6, []]);
  });

  test("before it applied an upgrade: the mode is the new one", async () => {
    const upgrade = requestEntry(7, 2, { clusterVersionSet: { ver: "3.7.0" } });
    const host = await ConversionHost.ofEtcd(UP_TO_6, [LOG_UP_TO_6, { entries: [upgrade] }]);
    expect(await readKeptMode({ disk: host.disk, folder: host.folder, dropsV2Data: false })).toBe("3.7");
  });
});

describe.each(["3.5.0", "3.6.0"])("the members of etcd %s", (version) => {
  const first = [...firstEntries(version), ...puts(5, 6, 2)];
  /** The database has the first six entries and `rows`. It is at the last of `later`, which it may have missed. */
  async function hostWith(rows, later: readonly Entry[] = []) {
    const snapshot = { index: 5, term: 2, confState: VOTERS };
    const entries = [...first, ...later];
    const log = { entries, hardState: { term: 2, vote: 3n, commit: entries.length } };
    const host = await ConversionHost.ofEtcd([], [log, { entries: [], snapshot }]);
    await host.writeDatabase("db", [...first, ...puts(7, entries.length, 2)], rows);
    return host;
  }

  test("decide the configuration, not the row that a restore leaves", async () => {
    expect((await converted(await hostWith([confStateRow([7n])]))).confState).toEqual(VOTERS);
  });

  test("include a promotion that the database has missed", async () => {
    const host = await hostWith([memberRow(3n, true)]);
    expect((await converted(host)).confState).toEqual(VOTERS);
    expect(await host.withKvorum(async ({ replica }) => replica.machine.membership.member(3n)?.isLearner)).toBe(false);
  });

  test("follow the changes after the snapshot", async () => {
    const later = [
      change(7, AddLearnerNode, 4n),
      change(8, AddNode, 4n, { isPromote: true }),
      change(9, RemoveNode, 3n),
      change(10, AddLearnerNode, 5n),
    ];
    const host = await hostWith([memberRow(4n, true), withoutRow(3n), memberRow(5n, true)], later);
    expect((await converted(host)).confState).toEqual({ ...VOTERS, voters: [1n, 2n, 4n], learners: [5n] });
  });

  test("exclude an addition that etcd has rejected", async () => {
    expect((await converted(await hostWith([], [change(7, AddNode, 4n)]))).confState).toEqual(VOTERS);
  });

  test("are not taken for removed because an old cluster removed their IDs", async () => {
    const host = await hostWith([removedRow(2n), removedRow(9n)]);
    await host.toKvorum();
    expect(await host.withKvorum(async ({ replica }) => replica.machine.membership.removedIds)).toEqual([9n]);
  });

  test.each([
    [
      "has kept a removed one",
      [memberRow(4n, false)],
      [],
      /lists members that its log does not have \(4\).*Do not run.*3\.5\.26/,
    ],
    ["has missed a removal", [], [change(7, RemoveNode, 3n)], /its log does not have \(3\)/],
    ["lacks one", [withoutRow(3n)], [], /that its database does not list \(3\)/],
    ["has missed an addition", [confStateRow([1n, 2n, 3n, 4n])], [change(7, AddNode, 4n)], /does not list \(4\)/],
  ])("are refused if the database %s", async (_, rows, later, reason) => {
    await expectRefusal(await hostWith(rows, later), reason);
  });

  test("are compared with the .snap file, if etcd 3.4 has written the WAL's snapshot", async () => {
    const snapshot = { index: 5, term: 2, confState: undefined };
    const host = await hostWith([memberRow(7n, false)]);
    const file = encodeSnapFile({
      data: new V2Store().encode(),
      metadata: { ...snapshot, confState: { ...VOTERS, learners: [7n, 8n] } },
    });
    await writeDurableFile(host.disk, `${host.folder.snapshots}/${snapFileName(snapshot)}`, file);
    const survey = { ...(await surveyWal(host.disk, host.folder.wal)), markers: [snapshot] };
    const database = await readEtcdDatabase(host.disk, `${host.folder.snapshots}/db`);
    await expect(etcdMembers(host, survey, database)).rejects.toThrow("does not list (8)");
  });

  test("come from the WAL directly after a restore by etcdctl 3.4, and so does the term", async () => {
    const hardState = { term: 1, vote: 1n, commit: 3 };
    const snapshot = { index: 3, term: 1, confState: VOTERS };
    const host = await ConversionHost.ofEtcd(
      [],
      [
        { entries: first.slice(0, 3), hardState },
        { entries: [], snapshot },
      ],
    );
    const position = { key: bucketKey("meta", META.consistentIndex), value: uint64Bytes(3) };
    await host.writeDatabase("db", first, [position, withoutRow(1n), memberRow(7n, false)]);
    expect(await converted(host)).toMatchObject({ appliedIndex: 3, confState: VOTERS, hardState });
  });
});

describe("a directory is refused unchanged", () => {
  test.each([
    ["3.4.0", /etcd 3\.4: first upgrade the cluster to etcd 3\.5/],
    ["3.8.0", /etcd 3\.8, which is newer than this release supports/],
  ])("if its version is %s", async (version, reason) => {
    const entries = [...firstEntries(version), ...puts(5, 6, 2)];
    await expectRefusal(await ConversionHost.ofEtcd(entries, [{ ...LOG_UP_TO_6, entries }]), reason);
  });

  test.each([
    ["has another history", [...firstEntries(), ...puts(5, 6, 3)], [], /entry 6 has term 2 in the WAL and term 3/],
    ["is far behind", [...UP_TO_6, ...puts(100_000, 100_000, 2)], [], /the WAL ends at entry 6, but/],
    ["has lost committed entries", UP_TO_6, [COMMIT_OF_9], /entries 7 to 9 were committed but are lost/],
  ])("if its WAL %s", async (_, applied, appends, reason) => {
    await expectRefusal(await ConversionHost.ofEtcd(applied, [LOG_UP_TO_6, ...appends]), reason);
  });

  test("if its WAL is a Kvorum member's, as after a rollback of the data directory alone", async () => {
    const host = await ConversionHost.ofEtcd(UP_TO_6, [LOG_UP_TO_6]);
    await host.toKvorum();
    await host.disk.remove(host.folder.member);
    await host.disk.makeFolder(host.folder.snapshots);
    await host.writeDatabase("db", UP_TO_6);
    await expectRefusal(host, /belongs to the Kvorum member 1/);
  });

  test("if its key index does not fit in memory", async () => {
    const host = await ConversionHost.ofEtcd(UP_TO_6, [LOG_UP_TO_6]);
    host.dataMemoryBytes = 1;
    await expectRefusal(host, /memory/);
  });
});

describe("stored formats", () => {
  test("the marker file has format 2, needs the same WAL, and is refused if it is newer or damaged", async () => {
    const host = await ConversionHost.ofEtcd(UP_TO_6, [LOG_UP_TO_6]);
    host.diesAt = (operation, path) => operation === "renamed" && path === "/data/proxy";
    await host.toKvorum();
    host.diesAt = () => false;
    const segment = "0000000000000001-0000000000000006.wal";
    const marker = { format: 2, to: "kvorum", release: "3.6", index: 6, segment };
    expect(JSON.parse((await readSmallFile(host.disk, "/data/proxy")) ?? "")).toEqual({
      ...marker,
      note: expect.any(String),
    });
    const source = await readSmallFile(host.disk, "/data/member/store.converting/source.json");
    expect(JSON.parse(source ?? "")).toEqual({ format: 2, fingerprint: expect.any(String), index: 6 });
    const withoutWal = host.copy();
    await withoutWal.disk.remove("/wal/converting.tmp");
    await expectRefusal(withoutWal, /its WAL is not in \/wal/);
    for (const [text, reason] of [
      [JSON.stringify({ ...marker, format: 3 }), /newer release/],
      ["{", /damaged/],
    ] as const) {
      await writeDurableFile(host.disk, "/data/proxy", text);
      await expectRefusal(host, reason);
    }
  });

  test("the kept mode has format 1, and another format is refused", async () => {
    const host = await ConversionHost.ofEtcd(UP_TO_6, [LOG_UP_TO_6]);
    await host.toKvorum();
    const path = "/data/member/compatibility.json";
    expect(await readSmallFile(host.disk, path)).toBe('{"format":1,"release":"3.6"}\n');
    expect(await readKeptCompatibility(host.disk, host.folder)).toBe("3.6");
    await writeDurableFile(host.disk, path, '{"format":2,"release":"3.6"}');
    await expect(readKeptCompatibility(host.disk, host.folder)).rejects.toThrow(/newer release.*--compatibility/);
  });
});

test("the start that a pod shares with the etcd command converts nothing", async () => {
  const host = await ConversionHost.ofEtcd(UP_TO_6, [LOG_UP_TO_6]);
  const names = await host.names();
  await expect(host.kvorumData()).rejects.toThrow("was written by etcd, not by Kvorum");
  expect(await host.names()).toEqual(names);
});

test("reading the mode of a directory without a WAL fails with the same remedy as its conversion", async () => {
  const host = await ConversionHost.ofEtcd(UP_TO_6, [LOG_UP_TO_6]);
  await host.disk.remove(host.folder.wal);
  const { message } = await host.toKvorum().catch((error) => error);
  expect(message).toContain("--wal-dir");
  await expect(readKeptMode({ disk: host.disk, folder: host.folder, dropsV2Data: false })).rejects.toThrow(message);
});

const v2 = (index, Path) => requestEntry(index, 2, { v2: { Method: "PUT", Path, Val: "3.5.0" } });

/** Inspects a directory with a snapshot at entry 6. `fifth` comes before it, and `seventh` after it. */
async function inspect({ version = "3.5.0", fifth, seventh, data = new V2Store().encode(), dropsV2Data = false }) {
  const applied = [...firstEntries(version), ...puts(5, 6, 2)];
  const entries = [...(fifth ? applied.with(4, fifth) : applied), ...(seventh ? [seventh] : [])];
  const snapshot = { index: 6, term: 2, confState: VOTERS };
  const { disk, folder } = await ConversionHost.ofEtcd(applied, [
    { ...LOG_UP_TO_6, entries },
    { entries: [], snapshot },
  ]);
  await writeDurableFile(
    disk,
    `${folder.snapshots}/${snapFileName(snapshot)}`,
    encodeSnapFile({ data, metadata: snapshot }),
  );
  return inspectEtcdData({ disk, folder, dropsV2Data });
}

describe("data of the v2 API", () => {
  const V2_KEYS = Buffer.from(JSON.stringify({ Root: { Children: { 1: { Children: { key: {} } } } } }));

  test.each([
    ["the last snapshot", { data: V2_KEYS }, /\.snap holds data of the v2 API.*write-only-skip-check/],
    ["a later entry", { seventh: v2(7, "/1/key") }, /entry 7 is a request of the v2 API.*write-only-skip-check/],
  ])("in %s is dropped only on request, or if etcd 3.6 has dropped it already", async (_, contents, message) => {
    await expect(inspect(contents)).rejects.toThrow(message);
    for (const consent of [{ dropsV2Data: true }, { version: "3.6.0" }])
      expect((await inspect({ ...contents, ...consent })).database.applied.index).toBe(6);
  });

  test.each([
    ["a request before the snapshot", { fifth: v2(5, "/1/key") }],
    ["etcd's own request", { seventh: v2(7, "/0/version") }],
    ["a request of an unknown kind", { seventh: requestEntry(7, 2, { ID: 1n }) }],
    ["a new leader's empty entry", { seventh: requestEntry(7, 2, {}) }],
    ["a membership change", { seventh: change(7, AddLearnerNode, 4n) }],
  ])("is not suspected in %s", async (_, contents) => {
    expect((await inspect(contents)).database.applied.index).toBe(6);
  });
});

test("a conversion in either direction finishes each change of the disk before it goes on", async () => {
  const host = await ConversionHost.ofEtcd(UP_TO_6, [LOG_UP_TO_6, { entries: puts(7, 9, 2) }]);
  const unordered = watchOrder(host.disk);
  expect([await host.toKvorum(), unordered()]).toEqual([true, []]);
  expect([await host.toEtcd(), unordered()]).toEqual([true, []]);
});
