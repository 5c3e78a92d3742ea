import { expect, test } from "vitest";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { RecordFetcher } from "#/server/member/tasks/store/record-fetcher.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** Returns a store in which each row's value is its key. It records the size of each lookup. */
function echoStore() {
  const lookups = [];
  return { lookups, getMany: (keys) => (lookups.push(keys.length), Promise.resolve(keys)) };
}

const revision = (main, rowBytes = 100) => ({ main, sub: 0, isTombstone: false, rowBytes });

test("reads in the same event-loop iteration share one store lookup, and each read gets its own records", async () => {
  const [fetcher, store] = [new RecordFetcher(new ManualClock()), echoStore()];
  const reads = [[revision(2)], [revision(9), revision(3)], [revision(2)]];
  const found = await Promise.all(reads.map((revisions) => fetcher.fetch(revisions, store)));
  expect(found).toEqual(reads.map((revisions) => revisions.map((requested) => rowKey(requested))));
  await fetcher.fetch([revision(4)], store);
  expect(store.lookups).toEqual([4, 1]);
});

test.each([
  ["records", 150, 100, [64, 64, 22]],
  ["bytes", 5, 128 * 1024, [2, 2, 1]],
])("the number of %s in one lookup is limited", async (_name, count, rowBytes, lookups) => {
  const [fetcher, store] = [new RecordFetcher(new ManualClock()), echoStore()];
  await Promise.all(Array.from({ length: count }, (_, at) => fetcher.fetch([revision(at + 2, rowBytes)], store)));
  expect(store.lookups).toEqual(lookups);
});

test("reads of a replaced store and of the new store use separate lookups", async () => {
  const [fetcher, oldStore, newStore] = [new RecordFetcher(new ManualClock()), echoStore(), echoStore()];
  await Promise.all([oldStore, newStore, newStore].map((store) => fetcher.fetch([revision(2)], store)));
  expect([oldStore.lookups, newStore.lookups]).toEqual([[1], [2]]);
});

test("a failed lookup fails each of its reads", async () => {
  const fetcher = new RecordFetcher(new ManualClock());
  const store = { getMany: () => Promise.reject(new Error("unreadable")) };
  const results = await Promise.allSettled([2, 3].map((main) => fetcher.fetch([revision(main)], store)));
  expect(results.map(({ reason }) => reason.message)).toEqual(["unreadable", "unreadable"]);
});
