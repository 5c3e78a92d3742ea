import { describe, expect, test } from "vitest";
import { bucketKey, bucketRange, KEY_PREFIX, META } from "#/server/storage/backend/buckets.ts";
import { storeFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { EMPTY_ORIGIN } from "#/server/member/data-dir/safeguards/data-origin.ts";
import { readStoreIdentity, writeLogIdentity } from "#/server/member/data-dir/safeguards/identity-marker.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { compact, CountingStore, grant, MEMBER, put, remove, SAVE_INDEX, txn } from "../stopped-member.ts";
import {
  damagedMember,
  erase,
  flipKey,
  recordRow,
  revisions,
  salvageMember,
  spoilValue,
  TABLE_DAMAGE,
} from "./damaged-member.ts";
import { ADD_USER, addLearner, ALL_VALUES, expectOutcome, HISTORY, inBucket, onRead, salvaged } from "./outcomes.ts";

const failingCopy = (member, error) => ({
  ...member,
  source: { ...member.source, copyRows: () => Promise.reject(error) },
});
const keepIdentity = async (setup) =>
  salvageMember({ ...(await damagedMember({ stored: HISTORY, ...setup })), keepsIdentity: true });
const idsOf = ({ target }) => readStoreIdentity(target.disk, storeFolder(target.folder, 0));

test("a salvage keeps current values, leases and users, drops the history, and only reads its source", async () => {
  const stored = [...HISTORY, grant(7n), ADD_USER, remove("b")];
  const member = await damagedMember({ stored, logged: [put("d", "1", 7n)] });
  const [scratch, operations] = [new CountingStore(), new Set()];
  member.disk.hook = (operation) => void operations.add(operation);
  const { machine, values, report, revision } = await salvageMember({ ...member, openScratch: async () => scratch });
  expect([report, values, revision]).toEqual([{ dropped: [], corrected: [] }, { a: "new", c: "1", d: "1" }, 7]);
  expect(machine.rows().filter(([key]) => key[0] === KEY_PREFIX)).toHaveLength(3 + 1);
  expect([...machine.machine.lessor.attachedKeys(7n)]).toEqual(["d"]);
  expect(machine.resolve(machine.apply({ authUserList: {} }).response).users).toEqual(["alice"]);
  expect(() => machine.range({ key: bytes("a"), revision: 7n })).toThrow("compacted");
  expect(["exists", "open", "list", "size", "read", "close"]).toEqual(expect.arrayContaining([...operations]));
  expect(scratch.openScans).toBe(0);
});

test("a flipped bit is corrected with a warning in a small record and in a deletion, and only names a large record's key", async () => {
  const stored = [put("a", "x".repeat(3000)), put("b"), put("c"), remove("c")];
  const { dropped, values, report } = await salvaged({
    stored,
    records: { 2: flipKey(2), 3: flipKey(2), 5: flipKey(2) },
  });
  expect([dropped, values, report.corrected.map(({ revision }) => revision)]).toEqual([
    ["current a 2"],
    { b: "1" },
    [3, 5],
  ]);
});

describe("a damaged record", () => {
  const UNKNOWN_AT_4 = ["unknown 4 4", "doubtful a 2", "doubtful b 3"];

  test.each([
    ["costs no key if a later one has replaced it", { 2: spoilValue }, ["replaced a 2"], ALL_VALUES],
    ["costs its key, whose older value does not return", { 4: spoilValue }, ["current a 4"], { b: "1", c: "1" }],
    ["is corrected after a flipped bit", { 4: flipKey(2) }, [], ALL_VALUES],
    ["is not attributed to a key whose history it does not continue", { 4: flipKey(3) }, UNKNOWN_AT_4, { c: "1" }],
    [
      "of which nothing is left costs all keys that were last written before it",
      { 4: erase },
      UNKNOWN_AT_4,
      { c: "1" },
    ],
    [
      "that holds another revision counts as unknown",
      { 4: (record) => spoilValue(record.with(6, 9)) },
      UNKNOWN_AT_4,
      { c: "1" },
    ],
    [
      "may continue another damaged one",
      { 2: spoilValue, 4: spoilValue },
      ["replaced a 2", "current a 4"],
      { b: "1", c: "1" },
    ],
    ["still counts for the revision if it is the newest", { 5: spoilValue }, ["current c 5"], { a: "new", b: "1" }],
    [
      "with a known key does not excuse one without",
      { 3: erase, 5: spoilValue },
      ["unknown 3 3", "current c 5"],
      { a: "new" },
    ],
  ])("%s", (_, records, dropped, values) => expectOutcome({ records }, dropped, values));

  test("does not cast doubt on the other writes of its transaction", () =>
    expectOutcome(
      { stored: [put("a"), txn([], [put("b"), put("c")])], records: { 3.1: erase } },
      ["unknown 3 3", "doubtful a 2"],
      { b: "1" },
      3,
    ));

  test.each([
    ["before", [put("a"), remove("a")], "3", "replaced a 3", { z: "1" }],
    ["after", [remove("z"), put("z", "2")], "3.1", "current z 3", {}],
  ])("%s a deletion in the same transaction is ordered by its position", (_, writes, record, line, values) =>
    expectOutcome({ stored: [put("z"), txn([], writes)], records: { [record]: spoilValue } }, [line], values, 3),
  );

  test.each([
    [4, erase, ["unknown 4 4"], { b: "1", c: "1" }],
    [3, erase, UNKNOWN_AT_4, { c: "1" }],
    [4, spoilValue, ["current a 4"], { b: "1", c: "1" }],
  ])("at revision 4 costs other keys only if it is newer than the compaction at %d", (at, damage, dropped, values) =>
    expectOutcome({ stored: [...HISTORY, compact(at)], records: { 4: damage } }, dropped, values),
  );

  test("is named by the saved index", () =>
    expectOutcome({ stored: [...HISTORY, SAVE_INDEX], records: { 4: erase } }, ["current a 4"], { b: "1", c: "1" }));

  test("in a table is named by its doubtful value", async () => {
    const { rows } = await damagedMember({ stored: HISTORY });
    const [first, doubtfulValue] = rows.find(([key]) => Buffer.compare(key, recordRow(4)) === 0);
    await expectOutcome({ lost: [{ first, last: first, doubtfulValue }] }, ["current a 4"], { b: "1", c: "1" });
  });

  test("that was readable at first stops the salvage", async () => {
    const records = { 2: spoilValue, 3: onRead(2) };
    await expect(salvaged({ records })).rejects.toThrow("a record became unreadable during the salvage");
  });
});

describe("lost rows", () => {
  const afterCluster = bucketKey("cluster", Uint8Array.of(255));

  test.each([
    [
      "cost all keys that were last written before their end",
      revisions(3, 4),
      ["unknown 3 4", "doubtful a 2"],
      { c: "1" },
      5,
    ],
    [
      "may begin before the records",
      { first: afterCluster, last: recordRow(3) },
      ["unknown 1 3"],
      { a: "new", c: "1" },
      5,
    ],
    [
      "may have a shortened bound",
      { first: recordRow(3).slice(0, 9), last: recordRow(3) },
      ["unknown 3 3"],
      { a: "new", c: "1" },
      5,
    ],
    ["count for the revision", revisions(5, 8), ["unknown 5 8", "doubtful a 4", "doubtful b 3"], {}, 8],
    [
      "that end where the records begin cost nothing",
      { first: afterCluster, last: bucketRange("key").from },
      [],
      ALL_VALUES,
      5,
    ],
    [
      "that begin after the users cost nothing",
      { first: bucketRange("authUsers").to, last: afterCluster },
      [],
      ALL_VALUES,
      5,
    ],
    ["of alarms cost nothing", inBucket("alarm"), [], ALL_VALUES, 5],
    [
      "beside the store's position cost nothing",
      { first: bucketKey("meta", bytes("x")), last: bucketKey("meta", bytes("y")) },
      [],
      ALL_VALUES,
      5,
    ],
  ])("%s", (_, bounds, dropped, values, revision) => expectOutcome({ lost: [bounds] }, dropped, values, revision));

  test("cost only their own keys as far as the saved index lists them", async () => {
    const lost = [revisions(3, 4)];
    await expectOutcome({ stored: [...HISTORY, SAVE_INDEX], lost }, ["current a 4", "current b 3"], { c: "1" });
    const dropped = ["unknown 4 4", "current b 3", "doubtful a 2"];
    await expectOutcome({ stored: HISTORY.toSpliced(2, 0, SAVE_INDEX), lost }, dropped, { c: "1" });
  });

  test("are unknown if the saved index has lost its page", () => {
    const pages = { first: bucketKey("private", bytes("~")), last: bucketKey("private", Uint8Array.of(255)) };
    const setup = { stored: [...HISTORY, SAVE_INDEX], lost: [pages, revisions(3, 3)] };
    return expectOutcome(setup, ["unknown 3 3"], { a: "new", c: "1" });
  });

  test("of leases cost the keys that would never expire", () => {
    const lease = bucketKey("lease", Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 7));
    const stored = [grant(7n), grant(8n), put("a", "1", 7n), put("b", "1", 8n), put("c")];
    return expectOutcome({ stored, lost: [{ first: lease, last: lease }] }, ["lease a 2"], { b: "1", c: "1" }, 4);
  });

  test("that begin directly after the users cost none of them", () => {
    const first = bucketRange("authUsers").to;
    return expectOutcome({ lost: [{ first, last: first }] }, [], ALL_VALUES);
  });

  test.each([
    [inBucket("auth"), "may have held users, roles or the switch for authentication"],
    [inBucket("authRoles"), "may have held users, roles or the switch for authentication"],
    [inBucket("authUsers"), "may have held users, roles or the switch for authentication"],
    [{ first: recordRow(5), last: bucketRange("lease").from }, "may have held a newer value of any key"],
    [
      { first: bucketKey("meta", META.consistentIndex), last: bucketKey("meta", META.term) },
      "held the store's position in the WAL",
    ],
  ])("rule out a salvage if they could hide a change (%#)", async (bounds, reason) => {
    await expect(salvaged({ lost: [bounds] })).rejects.toThrow(
      `nothing can be salvaged: 000005.ldb is damaged (bad block), and ${reason}. Restore a snapshot or an intact copy`,
    );
  });
});

describe("the choice between the store and the WAL", () => {
  test("a store whose loss is known is used, and its corrections are reported", async () => {
    const member = await damagedMember({ stored: HISTORY, records: { 4: spoilValue }, origin: EMPTY_ORIGIN });
    const { copyRows } = member.source;
    member.source.copyRows = async (into) => ({ ...(await copyRows(into)), corrected: [TABLE_DAMAGE] });
    expect((await salvageMember(member)).report).toEqual({
      dropped: [{ kind: "current", key: "a", revision: 4 }],
      corrected: [TABLE_DAMAGE],
    });
  });

  test("an unreadable store is rebuilt from the WAL only if the cluster began empty", async () => {
    const damage = new DamageError("open", { file: "MANIFEST", reason: "missing" });
    const member = await damagedMember({ stored: HISTORY, origin: EMPTY_ORIGIN });
    expect((await salvageMember(failingCopy(member, damage))).values).toEqual(ALL_VALUES);
    const restored = await damagedMember({ stored: HISTORY, origin: "abc" });
    await expect(salvageMember(failingCopy(restored, damage))).rejects.toThrow(
      "nothing can be salvaged: MANIFEST: missing",
    );
    const bug = new Error("no damage");
    await expect(salvageMember(failingCopy(member, bug))).rejects.toBe(bug);
  });

  test("a store that began with a snapshot is not rebuilt from the WAL, and must still have that snapshot", async () => {
    const setup = { records: { 2: erase }, origin: EMPTY_ORIGIN };
    await expectOutcome({ ...setup, bornAt: 5 }, ["unknown 2 2"], ALL_VALUES);
    await expect(salvaged({ ...setup, bornAt: 6 })).rejects.toThrow("has lost the data that it began with");
  });

  test("a WAL may end before the store only if the store is a new snapshot", async () => {
    const { disk } = await damagedMember({ stored: [], bornAt: 5 });
    const member = await damagedMember({ stored: HISTORY });
    expect((await salvageMember({ ...member, disk })).values).toEqual(ALL_VALUES);
    const older = await damagedMember({ stored: [], bornAt: 4 });
    await expect(salvageMember({ ...member, disk: older.disk })).rejects.toThrow(
      /any key may have a newer value .*the entries after 1 are lost.*--skip-hash-check/,
    );
  });

  test("a separate WAL is used unless another data directory has taken it over", async () => {
    const member = await damagedMember({ stored: [], logged: HISTORY, walFolder: "/wal" });
    const source = { ...member, folder: { ...member.folder, wal: "/old/member/wal" } };
    expect((await salvageMember(source)).values).toEqual(ALL_VALUES);
    await writeDurableFile(member.disk, "/wal/kvorum.json", "damaged");
    expect((await salvageMember(source)).values).toEqual(ALL_VALUES);
    await writeLogIdentity(member.disk, "/wal", { ...member.identity, logId: 9n });
    await expect(salvageMember(source)).rejects.toThrow("the WAL in /wal belongs to another data directory. Put");
  });

  test("a damaged marker file of the store costs nothing", async () => {
    const member = await damagedMember({ stored: HISTORY });
    await writeDurableFile(member.disk, `${member.storeFolder}/kvorum.json`, "damaged");
    expect((await salvageMember(member)).values).toEqual(ALL_VALUES);
  });
});

describe("--keep-identity", () => {
  const REFUSAL = "--keep-identity needs the data directory of a cluster's only member";

  test("keeps the IDs that a salvage otherwise replaces", async () => {
    expect(await idsOf(await keepIdentity({}))).toMatchObject({ selfId: MEMBER.selfId, clusterId: MEMBER.clusterId });
    expect((await idsOf(await salvaged({}))).clusterId).not.toBe(MEMBER.clusterId);
  });

  test.each([
    ["the WAL adds a member", { logged: [addLearner()] }],
    ["the WAL adds a member in the newer format", { logged: [addLearner(true)] }],
    ["the only member is another one", { selfId: 5n }],
  ])("is refused if %s", (_, setup) => expect(keepIdentity(setup)).rejects.toThrow(REFUSAL));

  test("is refused without a marker file", async () => {
    const member = await damagedMember({ stored: HISTORY });
    await member.disk.remove(`${member.storeFolder}/kvorum.json`);
    await expect(salvageMember({ ...member, keepsIdentity: true })).rejects.toThrow(REFUSAL);
  });
});
