import { expect, test, vi } from "vitest";
import { TestMachine, bytes } from "#/test/support/storage/test-machine.ts";

const EVERY_KEY = { from: "", to: undefined, isSingle: false };

function storeWith(...keys) {
  const member = new TestMachine();
  for (const key of keys) member.put(key, "v");
  return member.machine.mvcc;
}

test.each([
  [1000, 4, undefined],
  [1001, 4, 2],
  [2000, 4, 4],
  [500, 1024, undefined],
  [501, 1024, 2],
])(
  "%i puts with keys of %i bytes are committed with %s pauses, and appear only at the end",
  (count, length, pauses) => {
    const mvcc = storeWith();
    const txn = mvcc.beginWrite();
    for (let n = 0; n < count; n++) txn.put(bytes(String(n).padStart(length, "0")), bytes("v"), 0n);
    const slices = mvcc.commit(txn);
    const revisions = slices && Array.from(slices, () => mvcc.currentRevision);
    expect(revisions).toEqual(pauses && Array(pauses).fill(1));
    expect([mvcc.currentRevision, mvcc.keyCount, mvcc.unsavedRecords]).toEqual([2, count, count]);
  },
);

test("a transaction sees its own changes, and the store sees none before the commit", () => {
  const mvcc = storeWith("a", "b");
  const txn = mvcc.beginWrite();
  expect([txn.deleteKey(bytes("c")), txn.currentRevision]).toEqual([false, 3]);
  txn.put(bytes("a"), bytes("v"), 0n);
  expect([txn.deleteKey(bytes("a")), txn.deleteKey(bytes("a"))]).toEqual([true, false]);
  txn.put(bytes("a"), bytes("v"), 0n);
  expect(txn.index.get("a").newest()).toMatchObject({ main: 4, sub: 2, createRevision: 4, version: 1 });
  expect([txn.currentRevision, txn.operations, mvcc.index.get("a").newest().main]).toEqual([4, 5, 2]);
  expect([3, 4].map((main) => txn.record({ main, sub: 2 }) !== undefined)).toEqual([false, true]);
});

test("an update reaches its key although earlier changes of the transaction have moved that key", () => {
  const keys = Array.from({ length: 64 }, (_, n) => `k${100 + 2 * n}`);
  const mvcc = storeWith(...keys);
  const txn = mvcc.beginWrite();
  for (const key of ["k101", keys.at(-1)]) txn.put(bytes(key), bytes("v"), 0n);
  mvcc.commit(txn);
  expect(keys.filter((key) => mvcc.index.get(key).version !== 1)).toEqual([keys.at(-1)]);
});

test("a range deletion skips deleted keys, and reports its work", () => {
  const txn = storeWith("a", "b", "c".repeat(1024)).beginWrite();
  txn.deleteKey(bytes("b"));
  const shouldYield = vi.fn(() => true);
  expect([...txn.deleteRange(EVERY_KEY, { shouldYield })]).toHaveLength(1);
  expect([shouldYield.mock.calls, txn.changes.length, txn.operations]).toEqual([[[4]], 3, 2]);
});

test("an observer sees each change with the version before it, until it is removed", () => {
  const member = new TestMachine();
  const [first, second] = [vi.fn(), vi.fn()];
  const [stopFirst] = [first, second].map((onKeyWritten) => member.machine.mvcc.observeKeys({ onKeyWritten }));
  member.put("a", "v");
  member.delete("a");
  stopFirst();
  member.put("a", "v");
  expect(first.mock.calls).toMatchObject([
    ["a", undefined, { main: 2 }],
    ["a", { main: 2 }, { main: 3, isTombstone: true }],
  ]);
  expect(second).toHaveBeenCalledTimes(3);
});
