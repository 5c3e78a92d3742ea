import { describe, expect, test } from "vitest";
import { EMPTY_ORIGIN } from "#/server/member/data-dir/safeguards/data-origin.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { CountingStore, grant, hasValue, put, remove, revoke, txn } from "../stopped-member.ts";
import { damagedMember, erase, revisions, salvageMember, spoilValue } from "./damaged-member.ts";
import { ADD_USER, addLearner, ALL_VALUES, expectOutcome, HISTORY, inBucket, onRead, salvaged } from "./outcomes.ts";

const inRange = (key, rangeEnd) => ({ ...hasValue(key, "1"), rangeEnd: bytes(rangeEnd) });
const large = (key) => put(key, key.repeat(600_000));
const countLarge = (values) => values.filter((value) => value?.length > 600_000).length;

describe("the replay of the WAL", () => {
  const records = { 4: spoilValue };

  test.each([
    ["a put of another key", put("b", "2"), { b: "2", c: "1" }],
    ["a deletion of other keys", remove("b", "c"), { c: "1" }],
    [
      "a comparison with an intact value",
      txn([hasValue("b", "1")], [put("c", "2")], [remove("c")]),
      { b: "1", c: "2" },
    ],
    ["a read of the lost key", txn([], [{ range: { key: bytes("a") } }, remove("c")]), { b: "1" }],
  ])("applies %s", (_, request, values) =>
    expectOutcome({ records, logged: [request, put("z")] }, ["current a 4"], { ...values, z: "1" }, 7),
  );

  test.each([
    ["a put of the lost key", put("a"), [], { b: "1", c: "1" }],
    ["a deletion of a range with it", remove("a", "c"), ["doubtful b 3"], { c: "1" }],
    [
      "a comparison with it",
      txn([hasValue("a", "new")], [put("b")], [remove("c")]),
      ["doubtful b 3", "doubtful c 5"],
      {},
    ],
    ["a comparison with a range that has it", txn([inRange("0", "b")], [put("b")]), ["doubtful b 3"], { c: "1" }],
    ["a nested comparison with it", txn([], [txn([hasValue("a", "")], [put("c")])]), ["doubtful c 5"], { b: "1" }],
    ["a revocation, which may delete it", revoke(7n), [], { b: "1", c: "1" }],
  ])("ends at %s, and drops what that and later entries may change", (_, request, lines, values) =>
    expectOutcome({ records, logged: [request, put("z")] }, ["current a 4", "unapplied z", ...lines], values, 7),
  );

  test("gives writes their own revisions although the store's newest record is lost", () => {
    const isUnchanged = { key: bytes("b"), target: 2, targetUnion: { case: "modRevision", value: 6n } };
    const logged = [put("b", "old"), txn([isUnchanged], [put("b", "new")])];
    return expectOutcome({ records: { 5: spoilValue }, logged }, ["current c 5"], { a: "new", b: "new" }, 7);
  });

  test("skips an entry that cannot be decoded, as the members do", () => {
    const logged = [{ type: EntryType.Normal, data: Uint8Array.of(0xff) }, put("b", "2")];
    return expectOutcome({ records, logged }, ["current a 4"], { b: "2", c: "1" }, 6);
  });

  test("ends at an entry that fails, but not at a failure of the disk", async () => {
    const logged = [txn([hasValue("b", "1")], [put("c", "2")])];
    const member = await damagedMember({ stored: HISTORY, logged });
    const { readRecords } = member.source;
    const onFetch = (fetch) => ({
      ...member,
      source: { ...member.source, readRecords: (rows) => (rows.length === 1 ? fetch(rows) : readRecords(rows)) },
    });
    const malformed = onFetch(async ([[key]]) => [{ key, value: Uint8Array.of(0xff) }]);
    expect((await salvageMember(malformed)).dropped).toEqual(["doubtful c 5"]);
    await expect(salvageMember(onFetch(() => Promise.reject(new Error("EIO"))))).rejects.toThrow("EIO");
  });

  test("reports a deleted key only if a skipped entry may create it", () => {
    const setup = { stored: [...HISTORY, remove("b", "d")], records, logged: [put("a"), remove("b", "z"), put("c")] };
    return expectOutcome(setup, ["current a 4", "unapplied c"], {}, 9);
  });

  test.each([
    ["applies a revocation if only an old value is lost", { 2: spoilValue }, ["replaced a 2"], ALL_VALUES],
    ["drops the keys of a skipped revocation", records, ["current a 4", "doubtful d 6"], { b: "1", c: "1" }],
  ])("%s", (_, damage, dropped, values) => {
    const stored = [...HISTORY, grant(7n), put("d", "1", 7n)];
    return expectOutcome({ stored, records: damage, logged: [revoke(7n)] }, dropped, values, 7);
  });

  describe.each([
    ["a record without a key", { records: { 2: erase } }, ["unknown 2 2"]],
    ["lost records", { lost: [revisions(2, 2)] }, ["unknown 2 2"]],
    ["lost leases", { lost: [inBucket("lease")] }, []],
  ])("after %s", (_, damage, lines) => {
    test.each([
      ["write", put("y"), ["unapplied y"]],
      ["revocation", revoke(7n), []],
    ])("ends at the first %s", (_kind, request, more) =>
      expectOutcome({ ...damage, logged: [grant(7n), request] }, [...lines, ...more], ALL_VALUES, 6),
    );

    test("is replaced by one from the first entry if the cluster began empty", () =>
      expectOutcome({ ...damage, origin: EMPTY_ORIGIN }, [], ALL_VALUES));
  });

  test("ends at a comparison whose record cannot be read this time", () => {
    const logged = [txn([hasValue("b", "1"), hasValue("a", "new")], [put("c", "2")])];
    return expectOutcome({ records: { 3: onRead(2) }, logged }, ["doubtful c 5"], { a: "new", b: "1" }, 6);
  });

  test("refuses to skip a change of the users, but skips logins and reads of them", async () => {
    await expect(salvaged({ records, logged: [put("a"), ADD_USER] })).rejects.toThrow("entry 7 changes users, roles");
    const reads = ["authenticate", "authStatus", "authUserGet", "authUserList", "authRoleGet", "authRoleList"];
    const logged = [put("a"), ...reads.map((name) => ({ [name]: {} })), addLearner(), grant(7n)];
    await expectOutcome({ records, logged }, ["current a 4"], { b: "1", c: "1" }, 14);
  });

  test("holds about a MiB of records in memory at a time", async () => {
    const member = await damagedMember({ stored: ["a", "b", "c"].map(large), logged: ["d", "e", "f"].map(large) });
    const [scratch, written, read] = [new CountingStore(), [], []];
    const [write, { readRecords }] = [scratch.write.bind(scratch), member.source];
    scratch.write = (rows) => write(rows).then(() => written.push(countLarge(rows.map(({ value }) => value))));
    member.source.readRecords = async (rows) => {
      const found = await readRecords(rows);
      read.push(countLarge(found.map(({ value }) => value)));
      return found;
    };
    const { values } = await salvageMember({ ...member, openScratch: async () => scratch });
    expect([Object.keys(values).join(""), written, read.slice(0, 2)]).toEqual(["abcdef", [0, 2, 1], [2, 1]]);
  });
});
