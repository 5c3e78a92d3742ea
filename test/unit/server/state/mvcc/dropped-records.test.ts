import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DroppedRecords } from "#/server/state/mvcc/dropped-records.ts";
import { compareRecords } from "#/server/storage/backend/revision.ts";

const anyRecord = fc.record(
  {
    main: fc.oneof(fc.integer({ min: 4090, max: 4100 }), fc.maxSafeNat()),
    sub: fc.oneof(fc.nat(3), fc.nat(2 ** 30)),
    isTombstone: fc.boolean(),
    rowBytes: fc.nat(),
  },
  { noNullPrototype: true },
);

function slicesOf(records, count) {
  const dropped = new DroppedRecords();
  for (const record of records) dropped.add(record);
  return [...dropped.inOrder(() => count)];
}

test("dropped records come back unchanged in the order of their revisions, in slices of the requested size", async () => {
  const anyRecords = fc.uniqueArray(anyRecord, { selector: ({ main, sub }) => `${main} ${sub}`, size: "medium" });
  await fc.assert(
    fc.property(anyRecords, fc.integer({ min: 1, max: 9 }), (records, count) => {
      const slices = slicesOf(records, count);
      expect(slices.flat()).toEqual(records.toSorted(compareRecords));
      expect(slices.slice(0, -1).filter(({ length }) => length !== count)).toEqual([]);
    }),
  );
});

test("a large revision is sorted in several slices", () => {
  const records = Array.from({ length: 20_000 }, (_, at) => ({
    main: 5,
    sub: (at * 7919) % 20_000,
    isTombstone: true,
    rowBytes: at,
  }));
  const slices = slicesOf(records, 1000);
  expect(slices.findIndex(({ length }) => length > 0)).toBeGreaterThan(5);
  expect(slices.flat()).toEqual(records.toSorted(compareRecords));
});
