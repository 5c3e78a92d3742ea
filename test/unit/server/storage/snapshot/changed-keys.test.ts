import { expect, test } from "vitest";
import { ChangedKeys } from "#/server/storage/snapshot/changed-keys.ts";

test("of rows that arrive newest first, each key keeps the first, even after the table has grown", () => {
  const changed = new ChangedKeys();
  const keys = Array.from({ length: 1100 }, (_, n) => Buffer.from(`key${n}`));
  const rows = keys.map((_, n) => ({ main: 2 + n, sub: n % 3, isTombstone: n % 4 === 0 }));
  expect(keys.filter((key, n) => !changed.setIfAbsent(key, rows[n]))).toEqual([]);
  expect(keys.filter((key) => changed.setIfAbsent(key, { main: 1, sub: 0, isTombstone: false }))).toEqual([]);
  expect(keys.map((key) => changed.get(key))).toEqual(rows);
  expect([changed.size, changed.countLive(), changed.get(Buffer.from("other"))]).toEqual([1100, 825, undefined]);
});
