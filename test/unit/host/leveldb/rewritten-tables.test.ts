import { cpSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ALL_BUCKETS, AUTH, bucketKey, META } from "../../../../server/backend/buckets.ts";
import { encodeRevision } from "../../../../server/backend/revision.ts";
import { uint64Bytes } from "../../../../server/backend/uint64.ts";
import { must } from "../../../../server/base/assert.ts";
import { copyReadableRows } from "../../../../server/host/leveldb/copy-readable-rows.ts";
import { openLeveldownStore } from "../../../../server/host/leveldb/leveldown-store.ts";
import { tempFolder } from "../../../support/harness/temp-folder.ts";
import { filesEndingWith, findText, overwrite } from "../../../support/storage/damaged-files.ts";
import { MemoryStore } from "../../../support/storage/memory-store.ts";
import { memberStoreOptions } from "../../../support/storage/member-store-options.ts";
import { rewriteTables } from "../../../support/storage/rewrite-tables.ts";

const key = (revision: number) => bucketKey("key", encodeRevision(revision, 0, false));
const value = (revision: number) => new TextEncoder().encode(`value ${revision}`);
const REVISIONS = Array.from({ length: 12 }, (_, index) => index + 2);
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");

async function storeWithTable(): Promise<string> {
  const folder = join(tempFolder(), "db");
  const store = await openLeveldownStore(folder);
  await store.write(
    REVISIONS.map((revision) => ({ key: key(revision), value: value(revision) })),
    { sync: true },
  );
  await store.close();
  await (await openLeveldownStore(folder)).close();
  return folder;
}

/** Damages a copy of the store while it is open, deletes a row, lets LevelDB rewrite the tables, and salvages the rows. */
async function salvageAfterRewrite(original: string, offset: number, mask: number, deleted: number | undefined) {
  const folder = join(tempFolder(), "db");
  cpSync(original, folder, { recursive: true });
  const store = await openLeveldownStore(folder);
  const table = must(filesEndingWith(folder, ".ldb")[0]);
  overwrite(table, offset, Uint8Array.of(readFileSync(table)[offset] ^ mask));
  await Array.fromAsync(store.verify({ from: undefined, lastRevision: 0 }));
  const compaction = [
    { key: bucketKey("meta", META.scheduledCompactRevision), value: encodeRevision(deleted ?? 0, 0, false) },
    { key: key(deleted ?? 1), value: undefined },
  ];
  await store.write(compaction, { sync: true });
  await store.close();
  // LevelDB would abort this process at keys that are out of order, so a member must refuse those.
  const member = await openLeveldownStore(folder, memberStoreOptions()).catch(() => {});
  await member?.close();
  if (member) await rewriteTables(folder);
  const copy = new MemoryStore();
  const { lost } = await copyReadableRows(folder, copy);
  const rows = (await copy.scan(ALL_BUCKETS).next(Infinity)).slice(0, -1).map((row) => row.map(hex));
  const isRewritten = !existsSync(table);
  rmSync(folder, { recursive: true });
  return { rows, lost, isRewritten };
}

const rowsOf = (revisions: readonly number[]) =>
  revisions.map((revision) => [hex(key(revision)), hex(value(revision))]);

test("a flipped bit in any byte of an entry costs no row, although LevelDB has rewritten the table", async () => {
  const original = await storeWithTable();
  // The entry of revision 6 has its whole key, and the next three share that key's prefix.
  const [from, to] = ["value 5", "value 6"].map((text) => must(findText(original, ".ldb", text)).offset + text.length);
  let rewrites = 0;
  for (let offset = from; offset < to; offset++) {
    const { rows, lost, isRewritten } = await salvageAfterRewrite(original, offset, 1 << (offset % 8), undefined);
    expect({ rows, lost }, `offset ${offset}`).toEqual({ rows: rowsOf(REVISIONS), lost: [] });
    rewrites += Number(isRewritten);
  }
  expect(rewrites).toBeGreaterThan((to - from) / 4);
});

test.each([
  ["value", 0, []],
  ["key", -9, [hex(key(7))]],
])("a deleted row with a flipped bit in its %s does not come back", async (_, shift, lostKeys) => {
  const original = await storeWithTable();
  const offset = must(findText(original, ".ldb", "value 7")).offset + shift;
  const { rows, lost, isRewritten } = await salvageAfterRewrite(original, offset, 1, 7);
  expect(isRewritten).toBe(true);
  expect(rows).toEqual(rowsOf(REVISIONS.filter((revision) => revision !== 7)));
  expect(lost.map(({ first }) => hex(first))).toEqual(lostKeys);
});

const text = (letters: string) => new TextEncoder().encode(letters);
const ALICE = bucketKey("authUsers", text("alice"));
const LEASE = bucketKey("lease", text("lease"));
const ENABLED = bucketKey("auth", AUTH.enabled);
const authRevision = (revision: number) => ({ key: bucketKey("auth", AUTH.revision), value: uint64Bytes(revision) });
const put = (rowKey: Uint8Array, letters: string) => ({ key: rowKey, value: text(letters) });

test.each([
  ["a user", ALICE, "alice", 0, [], "first"],
  ["a user with a wrong sequence number", ALICE, "alice", 8, [], "first"],
  ["a lease", LEASE, "lease", 0, [], "first"],
  ["a user that has changed since", ALICE, "alice", 0, [put(ALICE, "second"), authRevision(3)], "second"],
  ["a user that was deleted since", ALICE, "alice", 0, [{ key: ALICE, value: undefined }, authRevision(3)], "lost"],
  ["a switch that has changed since", ENABLED, "Enabled", 0, [put(ENABLED, "second")], "second"],
  ["a switch whose wrong sequence number hides a change", ENABLED, "Enabled", 8, [put(ENABLED, "second")], "lost"],
])("a flipped bit in the key of %s never brings back an outdated row", async (_, row, name, shift, later, expected) => {
  const folder = join(tempFolder(), "db");
  const first = await openLeveldownStore(folder);
  await first.write([authRevision(2), ...[ENABLED, ALICE, LEASE, key(2)].map((at) => put(at, "first"))], {
    sync: true,
  });
  await first.close();
  const store = await openLeveldownStore(folder);
  const { file, offset } = must(findText(folder, ".ldb", name));
  const position = offset + name.length - 1 + shift;
  overwrite(file, position, Uint8Array.of(readFileSync(file)[position] ^ 1));
  await Array.fromAsync(store.verify({ from: undefined, lastRevision: 0 }));
  await store.write([put(key(3), "later"), ...later], { sync: true });
  await store.close();
  await rewriteTables(folder);
  expect(existsSync(file)).toBe(false);
  const copy = new MemoryStore();
  const { lost } = await copyReadableRows(folder, copy);
  const [found] = await copy.getMany([row]);
  expect([found ? Buffer.from(found).toString() : "lost", lost.length > 0]).toEqual([expected, expected === "lost"]);
  const rows = await copy.scan(ALL_BUCKETS).next(Infinity);
  if (expected !== "lost") expect(rows).toHaveLength(6);
});
